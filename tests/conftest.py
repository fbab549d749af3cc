"""The garbage collector and the summary of a whole run. They are here because the main process of pytest-xdist loads only this file."""

import gc
from pathlib import Path
from typing import Any

import pytest

from dynamodb.compatibility import page
from dynamodb.facts import facts
from trinamo.node.process import COLLECTION_SIZE

_passed: set[str] = set()
_held: set[str] = set()
_by_operation: dict[str, set[str]] = {}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--compatibility",
        metavar="FILE",
        help="Write docs/compatibility.md: the supported operations, and how many facts about each were verified.",
    )


def pytest_configure() -> None:
    """Collect garbage as rarely as `trinamo dev` does. With thousands of tests in memory, a full collection takes a second."""
    gc.set_threshold(COLLECTION_SIZE)


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """Record the facts that a passed test has verified, and the operations that it used."""
    if report.when == "call" and report.passed:
        _passed.add(report.nodeid)
    if report.when == "teardown" and report.nodeid in _passed:
        held = {str(name) for key, name in report.user_properties if key == "fact"}
        _held.update(held)
        for key, operation in report.user_properties:
            if key == "operation":
                _by_operation.setdefault(str(operation), set()).update(held)


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Print how many facts about the service were verified, if there were any."""
    if _held:
        reasons = sum(fact.reason is not None for fact in facts().values())
        terminalreporter.write_line(
            f"facts about the service: {len(_held)} of {len(facts()) - reasons} were verified,"
            f" and {reasons} have a reason why no test verifies them"
        )


def pytest_sessionfinish(session: pytest.Session) -> None:
    path = session.config.getoption("compatibility")
    if path is not None and not hasattr(session.config, "workerinput"):
        Path(path).write_text(page({name: len(held) for name, held in _by_operation.items()}))
