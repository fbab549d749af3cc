"""Reads from the stack whose code makes a contact."""

import sys
from collections.abc import Iterator
from types import FrameType
from typing import Final

from trinamo.testing.patches.pytest_frames import (
    FILE_MODULES,
    REWRITER_MODULE,
    RUNNER_MODULES,
    fixture_scope_at,
)

_SENSORS: Final = __name__.rpartition(".")[0]
_WRAPPERS: Final = (_SENSORS, "trinamo.testing.patches.processes")
_LOGS: Final = ("logging", "loguru", "structlog", "logbook", "warnings", "traceback", "aws_xray_sdk")
_TOOLS: Final = frozenset(
    {"coverage", "pytest_cov", "execnet", "xdist", "pytest_timeout", "hypothesis", "debugpy", "pydevd", "_pydevd_bundle", "_pydev_bundle", "pytest_rerunfailures"}
)  # fmt: skip
_QUERIES: Final = ("platform", "uuid", "ctypes.util")
"""They start programs only to learn about the machine."""
_CACHES_OF_IMPORTS: Final = ("importlib._bootstrap_external", "_frozen_importlib_external", REWRITER_MODULE)
_FORWARDERS: Final = (
    "trinamo.client",
    "trinamo.testing.callers.causes",
    "trinamo.testing.chaos.mocks.mock_patches",
    "trinamo.testing.simulation.virtual",
)
"""Modules of Trinamo that act for the project."""


def outer_frames() -> Iterator[tuple[FrameType, str]]:
    """Yield the frames outside the sensors and the guard with their modules, the innermost first."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        module = str(frame.f_globals.get("__name__"))
        if not module.startswith(_WRAPPERS):
            yield frame, module
        frame = frame.f_back


def is_called_by(module: str) -> bool:
    return next(outer_frames())[1] == module


def is_housekeeping(*, is_file: bool) -> bool:
    """Whether the present contact is for a log, or is the work of Python, a test tool or Trinamo.

    A log goes to a file, or straight to a socket such as syslog's. A handler that sends mail or a request does more.
    """
    is_innermost = is_direct = True
    for frame, module in outer_frames():
        package = module.partition(".")[0]
        if package in _LOGS and (is_file or is_direct):
            return True
        is_direct &= package in ("socket", "ssl", "queue")
        if is_innermost and (module in _QUERIES or module in _CACHES_OF_IMPORTS):
            return True
        if is_innermost and not _is_standard(package, frame):
            is_innermost = False
            is_trinamo = package == "trinamo" and not module.startswith(_FORWARDERS)
            if is_trinamo or package in _TOOLS or module in FILE_MODULES:
                return True
        if module in RUNNER_MODULES:  # the outer frames only started the test
            break
    return False


def calling_library() -> str | None:
    """Return the installed package that makes the present contact, if the innermost code is not the project's."""
    for frame, module in outer_frames():
        if not _is_standard(package := module.partition(".")[0], frame):
            return package if "-packages" in frame.f_code.co_filename else None
    return None


def is_in_shared_fixture() -> bool:
    """Whether this thread sets up or tears down a fixture whose scope is wider than a test."""
    scopes = filter(None, (fixture_scope_at(frame) for frame, _ in outer_frames()))
    return next(scopes, "function") != "function"


def _is_standard(package: str, frame: FrameType) -> bool:
    """A project may have a module with the name of a standard one, such as `code`."""
    filename = frame.f_code.co_filename
    return package in sys.stdlib_module_names and filename.startswith(("<", sys.base_prefix))
