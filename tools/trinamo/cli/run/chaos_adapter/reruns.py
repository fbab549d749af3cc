"""Reruns whole tests: once undisturbed, and then under the plans of the engine.

Each test has a *job*: a generator of `trinamo.server.repeats.reruns` that yields the target for the test's next run, and gets
that run's trace. One execution advances as many jobs as it can:

* Tests in sandboxes do not affect each other, so each meets a plan in every execution.
* Any other test is disturbed alone. So is a test whose outcome an execution with others has left unclear.

A rerun that can give no verdict has a *flaw*, which is the `Reason` for that. Its job then gets an empty trace with that
flaw, and the engine lists the check as unfinished.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import Final

import attrs
import click

from trinamo.bugs.chaos.records.plans import USUAL
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Site
from trinamo.bugs.chaos.site_names import name_of
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.text import counted
from trinamo.bugs.sources.sources import Sources
from trinamo.cli.run.chaos_adapter.failures import have_passed, with_outcome
from trinamo.cli.run.chaos_adapter.hidden import HiddenExecutions
from trinamo.cli.run.chaos_adapter.overlap import Overlap
from trinamo.cli.run.chaos_adapter.recorder import Recorder, TestId
from trinamo.cli.run.chaos_adapter.safety import Safety
from trinamo.cli.run.execution import Execution
from trinamo.server.repeats import reruns
from trinamo.server.repeats.effects import EffectLog
from trinamo.server.repeats.traces import Target, Trace
from trinamo.testing.chaos_adapter.reports.progress import Status

MISSES_MAX: Final = 2  # executions in which a test does not make the call of its plan

_Targets = Mapping[TestId, Target | None]


@attrs.define(eq=False)
class _Job:
    """A test that waits for a run under `target`, or for an undisturbed run if that is None. `usual` is its ordinary
    trace."""

    usual: Trace
    steps: reruns.Reruns[None]
    target: Target | None
    is_alone: bool = False
    """Whether its next run needs an execution in which no other test is disturbed."""
    misses: int = 0
    """Counts the executions that have not reached the target."""

    @property
    def stage(self) -> int:
        return self.target.stage if self.target else 0

    def is_missed_by(self, trace: Trace) -> bool:
        """Whether a trace is that of another test, or lacks the call of the target."""
        return trace.name != self.usual.name or bool(self.target and self.target.call not in trace.calls)


@attrs.define(eq=False)
class TestReruns:
    """The jobs of all tests. `ordinary` has recorded the first execution. `stages` divide the behaviors to try."""

    _hidden: HiddenExecutions
    _suite: Suite
    _safety: Safety
    _sources: Sources
    _ordinary: Recorder
    _stages: Sequence[frozenset[str]]
    overlap: Overlap = attrs.field(factory=Overlap, init=False)
    _jobs: dict[TestId, _Job] = attrs.field(factory=dict, init=False)
    _total: int = attrs.field(default=0, init=False)
    _has_warned: bool = attrs.field(default=False, init=False)

    def plan(self, tests: Mapping[TestId, Trace]) -> None:
        """Choose the tests with sites that no adapter has examined by repeating calls."""
        coverage = self._suite.coverage
        # An `unchecked` site has had its repeats too, although none of its checks was finished.
        repeated = coverage.examined | coverage.unchecked
        for test, trace in tests.items():
            requests = (request for call in trace.calls.values() for request in call.requests)
            sites = {each for each in trace.sites if name_of(each) not in repeated}
            # An examined site is rerun too if this test uses it with other options, such as a filter.
            sites |= self._suite.sites_with_new_options(requests)
            sites |= _delivery_sites(trace)
            if not sites:
                continue
            if trace.flaw or not trace.passed:
                trace.flaw = trace.flaw or Reason.FAILED
                coverage.skip(sites, trace.flaw)
            elif not (kinds := frozenset().union(*self._stages) - trace.exempt_kinds):
                coverage.skip(sites, Reason.EXEMPT)
            elif not self._safety.may_rerun(trace.name):
                self._safety.list_test(coverage, trace)
            else:
                # "command" tells the engine that each run is an execution of the whole command. The first step is the
                # control run.
                steps = reruns.examine(self._suite, trace, kinds, sites, "command", self._stages)
                self._jobs[test] = _Job(trace, steps, next(steps))
        self._total = len(self._jobs)

    async def finish_stage(self, stage: int) -> None:
        """Make the checks up to this stage. Each job then has ended, or waits for a later stage."""
        while due := [test for test, job in self._jobs.items() if job.stage <= stage]:
            if reason := self._hidden.why_stopped():
                self._stop(due, reason)
            elif unsafe := [each for each in due if not self._safety.may_rerun(self._jobs[each].usual.name)]:
                self._stop(unsafe, Reason.EFFECTS)
            else:
                await self._take_turn(due)

    def _stop(self, tests: Collection[TestId], reason: Reason) -> None:
        """End these jobs. The engine lists each of their checks with the reason."""
        for test in tests:
            job = self._jobs[test]
            if reason == Reason.EFFECTS:
                self._safety.list_test(self._suite.coverage, job.usual)
            elif reason == Reason.BUDGET:
                # A job that still waits for its control run has tried no stage.
                left = [self._stages[job.stage]] if job.target else self._stages
                self._suite.coverage.untried.update(*(each - job.usual.exempt_kinds for each in left))
            # Each flaw makes the job yield its next target, until it has none left.
            while test in self._jobs:
                self._abandon(test, reason)

    async def _take_turn(self, due: Sequence[TestId]) -> None:
        """Make one execution for as many of the `due` jobs as possible, and give each its trace."""
        jobs = {test: self._jobs[test] for test in due}
        together = self._independent([test for test, job in jobs.items() if not job.is_alone])
        # If no tests can run together, one runs alone. Those go first whose check can confirm a bug, and not only give advice.
        major = [test for test, job in jobs.items() if job.target and not job.target.is_minor]
        targets = {test: jobs[test].target for test in together or [*major, *jobs][:1]}
        execution, recorder = await self._execute(targets)
        self._safety.effects.merge(recorder.effects)
        if self._hidden.command.signal is not None:
            return
        for trace in recorder.traces.values():
            # The adapter reports the errors of the test's own wrappers of a client. The code under test is not blamed for
            # those.
            trace.wrapper_errors = recorder.effects.wrapper_errors.get(trace.name, frozenset())
        self._look_for_overlap(targets, recorder.traces)
        flaws = {test: self._flaw_of(test, recorder) for test in targets}
        self._explain(targets, execution, recorder.traces, flaws)
        for test, flaw in flaws.items():
            if flaw == Reason.EFFECTS and not self._safety.may_rerun(jobs[test].usual.name):
                self._stop([test], flaw)
            elif flaw:
                self._abandon(test, flaw)
            else:
                self._deliver(test, recorder.traces.get(test), execution, is_alone=len(targets) == 1)

    def _look_for_overlap(self, targets: _Targets, traces: Mapping[TestId, Trace]) -> None:
        """Compare the trace of the tests that chaos cannot tell apart with their ordinary trace."""
        for test, target in targets.items():
            if test in traces and not (test.has_sandbox or test.name):
                usual, later = self._jobs[test].usual.requests, traces[test].requests
                self.overlap.compare_items(usual, later)
                if target is None or target.plan == USUAL:
                    self.overlap.compare(usual, later)

    def _independent(self, tests: list[TestId]) -> list[TestId]:
        """Leave out the tests that build on a disturbed one, because they might fail through no fault of their own."""
        chosen, disturbed = [], set()
        for test in tests:
            # Tests that build on each other's items have the same chain. Any other test is a chain by itself.
            chain = self._ordinary.chains.get(test, test)
            if chain not in disturbed:
                chosen.append(test)
            if self._jobs[test].target:
                disturbed.add(chain)
        return chosen

    def _flaw_of(self, test: TestId, recorder: Recorder) -> Reason | None:
        """Return why side effects leave a rerun without a verdict, or None if they do not."""
        trace = recorder.traces.get(test)
        has_outcome = trace is not None and trace.passed is not None
        # Without an outcome the exit status decides, and a stopped effect of any test may have changed it.
        others = () if has_outcome else recorder.effects.names
        return _flaw_by(recorder.effects, [self._jobs[test].usual.name, *others])

    def _explain(
        self,
        targets: _Targets,
        execution: Execution,
        traces: Mapping[TestId, Trace],
        flaws: Mapping[TestId, Reason | None],
    ) -> None:
        """Note in the summary if an execution has failed unexpectedly.

        A disturbance may well fail a test. So a disturbed execution is noted only if it has timed out, or has failed
        before any of its tests began.
        """
        hidden, begun = self._hidden, targets.keys() & traces.keys()
        has_flaws, is_control = any(flaws.values()), not any(targets.values())
        unflawed = {self._jobs[test].usual.name for test in targets if not flaws[test]}
        failed = with_outcome(execution, "failed") & unflawed if is_control else set()
        if execution.timed_out or (execution.status and not begun and not has_flaws):
            hidden.failures.add(hidden.count, execution, failed)
        elif is_control:
            is_harmless = has_flaws or have_passed(execution, unflawed)
            hidden.failures.compare(hidden.count, execution, failed, is_harmless=is_harmless)

    def _deliver(self, test: TestId, trace: Trace | None, execution: Execution, *, is_alone: bool) -> None:
        """Give a test its trace, or let it wait for another execution."""
        job, has_outcome = self._jobs[test], trace is not None and trace.passed is not None
        # The end of the whole execution counts as the test's outcome if no other test was disturbed, or if this is its
        # control run.
        is_to_blame = is_alone or job.target is None
        if execution.timed_out and not has_outcome:
            # A test that has not begun was only waiting for the one that hangs.
            job.is_alone |= trace is not None
            if is_to_blame:
                self._abandon(test, Reason.TIMEOUT)
        elif trace is None or job.is_missed_by(trace):
            job.misses += 1
            if job.misses >= MISSES_MAX:
                self._abandon(test, Reason.UNREACHED)
        elif has_outcome or is_to_blame or execution.status == 0:
            trace.passed = has_passed(trace, execution)
            self._advance(test, trace)
        else:
            job.is_alone = True  # the exit status does not say which test has failed

    def _advance(self, test: TestId, trace: Trace) -> None:
        """Send a trace to a job, and take its next target."""
        job = self._jobs[test]
        job.is_alone, job.misses = not test.has_sandbox, 0
        try:
            job.target = job.steps.send(trace)
        except StopIteration:
            del self._jobs[test]

    def _abandon(self, test: TestId, reason: Reason) -> None:
        """End the pending run of a job without a verdict."""
        self._advance(test, Trace.of_flaw(reason))

    async def _execute(self, targets: _Targets) -> tuple[Execution, Recorder]:
        hidden, cluster = self._hidden, self._hidden.command.cluster
        self._warn_of_unseen_effects()
        checks = f"{counted(self._suite.tried.total(), 'check')} begun"
        if any(targets.values()):
            await hidden.prepare(f"running {counted(len(targets), 'test')}; {checks}")
        else:
            await hidden.prepare("repeating the tests undisturbed, to find flaky ones")
        made_up = (test for test, target in targets.items() if target and target.plan.is_made_up)
        lists = {
            "TRINAMO_SKIPPED_TESTS": self._safety.skipped_in_reruns(),
            # The adapter stops even the allowed effects of these tests, because they get made-up input.
            "TRINAMO_GUARD_EFFECTS": {self._jobs[test].usual.name for test in made_up},
        }
        if all(each.has_sandbox and each.name for each in targets):  # others may need the earlier tests
            lists["TRINAMO_TESTS"] = {each.name for each in targets}
        status = Status(self._total - len(self._jobs), self._total, f"execution {hidden.count}, {checks}")
        recorder = Recorder(cluster, self._sources, targets, self._ordinary.traces)
        async with recorder.recording():
            return await hidden.execute(lists, {}, lambda: status, hidden.timeout_s), recorder

    def _warn_of_unseen_effects(self) -> None:
        if not self._has_warned and not all(job.usual.watches_effects for job in self._jobs.values()):
            self._has_warned = True
            click.echo(
                f"trinamo: chaos cannot see side effects here; the tests will run up to"
                f" {counted(self._hidden.executions_left, 'more time')}, with all their side effects"
                " and with made-up items in responses",
                err=True,
            )


def _delivery_sites(trace: Trace) -> set[Site]:
    """Return the sites of the deliveries to functions under test. One that sends no request may only collect a test's records."""
    return {call.requests[0].site for call in trace.delivery_calls if len(call.requests) > 1}


def has_passed(trace: Trace, execution: Execution) -> bool:
    """Whether a test has passed. If it has reported no outcome, the command's status stands in for that."""
    return execution.status == 0 if trace.passed is None else trace.passed


def _flaw_by(log: EffectLog, tests: Collection[str]) -> Reason | None:
    """Return why the side effects of these tests void a rerun. An allowed effect is stopped only after made-up input."""
    effects = [effect for test in tests for effect in log.of(test)]
    if not all(each.allowed for each in effects):
        return Reason.EFFECTS
    return Reason.MADE_UP if any(each.stopped for each in effects) else None
