"""Says what chaos has examined in a run, and what it has skipped and why.

`Summary` is a plugin of pytest. It collects the note of each test. The `coverage` has the same account by site. Its `kinds`
are the behaviors that were tried, and `untried` are those for which the time budget has left no time.
"""

import traceback
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, Final, TypedDict

import pytest

from trinamo.base.text import printable
from trinamo.bugs.chaos.coverage import Coverage
from trinamo.bugs.chaos.records.facts import shortened
from trinamo.bugs.findings.accounts import Account
from trinamo.bugs.findings.model import Finding
from trinamo.bugs.findings.text import LISTED_MAX, counted

REASONS: Final = {
    "exempt": "exempt by a marker",
    "no requests": "only test code or fixtures send requests",
    "library": "an installed library sends the requests, and chaos examines only those of the project's code",
    "streams": "the code under test only reads a stream, and chaos disturbs only requests for items",
    "control plane": "the code under test sends only control plane requests; test those in realistic mode",
    "no items": "the code under test neither reads nor writes items",
    "no lines": "the senders of its requests are unknown",
    "xfail": "the test is skipped or expected to fail",
    "faults": "the test injects faults itself",
    "simulated": "simulate injects the faults of the test",
    "counts": "the test counts requests with usage()",
    "shared data": "the test uses the data of other tests",
    "repeats itself": "Hypothesis or the flaky marker repeats the test",
    "not repeatable": "chaos could not restore the state that the test began with",
    "calls skipped": "none of the test's calls could be repeated",
    "effects": "the test has side effects that chaos cannot undo",
    "budget": "the time budget ended",
    "stopped": "the run stopped early",
    "failed": "the test fails without chaos",
    "own cluster": "the test's client uses another cluster, such as its own cluster(); use the fixture dynamodb",
    "no DynamoDB": "no request reached Trinamo",
}
"""Why a test was not examined."""

Note = TypedDict(
    "Note",
    {
        "examined": bool,
        "reason": str | None,  # why it was not examined
        "findings": list[dict[str, Any]],
        "failure": str,  # the error of its hidden run
        "ran again": bool,  # with side effects
        "only mocks": bool,
        "unknown": int,  # requests without a known sender
    },
    total=False,
)
"""What chaos did to a test. xdist sends it, and takes only built-in types."""

_OUTPUT: Final = "dynamodb_chaos"  # of a worker of xdist
_EXAMINED: Final = (None, "covered")
"""The reasons of the tests that count as examined. A test is "covered" if its sites were examined in other tests."""


