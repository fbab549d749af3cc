"""Names each unsupported library in one line, before the first test."""

import warnings

import pytest

from trinamo.testing.patches import support


class UnsupportedLibraries:
    """Raises `pytest.UsageError` if the plugin's hooks cannot run at all."""

    def __init__(self) -> None:
        if problem := support.too_old("pluggy"):
            raise pytest.UsageError(problem)

    def pytest_report_collectionfinish(self, config: pytest.Config) -> list[str]:
        is_worker = hasattr(config, "workerinput")  # of xdist, whose output nobody sees
        return [] if is_worker else [f"warning: {each}" for each in support.new_problems()]

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """A library may be imported by a test. `warnings.warn` would raise in a project that runs with `-W error`."""
        if session.config.getoption("disable_warnings", False):
            return  # the problems are printed at exit
        for problem in support.new_problems():
            message = warnings.WarningMessage(UserWarning(problem), UserWarning, "trinamo", 0)
            session.config.hook.pytest_warning_recorded.call_historic(
                kwargs={"warning_message": message, "when": "runtest", "nodeid": "", "location": None}
            )
