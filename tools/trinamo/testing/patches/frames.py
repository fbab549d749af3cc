"""Tells the frames of a user's code from those of Python, the SDKs and the test runner."""

import gc
import sys
from types import FrameType
from typing import Final

_INFRASTRUCTURE: Final = sys.stdlib_module_names | {
    *("aioboto3", "aiobotocore", "aiohttp", "anyio", "boto3", "botocore", "urllib3"),
    *("_pytest", "coverage", "freezegun", "outcome", "pluggy", "trinamo", "trio"),
}
# These modules wrap the functions of `time`, so their frames lie between such a function and its real caller.
_WRAPPERS: Final = ("freezegun.", "trinamo.sim.world.guards", "trinamo.testing.patches.")
ASSERTING_PACKAGES: Final = frozenset({"_pytest", "unittest"})
"""They raise an assertion for the line that calls them."""


def package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def is_infrastructure(frame: FrameType) -> bool:
    return package_of(frame) in _INFRASTRUCTURE


def is_called_by_user(frame: FrameType) -> bool:
    """Whether the user's code has called a function of `time`. `frame` is that of the caller, or of a wrapper in between."""
    while frame.f_back is not None and str(frame.f_globals.get("__name__")).startswith(_WRAPPERS):
        frame = frame.f_back
    # Hypothesis times garbage collections, which happen at other moments in each run.
    if any(getattr(callback, "__code__", None) is frame.f_code for callback in gc.callbacks):
        return False
    return not is_infrastructure(frame)
