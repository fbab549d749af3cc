"""Keeps the second pass out of the reports that other plugins write: coverage, Allure, and the properties of JUnit's suite.

The second pass runs tests again, and repeats their calls with faults. Without this module, it would count error handlers
as covered that no test reaches, and would add results and properties a second time.
"""

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import pytest

from trinamo.testing.patches.allure import without_allure_results


@contextmanager
def unmeasured(config: pytest.Config) -> Iterator[None]:
    """Keep the block, which is the whole second pass, out of these three reports."""
    with ExitStack() as stack:
        stack.enter_context(_without_coverage())
        stack.enter_context(without_allure_results())
        for plugin in config.pluginmanager.get_plugins():
            # `LogXML` is pytest's writer of `--junitxml`. It is not public, so it is found by its name. The fixture
            # `record_testsuite_property` appends to its list `global_properties`, and would do so again in the second pass.
            if type(plugin).__name__ == "LogXML":
                stack.enter_context(_restored_afterward(vars(plugin)["global_properties"]))
        yield


@contextmanager
def _restored_afterward(properties: list[object]) -> Iterator[None]:
    before = list(properties)
    try:
        yield
    finally:
        properties[:] = before


@contextmanager
def _without_coverage() -> Iterator[None]:
    """Pause the user's measurement of coverage, if one is running.

    coverage.py pauses a measurement while a newer one runs. So this starts a measurement whose pattern matches no file, and
    which stores nothing. When that stops, coverage.py resumes the user's.
    """
    coverage = getattr(sys.modules.get("coverage"), "Coverage", None)
    if coverage is None or coverage.current() is None:
        yield
        return
    other = coverage(data_file=None, config_file=False, include=["trinamo-measures-nothing"])
    other.start()
    try:
        yield
    finally:
        other.stop()
