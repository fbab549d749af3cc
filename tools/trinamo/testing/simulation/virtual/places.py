"""Finds the user's line in a stack, and tells the user's code from Python's and the SDKs'."""

import functools
import os
import sys
from collections.abc import Iterable, Iterator
from types import FrameType
from typing import Final

_INFRASTRUCTURE: Final = sys.stdlib_module_names | {
    *("aioboto3", "aiobotocore", "aiohttp", "anyio", "boto3", "botocore", "urllib3"),
    *("_pytest", "coverage", "freezegun", "outcome", "pluggy", "trinamo", "trio"),
}
_WRAPPERS: Final = ("freezegun.", "trinamo.sim.world.guards", "trinamo.testing.patches.")
_INSTALLED: Final = ("site-packages", "dist-packages")


def frames_from(frame: FrameType | None) -> Iterator[FrameType]:
    while frame is not None:
        yield frame
        frame = frame.f_back


def is_infrastructure(frame: FrameType) -> bool:
    return _package(frame) in _INFRASTRUCTURE


def behind_wrappers(frame: FrameType) -> FrameType:
    """Return the frame that called a function of `time`, which others may have wrapped."""
    while frame.f_back is not None and str(frame.f_globals.get("__name__")).startswith(_WRAPPERS):
        frame = frame.f_back
    return frame


def is_importing(frame: FrameType | None) -> bool:
    return any(each.f_code.co_name == "_find_and_load" for each in frames_from(frame))


def is_debugged(frame: FrameType | None) -> bool:
    return any(_package(each) in ("bdb", "pdb", "_pydevd_bundle", "pydevd") for each in frames_from(frame))


def place_in(frames: Iterable[FrameType]) -> str:
    """Return " at file:line" for the innermost line of the project, or else of a library. The result may be empty."""
    candidates = [each for each in frames if not is_infrastructure(each)]
    own = [each for each in candidates if not any(part in each.f_code.co_filename for part in _INSTALLED)]
    for frame in own or candidates:
        return f" at {_shown(frame.f_code.co_filename)}:{frame.f_lineno}"
    return ""


def _package(frame: FrameType) -> str:
    return _top_level(str(frame.f_globals.get("__name__")))


@functools.lru_cache(maxsize=1024)
def _top_level(module: str) -> str:
    return module.partition(".")[0]


def _shown(path: str) -> str:
    return path.removeprefix(os.getcwd() + os.sep)
