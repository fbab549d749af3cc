"""Runs each test as usual, and chooses the calls that are worth examining.

The test's requests, its calls of mocks and its side effects are recorded. If it passes and has something to examine, its reports
stay held, so that the second pass can add a finding. All other reports are published at once.

The tap records the requests as `Visits`, one for each call. `MockVisits` does the same for mocks, and is true if a mock has got
a request. The `Watch` records the side effects. `test.release()` publishes the reports that are held so far.

`number` is set for `--dynamodb-chaos-only=NAME:NUMBER`, which disturbs the ordinary run itself (`repeating/numbered.py`).
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from itertools import count
from typing import Any

import pytest

from trinamo.access.operations import Trait, row_of
from trinamo.bugs.chaos import rules
from trinamo.bugs.chaos.experiments import ExaminedCall, Subject
from trinamo.bugs.chaos.outcomes import evidence
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Site
from trinamo.faults.behaviors import RequestBehavior
from trinamo.server.repeats.mocked.suite import MockedSuite
from trinamo.testing.chaos_adapter.calls.hazards import Hazards
from trinamo.testing.chaos_adapter.calls.selection import Choice, choose, repeatable
from trinamo.testing.chaos_adapter.calls.visits import Visits
from trinamo.testing.chaos_adapter.kinds import NOTE, accepted_kinds
from trinamo.testing.chaos_adapter.mocks.mock_visits import MockVisits, watched_by
from trinamo.testing.chaos_adapter.passes.attempts import ItemAttempts, PhaseOutcome
from trinamo.testing.chaos_adapter.passes.tap import Tap
from trinamo.testing.chaos_adapter.passes.watched import Start, WatchedTest, own_findings
from trinamo.testing.chaos_adapter.repeating.examination import ChaosProcess
from trinamo.testing.chaos_adapter.repeating.numbered import Numbered
from trinamo.testing.chaos_adapter.reports.report import finding_of
from trinamo.testing.chaos_adapter.reports.summary import Note
from trinamo.testing.chaos_adapter.timing.waiting import Waiting
from trinamo.testing.clusters.used import on_read
from trinamo.testing.patches import own_client
from trinamo.testing.patches.rerunfailures import run_with_reruns
from trinamo.testing.pytest_hooks.marks import allows_effects
from trinamo.testing.side_effects.watch import Watch


class FirstPass:
    """The ordinary runs of the tests in one process."""

    def __init__(
        self, process: ChaosProcess, mocked: MockedSuite, tap: Tap, kinds: list[str], number: int | None
    ) -> None:
        self._suite = process.suite
        self._calls = process.calls
        self._effects = process.effects
        self._leaks = process.leaks
        self._mocked = mocked
        self._tap = tap
        self._kinds = kinds
        self._number = number
        self._fixture_sites: set[Site] = set()
        """The sites of the calls that fixtures make."""
        self._tested: set[Site] = set()
        """The sites of the calls that tests make."""
        self._has_own_client_sent = False
        """Whether `trinamo.client` has sent a request in the present test, to any cluster."""
        own_client.wrap_operations(self._note_operation)

    def _note_operation(self, _operation: str, _parameters: object, send: Callable[[], Any]) -> Any:
        self._has_own_client_sent = True
        return send()

    def run(self, item: pytest.Function, nextitem: pytest.Item | None) -> WatchedTest | None:
        """Run a test, again if pytest-rerunfailures asks for it. Return its last attempt.

        The result is None if crashed workers of xdist have already used up all attempts of that plugin.
        """
        last: WatchedTest | None = None
        reruns = count()

        def attempt() -> list[pytest.TestReport]:
            nonlocal last
            reports: list[pytest.TestReport] = []
            last, rerun = self._attempt(item, nextitem, reports), next(reruns)
            for outcome in last.held:
                vars(outcome.reports[-1])["rerun"] = rerun  # the plugin numbers only the reports that it gets
            return reports

        # A numbered disturbance is meant to fail the test.
        if self._number is None and run_with_reruns(item, nextitem, attempt):
            return last
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        test = self._attempt(item, nextitem)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return test

    def _attempt(
        self,
        item: pytest.Function,
        nextitem: pytest.Item | None,
        diverted: list[pytest.TestReport] | None = None,
    ) -> WatchedTest:
        """Run a test once. With `diverted`, that list gets the reports in place of pytest, for pytest-rerunfailures."""
        accepted, watch = accepted_kinds(item), Watch(allows_effects(item))
        kinds = [each for each in self._kinds if each not in accepted]
        test = self._tap.test = WatchedTest(item, ItemAttempts(item), kinds, watch, Hazards(item.nodeid, ()))
        self._tap.visits, test.attempts.diverted = Visits(), diverted
        try:
            with self._effects.watching(watch):
                self._run_first(test, nextitem)
        finally:
            self._tap.test = self._tap.visits = test.attempts.diverted = None
        return test

    def note_for_self_repeating(self, item: pytest.Function) -> Note:
        """Return the note for a test that Hypothesis or the marker `flaky` has run. Its calls are listed, and not repeated."""
        visits, self._tap.visits = self._tap.visits or Visits(), None
        self._choose(item, visits, Reason.REPEATS_ITSELF)
        found = [
            finding_of(each, item).tree()
            for each in own_findings(self._suite, item)
            if each.kind not in accepted_kinds(item)
        ]
        return {"reason": "repeats itself", "findings": found}

    def skip_fixture_sites(self) -> None:
        """List the request lines that only fixtures have reached. Call this after the last test."""
        # `lines[0]` is the line that sends the request. If a test reaches it by any path, it is not listed.
        tested = {site.lines[0] for site in self._tested}
        self._suite.coverage.skip(
            (each for each in self._fixture_sites if each.lines[0] not in tested), Reason.FIXTURE
        )

    def begin_test(self) -> None:
        """Save the state that the test begins with, after the shared fixtures and before its own. Further calls do nothing."""
        if self._tap.test is not None and self._tap.test.start is None:
            self._tap.test.start = Start(self._tap.shared.in_block, self._tap.shared.fresh_starts)
            self._tap.test.leak_position = self._leaks.position
            self._leaks.begin_test()
            self._tap.test.collected.begin_test(self._tap.test.item.module)

    def _run_first(self, test: WatchedTest, nextitem: pytest.Item | None) -> None:
        """Run a test, and hold its reports if it passes. Its calls are chosen last, because its teardown may have side effects."""
        attempts, mocks = test.attempts, MockVisits(self._mocked, self._calls)
        # From here on, `outcome` is that of the last phase before the teardown: the call, or else the setup that has not passed.
        test.held.append(outcome := attempts.set_up())
        test.fixtures_s = outcome.seconds
        if is_called := outcome.reports[-1].passed:
            self.begin_test()
            self._has_own_client_sent = False
            with watched_by(mocks):
                test.held.append(outcome := self._call_first(test))
            test.call_s = outcome.seconds
            self._leaks.end_call()
        visits, self._tap.visits = self._tap.visits or Visits(), None
        reason = _reason_to_skip(test, outcome)
        is_numbered = self._number is not None and bool(test.kinds)
        # A numbered run has had its disturbance already, so it needs no second pass.
        uses_real_tables = is_called and test.sends and not is_numbered
        if uses_real_tables and reason:
            test.note["reason"] = reason.value
            self._choose(test.item, visits, reason)
        if is_called and outcome.passed and not (test.sends or mocks) and self._has_own_client_sent:
            test.note["reason"] = "own cluster"
        test.has_failed = outcome.failed
        if is_called:
            # A held report shares the note, so that the second pass can add to it. A failure is published now, with a copy.
            note = test.note.copy() if outcome.failed else test.note
            setattr(outcome.reports[-1], NOTE, note)
        if outcome.failed or not (uses_real_tables or mocks):
            test.release()  # while the fixtures are alive, as --pdb needs

        teardown = self._tear_down(test, nextitem)
        if uses_real_tables and not reason:
            self._choose_calls(test, visits, outcome)
        if mocks and not reason:
            self._choose_mocked(test, mocks)
        # The ordinary run alone can yield findings, for requests that the project's deployment would reject.
        has_findings = any(each.kind in test.kinds for each in own_findings(self._suite, test.item))
        # A test with sites but no candidates stays open too, because it gets the findings that other tests make at its sites.
        is_wanted = bool(test.choice.sites or test.choice or test.mocked or has_findings)
        test.is_open = is_wanted and not (_is_urgent(outcome, test.item) or _is_urgent(teardown, test.item))
        if not test.is_open:
            test.choice, test.mocked = Choice(), []
        if teardown.failed or outcome.failed or not test.is_open:
            test.release()

    def _tear_down(self, test: WatchedTest, nextitem: pytest.Item | None) -> PhaseOutcome:
        test.held.append(teardown := test.attempts.tear_down(nextitem))
        self._leaks.end_test()
        test.collected.end_test(test.item.module, self._calls.sources.is_own)
        test.fixtures_s = max(test.fixtures_s, teardown.seconds)
        return teardown

    def _call_first(self, test: WatchedTest) -> PhaseOutcome:
        """Run the test's function, and note whether the test shares data with earlier tests."""
        if self._number is not None and test.kinds:
            return self._run_once(test, self._number)
        test.has_faults = False  # those of a fixture may have ended
        outcome = test.attempts.call(self._watching_usage(test))
        assert test.start is not None
        # It shares data if a wider block was open at its start, or if the cluster has not begun with fresh data since then.
        test.shares_data = test.start.in_block or test.start.fresh_starts == self._tap.shared.fresh_starts
        return outcome

    def _choose_calls(self, test: WatchedTest, visits: Visits, outcome: PhaseOutcome) -> None:
        """Choose among the calls that use real tables. If there are none to choose from, note the reason."""
        test.note["unknown"] = visits.unknown
        for visit in list(visits.by_entry.values()):
            # Tables that outlive the test may be created only once, so that the call can be repeated without its CreateTable.
            visit.may_set_up_once = test.shares_data
        test.hazards = Hazards(test.item.nodeid, test.watch.effects, repeatable(visits))
        choice = test.choice = self._choose(test.item, visits, test.obstacle, test.hazards)
        # Only reruns can examine a trigger's function, and any forbidden side effect rules them out.
        if test.has_trigger_under_test and test.hazards.forbidden:
            test.hazards.list_effect(test.hazards.forbidden[0], (), self._suite.coverage)
            test.note["reason"] = "effects"
        elif test.has_trigger_under_test:
            choice.has_trigger = True
        if not outcome.passed:  # a rerun shows a bug only by failing a test that otherwise passes
            choice.forgo_whole_runs()
        # A `Choice` is false if it has neither a candidate nor a trigger.
        if not choice.sites and not choice:
            test.note.setdefault("reason", "failed" if outcome.failed else _why_no_sites(visits))

    def _choose_mocked(self, test: WatchedTest, mocks: MockVisits) -> None:
        """Validate the mocked requests, and choose the mocked calls to repeat."""
        hazards = Hazards(test.item.nodeid, test.watch.effects, mocks.calls)
        test.mocked = mocks.check(
            Subject(test.item.nodeid, "", test.kinds), hazards, has_tables=bool(test.choice)
        )
        test.hazards = hazards if test.mocked else test.hazards
        if not test.choice.sites:
            test.note |= {"examined": True, "reason": None, "only mocks": True}

    def _choose(
        self, item: pytest.Item, visits: Visits, obstacle: Reason | None, hazards: Hazards | None = None
    ) -> Choice:
        """Choose the calls to examine. Without `hazards`, the test is exempt, and its calls are only listed."""
        for visit in list(visits.by_entry.values()):
            (self._fixture_sites if visit.stack.arranges else self._tested).update(visit.sites)
        known = hazards or Hazards(item.nodeid, ())
        return choose(self._suite, visits, obstacle, item.nodeid, known, is_exempt=hazards is None)

    def _run_once(self, test: WatchedTest, number: int) -> PhaseOutcome:
        """Run the test's function with a disturbance at the place with this number. If the test then fails, that is a finding."""
        kind, waiting = self._kinds[0], Waiting(self._calls.sources, skips_back_off=False)
        numbered = self._tap.whole = Numbered(
            RequestBehavior(kind), number, partial(self._tap.seconds, waiting)
        )
        try:
            outcome = test.attempts.call(waiting.watching(()))
        finally:
            self._tap.whole = None
        if numbered.verdict is not None:  # the test has reached that place, and a request was disturbed
            test.note["examined"] = True
            self._suite.coverage.kinds.add(kind)
            if outcome.failed:
                call = ExaminedCall(self._suite, Subject(test.item.nodeid, "", [kind], "test"))
                found = evidence.finding_of(call, kind, rules.KINDS[kind], numbered.verdict)
                test.note["findings"] = [finding_of(found, test.item).tree()]
        return outcome

    @contextmanager
    def _watching_usage(self, test: WatchedTest) -> Iterator[None]:
        """Note whether the test reads `usage()`. Such a test counts its requests, so it is not rerun with disturbances."""

        def note_usage() -> None:
            test.counts_requests |= bool(self._calls.sources.stack().lines)  # not for --dynamodb-usage

        on_read.append(note_usage)
        try:
            yield
        finally:
            on_read.remove(note_usage)


