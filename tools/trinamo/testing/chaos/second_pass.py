"""Runs the chosen tests again to examine their calls, and then publishes their notes with the findings."""

from collections.abc import Callable, Sequence
from functools import partial

import pytest

from trinamo.chaos.budget import stages_of
from trinamo.chaos.runs import path_of
from trinamo.chaos.suite import Suite
from trinamo.testing.chaos.hidden_runs import HiddenRuns
from trinamo.testing.chaos.kinds import KINDS
from trinamo.testing.chaos.measurements import unmeasured
from trinamo.testing.chaos.progress import Status
from trinamo.testing.chaos.report import finding_of
from trinamo.testing.chaos.summary import Summary
from trinamo.testing.chaos.supervision import Supervision
from trinamo.testing.chaos.watched import WatchedTest, own_findings
from trinamo.testing.clusters.frozen_time import UnfrozenClock


class SecondPass:
    def __init__(
        self,
        suite: Suite,
        runs: HiddenRuns,
        summary: Summary,
        supervision: Supervision,
        budget_s: float | None,
    ) -> None:
        self._suite = suite
        self._runs = runs
        self._summary = summary
        self._supervision = supervision
        self._ledger = supervision.ledger
        self._budget_s = budget_s
        self._waiting: list[WatchedTest] = []
        self._next: Callable[[], None]

    def add(self, test: WatchedTest) -> None:
        """Keep a test if its note is open, or if a later test may need its writes."""
        self._runs.fixtures_s = max(self._runs.fixtures_s, test.fixtures_s)
        if test.is_open or (test.shares_data and test.writes and test.kinds):
            self._waiting.append(test)
        if test.held and self._ledger.is_shared:
            config = test.item.config
            reports = (each for outcome in test.held for each in outcome.reports)
            serialized = [
                config.hook.pytest_report_to_serializable(config=config, report=each) for each in reports
            ]
            self._ledger.hold(test.item.nodeid, serialized)

    def run(self, session: pytest.Session) -> bool:
        """Return whether the pass is complete. An error of chaos or `pytest.exit` ends only the pass, and not the session."""
        if not (tests := _to_run_again(self._waiting)):
            return True
        if self._budget_s is not None:
            now = UnfrozenClock().current_time
            deadline = now() + self._budget_s
            self._suite.is_out_of_time = lambda: now() >= deadline
        try:
            with self._supervision.showing_progress(), unmeasured(session.config), self._runs.active():
                self._run_stages(session, tests)
        except (Exception, pytest.fail.Exception) as error:  # noqa: BLE001  # the summary shows it
            present = self._ledger.status.present if self._ledger.status else ""
            self._summary.add_failure(present, error)
            return False
        return not (session.shouldfail or session.shouldstop)

    def _run_stages(self, session: pytest.Session, tests: Sequence[WatchedTest]) -> None:
        stages = stages_of(KINDS, has_budget=self._budget_s is not None)
        # A test with side effects runs only once more, so it gets all behaviors in the first stage.
        steps = [
            (number, test, frozenset(test.kinds) if test.watch.forbidden else stage.intersection(test.kinds))
            for number, stage in enumerate(stages)
            for test in tests
            if not (number and test.watch.forbidden)
        ]
        steps = [(number, test, kinds) for number, test, kinds in steps if kinds]
        last_choices = {
            (number, site): index
            for index, (number, test, _) in enumerate(steps)
            for site in test.choice.chosen_sites
        }
        for index, (number, test, kinds) in enumerate(steps):
            if session.shouldfail or session.shouldstop:
                break
            if self._suite.is_out_of_time():
                self._list_untried(steps[index:])
                break
            self._ledger.set_status(Status(index, len(steps), test.item.nodeid))
            following = _kept_after(number, steps[index + 1 : index + 2], session)
            later = {site for site in test.choice.sites if last_choices.get((number, site), 0) > index}
            self._next = partial(self._runs.run, test, kinds, following, later)
            nextitem = following if isinstance(following, pytest.Item) else None
            test.item.ihook.pytest_runtest_protocol(item=test.item, nextitem=nextitem)
            if session.config.getoption("maxfail") and self._has_bug(test):
                self._publish(test)
        self._ledger.set_status(Status(len(steps), len(steps)))

    def run_next_test(self) -> None:
        self._next()

    def _list_untried(self, steps: Sequence[tuple[int, WatchedTest, frozenset[str]]]) -> None:
        for _, test, kinds in (step for step in steps if step[1].choice or step[1].mocked):
            self._suite.coverage.untried.update(kinds)
            self._runs.skip(test, "budget")
            if not test.note.get("examined") or test.mocked:
                test.note.setdefault("reason", "budget")

    def _has_bug(self, test: WatchedTest) -> bool:
        return any(each.confirmed for each in self._suite.findings(test.choice.sites))

    def publish(self, *, is_stopped: bool) -> None:
        """Publish all notes. This comes last, because a later test may show that a fix belongs above a shared helper."""
        for test in self._waiting:
            if is_stopped and test.is_open:
                self._runs.skip(test, "stopped")
            self._publish(test, is_stopped=is_stopped)

    def _publish(self, test: WatchedTest, *, is_stopped: bool = False) -> None:
        """Publish the note of a test, with its held reports if it has passed."""
        item, note = test.item, test.note
        if not test.is_open:
            return
        test.is_open = False
        # A repeat can reach sites that the test itself does not.
        own = own_findings(self._suite, item)
        others = [each for each in self._suite.findings(test.choice.sites) if each not in own]
        note.setdefault("findings", []).extend(
            finding_of(each, item).tree() for each in own + others if each.kind in test.kinds
        )
        if not note.get("examined"):
            is_covered = any(map(self._suite.coverage.has_examined, test.choice.sites))
            skipped = "effects" if test.choice.has_skipped_effects else "calls skipped"
            note.setdefault("reason", "stopped" if is_stopped else "covered" if is_covered else skipped)
        if not test.held:
            self._summary.add_late_note(item.nodeid, note)
            return
        for plugin in item.config.pluginmanager.get_plugins():
            if type(plugin).__name__ == "WorkerInteractor":  # xdist expects the reports of its current test
                vars(plugin)["item_index"] = item.session.items.index(item)
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        test.release()
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        self._ledger.hold(item.nodeid, [])


def _kept_after(
    stage: int, next_steps: Sequence[tuple[int, WatchedTest, frozenset[str]]], session: pytest.Session
) -> pytest.Item | pytest.Session | None:
    """Return the node whose fixtures outlast a step. Between two stages, only the session's fixtures stay."""
    for next_stage, test, _ in next_steps:
        return test.item if next_stage == stage else session
    return None


def _to_run_again(tests: list[WatchedTest]) -> list[WatchedTest]:
    """Return the tests with chosen calls, and those without side effects whose writes such a test may continue with."""
    elsewhere = {
        path_of(requests)
        for test in tests
        if not test.hazards.repeats_effects
        for requests in test.choice.calls.values()
    }
    for test in (each for each in tests if each.hazards.repeats_effects):
        calls = test.choice.calls
        test.choice.calls = {name: calls[name] for name in calls if path_of(calls[name]) not in elsewhere}
    last = max((index for index, test in enumerate(tests) if test.choice and test.shares_data), default=0)

    def is_needed(index: int, test: WatchedTest) -> bool:
        has_effects = any(each.in_call and not each.is_replayed for each in test.watch.forbidden)
        return index < last and test.shares_data and test.writes and not has_effects

    return [test for index, test in enumerate(tests) if test.choice or test.mocked or is_needed(index, test)]
