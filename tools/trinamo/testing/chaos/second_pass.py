"""Runs the chosen tests again, examines their calls, and publishes their held reports with the findings."""

import warnings
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from typing import Final

import pytest

from trinamo.chaos.experiments import Subject
from trinamo.chaos.runs import DELIVERY, Site
from trinamo.chaos.suite import Suite
from trinamo.server.layers.chaos import reruns
from trinamo.server.layers.chaos.journal import Journal
from trinamo.server.layers.chaos.mocked.suite import MockedSuite
from trinamo.server.layers.chaos.traces import Target, Trace
from trinamo.testing.chaos.attempts import Outcome
from trinamo.testing.chaos.examination import Examination, Process
from trinamo.testing.chaos.files import temporary_folder
from trinamo.testing.chaos.invocations import Tracer
from trinamo.testing.chaos.mock_repeats import MockRepeats
from trinamo.testing.chaos.report import finding_of
from trinamo.testing.chaos.reruns import Rerun
from trinamo.testing.chaos.tap import Tap
from trinamo.testing.chaos.waiting import Waiting
from trinamo.testing.chaos.watched import WatchedTest, own_findings
from trinamo.testing.senders import Calls

HANG_FACTOR: Final = 3  # times the ordinary run
HANG_EXTRA_S: Final = 5.0


