"""Records a baseline in one process, also if the project's settings ask for pytest-xdist.

A worker sees only part of the suite, so it misses a race with another test's call, or reports a bug only as advice. Which tests
meet in a worker changes from run to run. A baseline must have the findings of every such run.
"""

import pytest


class _Notice:
    def pytest_terminal_summary(self, terminalreporter: "pytest.TerminalReporter") -> None:
        terminalreporter.line("The tests ran without pytest-xdist, because a baseline needs the whole suite.")


def record_in_one_process(config: pytest.Config) -> None:
    """Turn off the workers if the run updates a baseline.

    Call this in `pytest_configure`. That hook of pytest-xdist runs last, and starts workers by its options `dist` and `tx`.
    """
    option = config.option
    has_workers = getattr(option, "dist", "no") != "no" and bool(option.tx)
    if has_workers and getattr(option, "dynamodb_update_baseline", None) is True:
        option.numprocesses, option.dist, option.tx = 0, "no", []
        config.pluginmanager.register(_Notice(), "trinamo-one-process")
