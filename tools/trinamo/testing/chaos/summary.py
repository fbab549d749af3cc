"""Says what chaos has examined in a run, and what it has skipped and why."""

from collections.abc import Iterator
from typing import Any, Final

import pytest

from trinamo.base.text import printable
from trinamo.chaos.coverage import Coverage
from trinamo.findings.text import LISTED_MAX, counted

REASONS: Final = {
    "exempt": "exempt by a marker",
    "no requests": "only test code or fixtures send requests",
    "no lines": "the senders of its requests are unknown",
    "xfail": "the test is skipped or expected to fail",
    "faults": "the test injects faults itself",
    "counts": "the test counts requests with usage()",
    "shared data": "the test uses the data of other tests",
    "repeats itself": "Hypothesis or the flaky marker repeats the test",
    "not repeatable": "the test can fail without chaos when it runs again",
    "calls skipped": "none of the test's calls could be repeated",
    "stopped": "the run stopped early",
    "failed": "the test fails without chaos",
    "no DynamoDB": "no request reached Trinamo",
}
"""Why a test was not examined."""

_OUTPUT: Final = "dynamodb_chaos"  # of a worker of xdist
_EXAMINED: Final = (None, "covered")


class Summary:
    """Adds up the notes on the reports of tests. pytest-xdist passes them on to the main process."""

    name = "chaos"

    def __init__(self, coverage: Coverage, *, has_all_kinds: bool) -> None:
        self._coverage = coverage
        self._has_all_kinds = has_all_kinds
        self._unknown = 0
        self._reasons: dict[str, str | None] = {}

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if (output := getattr(session.config, "workeroutput", None)) is not None:
            output[_OUTPUT] = self._coverage.tree()

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        self._coverage.merge(getattr(node, "workeroutput", {}).pop(_OUTPUT, {}))

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        note = getattr(report, "dynamodb_chaos", None)
        if note:
            self._reasons[report.nodeid] = note.get("reason")
            self._unknown += note.get("unknown", 0)
        elif report.failed and report.when != "teardown":
            self._reasons[report.nodeid] = "failed"
        elif report.passed and report.when == "call":
            self._reasons.setdefault(report.nodeid, "no DynamoDB")

    @property
    def tests(self) -> int:
        """A run that has disturbed nothing fails. With one kind that is usual, since a fix may leave nothing to disturb."""
        if self._has_all_kinds and not self._coverage.kinds:
            return 0
        return sum(reason in _EXAMINED for reason in self._reasons.values())

    def summary(self) -> Iterator[str]:
        coverage = self._coverage
        yield (
            f"chaos examined {counted(self.tests, 'test')}, {counted(coverage.calls, 'call')} and"
            f" {counted(len(coverage.examined), 'request site')} in {counted(coverage.runs, 'extra run')}"
        )
        yield f"  tried: {', '.join(sorted(coverage.kinds))}" if coverage.kinds else "  disturbed no request"
        for reason in sorted(each for each in set(self._reasons.values()) if each and each not in _EXAMINED):
            tests = [test for test, each in self._reasons.items() if each == reason]
            yield f"  skipped {counted(len(tests), 'test')}: {REASONS.get(reason, reason)}"
            if reason == "not repeatable":
                yield from (f"    {printable(test)}" for test in tests[:LISTED_MAX])
        if self._unknown:
            yield f"  did not examine {counted(self._unknown, 'request')} of another process or SDK; use trinamo run --chaos"
        yield from coverage.lines()
