"""Reads from the stack whose code makes a contact."""

import sys
from collections.abc import Iterator
from types import FrameType
from typing import Final

_SENSORS: Final = __name__.rpartition(".")[0]
_LOGS: Final = ("logging", "loguru", "structlog", "logbook", "warnings", "traceback")
_DELIVERIES: Final = ("smtplib", "http", "urllib3", "subprocess")
"""A handler that sends a mail or an alert does more than keep a log."""
_TOOLS: Final = frozenset(
    {"coverage", "pytest_cov", "execnet", "xdist", "pytest_timeout", "hypothesis", "debugpy", "pydevd", "_pydevd_bundle", "_pydev_bundle", "pytest_rerunfailures"}
)  # fmt: skip
_QUERIES: Final = ("platform", "uuid", "ctypes.util")
"""They start programs only to learn about the machine."""
_CACHES_OF_IMPORTS: Final = (
    "importlib._bootstrap_external",
    "_frozen_importlib_external",
    "_pytest.assertion.rewrite",
)
_OF_PYTEST: Final = ("_pytest.tmpdir", "_pytest.pathlib", "_pytest.cacheprovider", "_pytest.capture")
_FORWARDERS: Final = ("trinamo.client", "trinamo.testing.causes", "trinamo.testing.chaos.mock_patches")
"""Modules of Trinamo that act for the project."""


def outer_frames() -> Iterator[tuple[FrameType, str]]:
    """Yield the frames outside the sensors with their modules, the innermost first."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        module = str(frame.f_globals.get("__name__"))
        if not module.startswith(_SENSORS):
            yield frame, module
        frame = frame.f_back


def is_called_by(module: str) -> bool:
    return next(outer_frames())[1] == module


def is_housekeeping() -> bool:
    """Whether the present contact is for a log, or is the work of Python, a test tool or Trinamo."""
    is_innermost, delivers = True, False
    for frame, module in outer_frames():
        package = module.partition(".")[0]
        delivers |= package in _DELIVERIES
        if package in _LOGS and not delivers:
            return True
        if is_innermost and (module in _QUERIES or module in _CACHES_OF_IMPORTS):
            return True
        if is_innermost and not _is_standard(package, frame):
            is_innermost = False
            is_trinamo = package == "trinamo" and not module.startswith(_FORWARDERS)
            if is_trinamo or package in _TOOLS or module in _OF_PYTEST:
                return True
        if module in ("_pytest.runner", "_pytest.fixtures"):  # what is further out has started the test
            break
    return False


def is_worker_of_library() -> bool:
    """Whether a thread without lines of the project works for a library, and not for pytest, a tool or Trinamo."""
    modules = (module for _, module in outer_frames() if not module.startswith(_FORWARDERS))
    return {each.partition(".")[0] for each in modules}.isdisjoint({"_pytest", "trinamo", "trio", *_TOOLS})


def _is_standard(package: str, frame: FrameType) -> bool:
    """A project may have a module with the name of a standard one, such as `code`."""
    filename = frame.f_code.co_filename
    return package in sys.stdlib_module_names and filename.startswith(("<", sys.base_prefix))