class Summary:
    """Adds up the notes about tests. A note travels with the test's report, unless that was published before the second pass."""

    name = "chaos"

    def __init__(self, coverage: Coverage, *, has_all_kinds: bool) -> None:
        self.coverage = coverage
        self.problems: list[str] = []
        """The reasons why the run must fail, besides findings."""
        self.late_notes: dict[str, Note] = {}
        """The notes of the tests whose reports were published before the second pass, as those of a failure are."""
        self._failed: set[str] = set()
        # This is false if `--dynamodb-chaos-only` has chosen the behaviors.
        self._has_all_kinds = has_all_kinds
        self._notes: dict[str, Note] = {}

    def add_late_note(self, test: str, note: Note) -> None:
        self.late_notes[test] = self._notes[test] = note

    def add_failure(self, test: str, error: BaseException) -> None:
        """Take the error that has ended the second pass."""
        place = traceback.extract_tb(error.__traceback__)[-1]
        where = f"{Path(place.filename).name}:{place.lineno}"
        self.problems.append(printable(f"chaos stopped{test and f' in {test}'}: {error!r} at {where}"))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """In a worker of xdist, send the results to the controller."""
        if (output := getattr(session.config, "workeroutput", None)) is not None:
            output[_OUTPUT] = self.coverage.tree(), self.late_notes, self.problems

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        """In the controller, add the results of a worker."""
        coverage, notes, problems = getattr(node, "workeroutput", {}).pop(_OUTPUT, ({}, {}, []))
        self.coverage.merge(coverage)
        self.problems += problems
        for test, note in notes.items():
            self.add_late_note(test, note)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.failed and report.when != "teardown":
            self._failed.add(report.nodeid)
        if note := getattr(report, "dynamodb_chaos", None):
            self._notes[report.nodeid] = note | {"findings": []}
        elif report.failed and report.when != "teardown":
            self._notes[report.nodeid] = {"reason": "failed"}
        elif report.passed and report.when == "call":
            self._notes.setdefault(report.nodeid, {"reason": "no DynamoDB"})

    @property
    def tests(self) -> int:
        """The number of examined tests. It is 0 if nothing was disturbed, unless the chosen kinds may just fit no request."""
        if (self._has_all_kinds or self.coverage.untried) and not self.coverage.kinds:
            return 0
        return sum(each.get("reason") in _EXAMINED for each in self._notes.values())

    @property
    def has_examined_passing_test(self) -> bool:
        """Whether chaos has examined a test that passes. A test that fails may never reach its bug."""
        if self.coverage.has_finished_no_check:
            return False
        return any(self._notes[test].get("reason") in _EXAMINED for test in self._notes.keys() - self._failed)

    def findings(self) -> list[Finding]:
        """Return the findings that no report carries."""
        return [Finding.of(each) for note in self.late_notes.values() for each in note.get("findings", ())]

    @property
    def is_excused(self) -> bool:
        """Whether the run may pass although chaos has examined nothing.

        It may if side effects, the budget or a test's wrapper have held chaos back, or if all tests use `simulate`.
        """
        reasons = {each.get("reason") for each in self._notes.values()}
        return self.coverage.was_held_back or reasons == {"simulated"}

    def failures(self) -> dict[str, str]:
        """Return the error of each test that has passed, but has failed when it ran again."""
        return {test: note["failure"] for test, note in self._notes.items() if "failure" in note}

    def account(self) -> Account:
        coverage, notes = self.coverage, self._notes.values()
        examined = (
            f"chaos examined {counted(self.tests, 'test')}, {counted(coverage.calls, 'call')} and"
            f" {counted(len(coverage.examined), 'request site')} in {counted(coverage.runs, 'extra run')}"
        )
        skipped = sum(each.get("reason") not in _EXAMINED for each in notes)
        gaps = [counted(skipped, "test")] * bool(skipped) + list(coverage.gaps())
        if unknown := sum(each.get("unknown", 0) for each in notes):
            gaps.append(f"{counted(unknown, 'request')} of another process or SDK")
        remarks = list(coverage.remarks(has_all_kinds=self._has_all_kinds))
        if again := sum(each.get("ran again", False) for each in notes):
            remarks.append(f"ran {counted(again, 'test')} with side effects once more")
        return Account(examined, list(self._details()), gaps, remarks, has_errors=bool(coverage.errors))

    def _details(self) -> Iterator[str]:
        coverage, notes = self.coverage, self._notes
        yield f"  tried: {', '.join(sorted(coverage.kinds))}" if coverage.kinds else "  disturbed no request"
        reasons = {test: note.get("reason") for test, note in notes.items()}
        for reason in sorted(each for each in set(reasons.values()) if each and each not in _EXAMINED):
            tests = [test for test, each in reasons.items() if each == reason]
            yield f"  skipped {counted(len(tests), 'test')}: {REASONS.get(reason, reason)}"
            if reason == "not repeatable":
                yield from _listed(tests)
            elif reason == "no requests" and not self.tests:
                yield "    if a file of the application counts as test code, add !FILE to dynamodb_test_code"
                yield "    if a test wraps the client, let the wrapper pass on its own **kwargs"
        if covered := list(reasons.values()).count("covered"):
            yield f"  left out the values of {counted(covered, 'test')}: the same request sites were examined in other tests"
        if failures := self.failures():
            yield f"  {counted(len(failures), 'test')} passed, but failed in the run for chaos, which could not restore all state:"
            yield from _listed([f"{test}: {shortened(error)}" for test, error in failures.items()])
        if again := [test for test, note in notes.items() if note.get("ran again")]:
            yield f"  ran {counted(len(again), 'test')} with side effects once more, to examine the calls that have none:"
            yield from _listed(again)
        if unknown := sum(note.get("unknown", 0) for note in notes.values()):
            yield f"  did not examine {counted(unknown, 'request')} of another process or SDK; use trinamo run --chaos"
        yield from coverage.lines("--dynamodb-chaos-allow-effects")


def _listed(entries: Sequence[str]) -> Iterator[str]:
    yield from (f"    {printable(each)}" for each in entries[:LISTED_MAX])
    if len(entries) > LISTED_MAX:
        yield f"    and {len(entries) - LISTED_MAX:,} more"
