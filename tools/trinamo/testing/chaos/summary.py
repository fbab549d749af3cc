"""Says what chaos has examined in a run, and what it has skipped and why."""

from collections import Counter
from collections.abc import Iterator
from typing import Final

import pytest

from trinamo.base.text import printable
from trinamo.findings.text import LISTED_MAX, counted
from trinamo.testing.chaos.discoveries import SKIPS

REASONS: Final = {
    "exempt": "exempt by a marker",
    "no requests": "only test code or fixtures send requests",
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

_EXAMINED: Final = (None, "covered")


class Summary:
    """Adds up the notes on the reports of tests. pytest-xdist passes them on to the main process."""

    name = "chaos"

    def __init__(self) -> None:
        self._shown: Counter[str] = Counter()
        self._skipped_calls: Counter[str] = Counter()
        self._reasons: dict[str, str | None] = {}
        self._sites: set[str] = set()
        self._calls = self._runs = 0

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        note = getattr(report, "dynamodb_chaos", None)
        if note:
            self._reasons[report.nodeid] = note.get("reason")
            self._shown.update(note.get("shown", ()))
            self._skipped_calls.update(note.get("skipped", {}))
            self._sites.update(note.get("sites", ()))
            self._calls += note.get("calls", 0)
            self._runs += note.get("runs", 0)
        elif report.failed and report.when != "teardown":
            self._reasons[report.nodeid] = "failed"
        elif report.passed and report.when == "call":
            self._reasons.setdefault(report.nodeid, "no DynamoDB")

    @property
    def tests(self) -> int:
        return sum(reason in _EXAMINED for reason in self._reasons.values())

    def summary(self) -> Iterator[str]:
        yield (
            f"chaos examined {counted(self.tests, 'test')}, {counted(self._calls, 'call')} and"
            f" {counted(len(self._sites), 'request site')} in {counted(self._runs, 'extra run')}"
        )
        if self._shown:
            yield "  tests per behavior: " + ", ".join(
                f"{kind} {n}" for kind, n in sorted(self._shown.items())
            )
        for reason in sorted(each for each in set(self._reasons.values()) if each and each not in _EXAMINED):
            tests = [test for test, each in self._reasons.items() if each == reason]
            yield f"  skipped {counted(len(tests), 'test')}: {REASONS.get(reason, reason)}"
            if reason == "not repeatable":
                yield from (f"    {printable(test)}" for test in tests[:LISTED_MAX])
        for reason, calls in sorted(self._skipped_calls.items()):
            yield f"  did not repeat {counted(calls, 'call')}: such calls {SKIPS.get(reason, reason)}"
