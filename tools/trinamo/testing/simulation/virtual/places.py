"""Reads the stack of a thread: to find the user's line for a message, and to tell whether it is importing or being debugged.

*Infrastructure* is code that is never the user's line, such as Python's own library, the SDKs and Trinamo.
"""

import os
from collections.abc import Iterable, Iterator
from types import FrameType
from typing import Final

from trinamo.testing.patches.frames import is_infrastructure, package_of

_INSTALLED: Final = ("site-packages", "dist-packages")


def frames_from(frame: FrameType | None) -> Iterator[FrameType]:
    """Yield a frame and then its callers, the innermost first."""
    while frame is not None:
        yield frame
        frame = frame.f_back


def is_importing(frame: FrameType | None) -> bool:
    return any(each.f_code.co_filename == "<frozen importlib._bootstrap>" for each in frames_from(frame))


def is_debugged(frame: FrameType | None) -> bool:
    return any(package_of(each) in ("bdb", "pdb", "pydevd") for each in frames_from(frame))


def place_in(frames: Iterable[FrameType]) -> str:
    """Return " at file:line" for the innermost line of the project, or else of a library. The result may be empty."""
    candidates = [each for each in frames if not is_infrastructure(each)]
    own = [each for each in candidates if not any(part in each.f_code.co_filename for part in _INSTALLED)]
    # Only the first frame is used, which is the innermost. The loop also covers the case that there is none.
    for frame in own or candidates:
        return f" at {_shown(frame.f_code.co_filename)}:{frame.f_lineno}"
    return ""


def _shown(path: str) -> str:
    return path.removeprefix(os.getcwd() + os.sep)
