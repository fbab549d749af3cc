"""The garbage collector, logging, clocks, and the summary of a whole run. The main process of pytest-xdist loads only this file."""

import gc
import inspect
from typing import Any

import pytest
import structlog

import toolchains
from dynamodb.facts import facts
from trinamo.base.log import load_structlog

_passed: set[str] = set()
_held: set[str] = set()


def pytest_configure() -> None:
    """Collect garbage rarely. With thousands of tests in memory, a full collection takes a second."""
    gc.set_threshold(50_000)


def pytest_runtest_setup(item: Any) -> None:
    for mark in item.iter_markers("toolchain"):
        toolchains.require(*mark.args)
    # pytest-trio takes a clock only from the parameters of a test. With a mark or through a fixture, time would stay real.
    if "autojump_clock" in getattr(item, "fixturenames", ()):
        assert "autojump_clock" in inspect.signature(item.function).parameters, (
            "make autojump_clock a parameter"
        )


@pytest.fixture(autouse=True)
def _logging_is_restored():
    """Commands that run in this process configure structlog, and later tests would miss events."""
    configured = structlog.get_config()
    yield
    load_structlog().configure(**configured)


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """Record the facts that a passed test has verified."""
    if report.when == "call" and report.passed:
        _passed.add(report.nodeid)
    if report.when == "teardown" and report.nodeid in _passed:
        held = {str(name) for key, name in report.user_properties if key == "fact"}
        _held.update(held)


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Print how many facts about the service were verified, if there were any."""
    if _held:
        reasons = sum(fact.reason is not None for fact in facts().values())
        terminalreporter.write_line(
            f"facts about the service: {len(_held)} of {len(facts()) - reasons} were verified,"
            f" and {reasons} have a reason why no test verifies them"
        )
