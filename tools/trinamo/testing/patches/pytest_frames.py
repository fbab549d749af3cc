"""The private modules of pytest, as they appear on a stack. It does not import pytest."""

from types import FrameType
from typing import Final

PACKAGE_PREFIX: Final = "_pytest."
REWRITER_MODULE: Final = "_pytest.assertion.rewrite"
FILE_MODULES: Final = ("_pytest.tmpdir", "_pytest.pathlib", "_pytest.cacheprovider", "_pytest.capture")
"""These modules write files for pytest itself."""
_FIXTURES_MODULE: Final = "_pytest.fixtures"
RUNNER_MODULES: Final = ("_pytest.runner", _FIXTURES_MODULE)


def runs_fixture(frame: FrameType | None) -> bool:
    """Whether a frame of pytest belongs to a fixture. pytest wraps functions such as `setup_method` in fixtures."""
    while frame is not None and (module := str(frame.f_globals.get("__name__"))).startswith(PACKAGE_PREFIX):
        if module == _FIXTURES_MODULE:
            return True
        frame = frame.f_back
    return False


def fixture_at(frame: FrameType) -> tuple[object, bool] | None:
    """Return the fixture that a frame sets up or tears down, and whether it is the setup. Return None for any other frame."""
    if frame.f_globals.get("__name__") == _FIXTURES_MODULE and frame.f_code.co_name in ("execute", "finish"):
        return frame.f_locals.get("self"), frame.f_code.co_name == "execute"
    return None
