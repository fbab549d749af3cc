"""Keeps the second pass out of the reports that other plugins write: coverage, Allure, and the properties of JUnit's suite."""

import sys
import warnings
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import pytest

from trinamo.testing.patches.allure import without_allure_results


@contextmanager
def unmeasured(config: pytest.Config) -> Iterator[None]:
    with ExitStack() as stack:
        stack.enter_context(_without_coverage())
        stack.enter_context(without_allure_results())
        for plugin in config.pluginmanager.get_plugins():
            if type(plugin).__name__ == "LogXML":
                properties = vars(plugin)["global_properties"]
                stack.callback(properties.__setitem__, slice(None), list(properties))
        yield


@contextmanager
def _without_coverage() -> Iterator[None]:
    """coverage.py pauses a measurement while a newer one runs. This one measures no file, and stores nothing."""
    coverage = getattr(sys.modules.get("coverage"), "Coverage", None)
    if coverage is None or coverage.current() is None:
        yield
        return
    other = coverage(data_file=None, config_file=False, include=["trinamo-measures-nothing"])
    other.start()
    try:
        yield
    finally:
        with warnings.catch_warnings(action="ignore"):  # it notices the trace function of chaos
            other.stop()
