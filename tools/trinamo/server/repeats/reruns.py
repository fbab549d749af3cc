"""Examines the calls of a test by running the whole test again for each plan: the units `test` and `command`.

`examine` is a generator, so that pytest and `trinamo run` can each run the test in their own way:

1. It yields None, and gets the trace of a second undisturbed run. That and the usual trace are the control runs of all
   calls.
2. For each plan of each check, it yields a `Target`, and gets the trace of a run in which that call has met the plan.

A rerun shows whether the test has passed, but not what a call has returned. So more verdicts are only advice.

A test takes the next check that no other test has taken. So tests that run at the same time share the work.

* If a finding is confirmed or has failed the test, the test must pass undisturbed once more.
* A table is identified by its order of creation in the test.
* An outage ends when a trigger's function raises an error or returns `batchItemFailures`, since the trigger would otherwise
  retry until the record expires.
* A race depends on the test's values, so under `trinamo run` four tests get its check, or 32 while it is only advice. Tests
  in sandboxes that share an execution all get it.
"""

from collections.abc import Collection, Generator, Sequence
from functools import partial
from itertools import product
from typing import Final, Literal

import attrs

from trinamo.bugs.chaos import schedule
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Subject, Trial
from trinamo.bugs.chaos.records.plans import USUAL, Plan
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Address, Run, Site, written
from trinamo.bugs.chaos.suite import Suite
from trinamo.server.repeats.performer import history_of
from trinamo.server.repeats.traces import Target, Trace

type Reruns[T] = Generator[Target | None, Trace, T]
"""Yields what the test is to meet in its next run, and gets the trace. None stands for the control run of all its calls."""

_MINOR: Final = (
    "swallowed_error",
    "expired_item",
    "growing_item",
    "partial_item",
    "rejected_request",
    "throttle",
    "transaction_conflict",
)
"""Without the result of a call, these kinds are only advice. They come last, since the runs may be limited."""


def examine(
    suite: Suite,
    usual: Trace,
    kinds: Collection[str],
    sites: Collection[Site],
    unit: Literal["test", "command"],
    stages: Sequence[Collection[str]] = (),
) -> Reruns[None]:
    """Add the findings at `sites` to the suite. `usual` is an undisturbed run in which the test has passed.

    With the `stages` of a time budget, all calls get the checks of one stage before those of the next.
    """
    control = yield None
    if control.passed is False:
        # A trace with a `flaw` gives only abandoned runs, so the sites of this test are listed with that reason.
        usual.flaw = Reason.FLAKY
    subjects = []
    # The last call comes first. The first calls of a test mostly arrange its items, and other tests make them too.
    for address, traced_call in reversed(usual.calls.items()):
        if any(each.site in sites for each in traced_call.requests):
            # The entry is the function of the outermost line, if the site has lines.
            entry = "".join(each.function or str(each) for each in address.site.lines[-1:])
            call = ExaminedCall(
                suite,
                Subject(
                    usual.name,
                    entry,
                    kinds,
                    unit,
                    traced_call.requests,
                    history=history_of(traced_call.history),
                    has_effects=usual.has_effects,
                ),
            )
            for trace in usual, control:
                call.add(USUAL, trace.run_of(address))
            subject = _Subject(call, address, {None: usual}, traced_call.is_guessed)
            if (yield from subject.follow(schedule.control(call))):
                subjects.append(subject)
    for number, stage in enumerate(stages or [kinds]):
        for subject in subjects:
            subject.begin_stage(number, frozenset(kinds).intersection(stage))
        # All calls get their other checks before any gets the minor ones.
        for is_minor, subject in product((False, True), subjects):
            for check in schedule.checks_of(subject.call):
                if check.request.site in sites and (check.kind in _MINOR) == is_minor:
                    yield from subject.make(check)


@attrs.define
class _Subject:
    """One call of the test, with the state of its examination."""

    call: ExaminedCall
    address: Address
    models: dict[int | None, Trace]
    """The undisturbed traces from which caller B is replayed. The key is `Plan.position`, the index from which a plan
    undoes the earlier writes, since B sends other requests then. The usual trace has the key None."""
    is_guessed: bool
    """Whether some requests were assigned to the call by a guess (traces.py)."""
    controls: int = 2
    """Counts the control runs so far."""
    has_failed: bool = False
    """Whether the test has failed under a plan since the last control run."""
    stage: int = 0
    """The index of the present stage of the time budget."""

    def begin_stage(self, number: int, kinds: Collection[str]) -> None:
        self.stage = number
        self.call.subject = attrs.evolve(self.call.subject, kinds=kinds)

    def make(self, check: Check) -> Reruns[None]:
        """Make a check, if it is still open."""
        if not check.request.site.lines:  # the site may stand for other code in each test
            check = check._replace(situation=(check.situation, self.call.subject.test))
        if schedule.is_open(self.call, check):
            trial = schedule.make(self.call, check._replace(experiment=partial(self._checked, check)))
            yield from self.follow(trial, is_minor=check.kind in _MINOR)

    def follow[T](self, trial: Trial[T], *, is_minor: bool = False) -> Reruns[T]:
        """Drive a generator of the engine: rerun the test for each plan that it yields."""
        try:
            plan = next(trial)
            while True:
                plan = trial.send((yield from self._run(plan, is_minor)))
        except StopIteration as end:
            value: T = end.value
            return value

    def _run(self, plan: Plan, is_minor: bool) -> Reruns[Run]:
        """Rerun the test, and return the run of this call under the plan."""
        usual = self.models[None]
        if usual.flaw:
            return Run(abandoned=usual.flaw)
        trace = yield Target(self.address, plan, self.models.get(plan.position, usual), is_minor, self.stage)
        if plan == USUAL and trace.passed is False:
            usual.flaw = Reason.FLAKY
        run = trace.run_of(self.address)
        # The plan at most undoes earlier writes, so this trace shows what an undisturbed caller sends from there.
        if plan == Plan(position=plan.position) and not run.abandoned:
            self.models.setdefault(plan.position, trace)
        self.controls += plan == USUAL
        self.has_failed = plan != USUAL and (self.has_failed or not trace.passed)
        return run

    def _checked(self, check: Check) -> Experiment:
        """Make an experiment, and allow for what only reruns of a whole test can get wrong."""
        verdict = yield from check.experiment()
        if verdict is None:
            return None
        if self.call.round and (verdict.confirmed or self.has_failed):
            # The test may have begun to fail by itself, or a clock may have moved on since B was recorded. So the
            # rounds after the first get a new control run, which abandons the check if it goes differently.
            yield from self.call.run(USUAL, self.controls)
        # If the bounds of the call are a guess, only a comparison of two complete runs confirms a bug.
        is_doubtful = self.is_guessed and (
            verdict.compared is None or any(map(self._is_cut_short, verdict.compared))
        )
        # What a trigger's function returns reaches only its trigger, and the run has recorded that.
        if not is_doubtful and (verdict.confirmed or self.call.usual.is_of_trigger):
            return verdict
        text = f"{verdict.text}. Chaos saw the outcome of the test, but not what the call returned"
        return attrs.evolve(verdict, text=text, confirmed=False)

    def _is_cut_short(self, run: Run) -> bool:
        """Whether writes may be missing only because they belong to a later call, which the failed test did not reach."""
        return not run.result.passed and bool(written(self.call.usual.requests) - written(run.of("A")))
