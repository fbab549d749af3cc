"""Finds a behaviour, and one place of it, under which a test fails.

1. A behaviour is shown in all its places at once. Only if the test fails are they tried one by one.
2. If a test meets many behaviours, those that concern different requests share that first run, to bound the time.
3. A failure that is excused could hide a later one, so the places that were not reached get another run.
4. Places that other tests have been blamed for come last, so that one bug on a busy path does not hide the rest.
5. Nothing is blamed before the test has passed without it and failed with it again. A test that fails every second time
   does not follow the order of these runs, and one that fails at random does so at most once in 128 times.
"""

from collections.abc import Callable, Collection, Sequence
from typing import Final, NamedTuple

from trinamo.chaos.behaviours import BATCHES, LAGS, Behaviour
from trinamo.testing.chaos.attempts import NotRepeatable, Outcome
from trinamo.testing.chaos.excuses import is_excused
from trinamo.testing.chaos.trial import Disturbance, Trial, TrialPlan
from trinamo.testing.stacks import Line

ROUNDS_MAX: Final = 3
PLACES_MAX: Final = 16  # that are tried one by one after a failure
SEPARATE_MAX: Final = 3  # behaviours of a test that each get a run of their own

_SHARING: Final = (
    {
        Behaviour.SHORT_PAGES,
        *BATCHES,
        Behaviour.DUPLICATE_RECORDS,
        Behaviour.LOST_ANSWER,
        Behaviour.TRANSACTION_CONFLICT,
    },
    {Behaviour.STALE_READS, Behaviour.INDEX_LAG},
)
_PROOF: Final = (True, False, False, True, True)
"""Whether each further run has the behaviour. The run that has failed and one without the behaviour come before."""


class Run(NamedTuple):
    trial: Trial
    outcome: Outcome


class Finding(NamedTuple):
    disturbance: Disturbance
    run: Run

    @property
    def behaviour(self) -> Behaviour:
        return self.disturbance.plan.behaviour

    @property
    def lines(self) -> tuple[Line, ...]:
        """The line to blame, and its callers. For records that is the function's first write, if it has one."""
        sent = self.disturbance.sent
        is_delivery = self.behaviour is Behaviour.DUPLICATE_RECORDS
        return (sent.place if is_delivery and sent is not None else self.disturbance.plan.place).lines


Repeat = Callable[[Collection[TrialPlan], bool], Run]
"""Runs the test again, by some plans, and as the last run or not: only that has real sleeps and a traceback. Raises `NotRepeatable`."""


class Search:
    """The search of one test. `proven` has the findings of all tests: a known bug needs no long proof."""

    def __init__(self, usual: Trial, repeat: Repeat, proven: set[tuple[Behaviour, Line]]) -> None:
        self._usual = usual
        self._repeat = repeat
        self._proven = proven
        self._is_repeatable = False
        self.shown: set[Behaviour] = set()
        """The behaviours that have had an effect."""

    def find(self, behaviours: Sequence[Behaviour]) -> Finding | None:
        """Return the first finding. Its run is the last one. Raises `NotRepeatable`."""
        plans = [plan for plan in self._usual.candidates if plan.behaviour in behaviours]
        known = [plan for plan in plans if (plan.behaviour, plan.place.lines[0]) in self._proven]
        return self._find_among([plan for plan in plans if plan not in known]) or self._find_among(known)

    def _find_among(self, plans: list[TrialPlan]) -> Finding | None:
        met = [each for each in Behaviour if any(plan.behaviour is each for plan in plans)]
        sharing = _SHARING if len(met) > SEPARATE_MAX else ()
        groups = dict.fromkeys(
            frozenset(next((group for group in sharing if each in group), {each})).intersection(met)
            for each in met
        )
        return next(filter(None, (self._find(group, plans) for group in groups)), None)

    def _find(self, behaviours: frozenset[Behaviour], candidates: list[TrialPlan]) -> Finding | None:
        functions, lags = self._usual.candidates, behaviours <= LAGS
        writers = {visit.function for visit in self._usual.visits.values() if visit.written}
        left = [plan for plan in candidates if plan.behaviour in behaviours]
        for _ in range(ROUNDS_MAX):
            # A function that only reads is excused, and would end the test before the others are reached.
            plans = [plan for plan in left if lags and functions[plan] in writers] or left
            if not plans:
                break
            run = self._repeat(plans, False)
            reached = {each.plan for each in run.trial.disturbances}
            self.shown |= {plan.behaviour for plan in reached}
            if run.outcome.failed and not reached:
                raise NotRepeatable
            if run.outcome.failed and (finding := self._isolate(run)):
                return finding
            done = reached if run.outcome.failed else set(plans)
            readers = {functions[plan] for plan in done} - writers if lags else set()
            left = [plan for plan in left if plan not in done and functions[plan] not in readers]
        return None

    def _isolate(self, run: Run) -> Finding | None:
        latest_first = dict.fromkeys(each.plan for each in reversed(self._unexcused(run)))
        suspects = sorted(latest_first, key=lambda plan: list(Behaviour).index(plan.behaviour))
        if suspects and not self._is_repeatable:
            self._control()
        is_alone = len({each.plan for each in run.trial.disturbances}) == 1
        for plan in suspects[:PLACES_MAX]:
            single = run if is_alone else self._repeat([plan], False)
            if unexcused := self._unexcused(single):
                return self._prove(Finding(unexcused[0], single))
        return None

    def _unexcused(self, run: Run) -> list[Disturbance]:
        disturbances, error = run.trial.disturbances if run.outcome.failed else [], run.outcome.error
        return [each for each in disturbances if not is_excused(each, run.trial, self._usual, error)]

    def _control(self) -> None:
        if not self._repeat((), False).outcome.passed:
            raise NotRepeatable
        self._is_repeatable = True

    def _prove(self, finding: Finding) -> Finding:
        bug = finding.behaviour, finding.lines[0]
        runs = _PROOF[-1:] if bug in self._proven else _PROOF
        for number, is_disturbed in enumerate(runs, 1):
            if not is_disturbed:
                self._control()
                continue
            run = self._repeat([finding.disturbance.plan], number == len(runs))  # the code may need its sleep
            if not (unexcused := self._unexcused(run)):
                raise NotRepeatable
            finding = Finding(unexcused[0], run)
        self._proven.add(bug)
        return finding