def _reason_to_skip(test: WatchedTest, outcome: PhaseOutcome) -> Reason | None:
    """Return why no call of a test is examined, or None."""
    if not test.kinds:
        return Reason.EXEMPT
    if test.has_faults:
        return Reason.FAULTS
    if outcome.reports[-1].skipped or hasattr(outcome.reports[-1], "wasxfail"):
        return Reason.XFAIL  # a finding could not fail it
    return Reason.STOPPED if _is_urgent(outcome, test.item) else None


def _why_no_sites(visits: Visits) -> str:
    """Return why a test that sends requests has no request site to examine, as a key of the summary's `REASONS`."""
    if visits.unknown:
        return "no lines"
    if visits.has_library_requests:
        return "library"
    calls = (each for each in list(visits.by_entry.values()) if not each.stack.arranges)
    traits = [row_of(request.operation).traits for each in calls for request in each.requests]
    if any(Trait.ITEMS in each for each in traits):  # such as a transaction that only checks conditions
        return "no items"
    if any(Trait.STREAM in each for each in traits):
        return "streams"
    return "control plane" if traits else "no requests"


def _is_urgent(outcome: PhaseOutcome, item: pytest.Item) -> bool:
    """Whether pytest must learn of a failure now, to stop the run or to start the debugger."""
    return outcome.failed and any(
        item.config.getoption(name, None) for name in ("maxfail", "usepdb", "stepwise")
    )