class SecondPass:
    def __init__(self, suite: Suite, mocked: MockedSuite, tap: Tap, calls: Calls) -> None:
        self._suite = suite
        self._mocked = mocked
        self._tap = tap
        self._calls = calls
        self._process = Process(suite, calls, tap.wait)
        self._tracer = Tracer()
        self._rerun_sites: set[Site] = set()
        self._waiting: list[WatchedTest] = []

    def add(self, test: WatchedTest) -> None:
        """Keep a test if its reports are held, or if a later test may need its writes."""
        if test.held or (test.shares_data and test.writes and test.kinds):
            self._waiting.append(test)

    def publish_stopped(self) -> None:
        """Publish the tests that still wait because the run was stopped."""
        for test in self._waiting:
            self._suite.coverage.skip(test.choice.sites, "stopped")
            self._publish(test, stopped=True)

    def run(self, session: pytest.Session) -> None:
        runs = _to_run_again(self._waiting)
        following = dict(zip(runs, [*(test.item for test in runs[1:]), None], strict=False))
        self._calls.repeating, self._tap.visits = True, None
        with_findings: list[WatchedTest] = []

        try:
            with self._tracer.in_new_threads():
                while self._waiting and not (session.shouldfail or session.shouldstop):
                    test = self._waiting[0]
                    if test in following:
                        test.item.ihook.pytest_runtest_protocol(item=test.item, nextitem=following[test])
                    # A later test may show that the fix for a finding belongs above a shared helper.
                    waits = self._suite.findings(test.choice.sites) and not session.config.getoption(
                        "maxfail"
                    )
                    (with_findings.append if waits else self._publish)(self._waiting.pop(0))
        finally:
            self._calls.repeating = False
            for test in with_findings:
                self._publish(test)

    def run_next_test(self, nextitem: pytest.Item | None) -> None:
        """Only findings leave this run. A test may well fail in it, for example if it counts the messages in a queue."""
        test = self._waiting[0]
        try:
            if test.mocked:
                MockRepeats(self._mocked, self._calls, test.mocked, test.attempts).run(self._tracer)
                return
            outcome = self._examine(test)
            if test.choice and (reason := self._search(test, outcome)) and not test.note["examined"]:
                test.note["reason"] = reason
        finally:
            test.attempts.tear_down(nextitem)

    def _examine(self, test: WatchedTest) -> Outcome | None:
        """Run a test again, and repeat its chosen calls. There is no outcome if its fixtures fail."""
        waiting = Waiting(self._calls.sources, skips_back_off=False)
        choice, coverage = test.choice, self._suite.coverage
        calls = coverage.calls

        def on_pause() -> None:
            test.attempts.restart_timer()
            waiting.resume()

        subject, journal = (
            Subject(test.item.nodeid, "", test.kinds),
            Journal(partial(self._tap.seconds, waiting)),
        )
        examination = Examination(self._process, subject, choice, journal, on_pause)

        @contextmanager
        def examining() -> Iterator[None]:
            examination.folder = temporary_folder(test.item)
            with (
                waiting.watching(choice.modules),
                self._tracer.watching(choice.functions, examination.on_entry)
                if choice.calls
                else nullcontext(),
            ):
                yield

        if self._tap.cluster is not None:
            journal.engine = self._tap.cluster.layers.engine
        self._tap.examination = examination if choice.calls else None
        try:
            outcome = (
                test.attempts.call(examining(), is_shown=False) if test.attempts.set_up().passed else None
            )
        finally:
            self._tap.examination = None
        examination.record_calls()
        test.note["examined"] = coverage.calls > calls
        return outcome

    def _search(self, test: WatchedTest, outcome: Outcome | None) -> str | None:
        """Examine by whole runs the sites that no repeat of a call covers. Return the reason if that is impossible."""
        coverage = self._suite.coverage
        if outcome is None or not outcome.passed:
            return "not repeatable"
        sites = {
            each for each in test.choice.sites if each in self._rerun_sites or not coverage.has_examined(each)
        }
        for later in self._waiting[1:] if sites else ():
            sites -= {each.site for requests in later.choice.calls.values() for each in requests}
        if not sites and test.can_repeat_calls:
            return None
        if test.shares_data or test.counts_requests:
            return "shared data" if test.shares_data else "counts"
        limit_s = outcome.reports[-1].duration * HANG_FACTOR + HANG_EXTRA_S
        usual, calls = self._rerun(test, limit_s), coverage.calls
        if not usual.passed:
            return "not repeatable"
        for address, call in usual.calls.items():
            is_under_test = not all(each.sender.lines[0].in_test for each in call.requests)
            if address.site.operation == DELIVERY and is_under_test:
                sites.add(address.site)
        self._rerun_sites |= sites
        steps = reruns.examine(self._suite, usual, test.kinds, sites, "test")
        with suppress(StopIteration):
            target = next(steps)
            while sites:
                target = steps.send(self._rerun(test, limit_s, target, usual))
        test.note["examined"] |= coverage.calls > calls and not usual.flaw
        return "not repeatable" if usual.flaw == "flaky" else None

    def _rerun(
        self, test: WatchedTest, limit_s: float, target: Target | None = None, usual: Trace | None = None
    ) -> Trace:
        attempts, waiting = test.attempts, Waiting(self._calls.sources, skips_back_off=True)
        trace = Trace(Journal(partial(self._tap.seconds, waiting)), target, usual)
        trace.name = test.item.nodeid
        with warnings.catch_warnings(record=True):  # pytest warns of each thread that a disturbance ends
            attempts.end_run()
            rerun = self._tap.whole = Rerun(trace)
            try:
                trace.passed = attempts.set_up().passed
                if trace.passed:
                    with rerun.limited(limit_s):
                        trace.passed = attempts.call(
                            waiting.watching(test.choice.modules), is_shown=False
                        ).passed
            finally:
                self._tap.whole = None
        return trace

    def _publish(self, test: WatchedTest, *, stopped: bool = False) -> None:
        """Publish the held reports of a test, with all that is known about its calls."""
        item, note = test.item, test.note
        if not test.held:
            return
        # A repeat can reach sites that the test itself does not.
        own = own_findings(self._suite, item)
        others = [each for each in self._suite.findings(test.choice.sites) if each not in own]
        note.setdefault("findings", []).extend(
            finding_of(each, item).tree() for each in own + others if each.kind in test.kinds
        )
        if not note.get("examined"):
            is_covered = any(map(self._suite.coverage.has_examined, test.choice.sites))
            note.setdefault("reason", "stopped" if stopped else "covered" if is_covered else "calls skipped")
        for plugin in item.config.pluginmanager.get_plugins():
            if type(plugin).__name__ == "WorkerInteractor":  # xdist expects the reports of its current test
                vars(plugin)["item_index"] = item.session.items.index(item)
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        test.release()
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)


def _to_run_again(tests: list[WatchedTest]) -> list[WatchedTest]:
    """Return the tests with chosen calls, and those whose writes such a test may continue with."""
    last = max((index for index, test in enumerate(tests) if test.choice and test.shares_data), default=0)
    return [
        test
        for index, test in enumerate(tests)
        if test.choice or test.mocked or (index < last and test.shares_data and test.writes)
    ]
