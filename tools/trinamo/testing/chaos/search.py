"""Finds a behaviour, and one place of it, under which a test fails.

1. A behaviour is shown in all its places at once. Only if the test fails are they tried one by one.
2. A failure that is excused could hide a later one, so the places that were not reached get another run.
3. Nothing is blamed before the test has passed without it and failed with it again, in an order that neither a test which
   fails every second time follows, nor one that fails at random, but once in 128 times.
"""

from collections.abc import Callable, Collection, Iterable
from typing import Final, NamedTuple

from trinamo.gateway.chaos.behaviours import LAGS, Behaviour
from trinamo.testing.chaos.attempts import NotRepeatable, Outcome
from trinamo.testing.chaos.excuses import is_excused
from trinamo.testing.chaos.trial import Disturbance, Place, Trial
from trinamo.testing.stacks import Line

ROUNDS_MAX: Final = 3
PLACES_MAX: Final = 8  # that are tried one by one after a failure
_PROOF: Final = (True, False, False, True, True)
"""Whether each further run has the behaviour. The run that has failed and one without the behaviour come before."""


class Run(NamedTuple):
    trial: Trial
    outcome: Outcome


class Finding(NamedTuple):
    behaviour: Behaviour
    disturbance: Disturbance
    run: Run

    @property
    def lines(self) -> tuple[Line, ...]:
        """The line to blame, and its callers. For records that is the function's first write, if it has one."""
        sent = self.disturbance.sent
        is_delivery = self.behaviour is Behaviour.DUPLICATE_RECORDS
        return (sent.place if is_delivery and sent is not None else self.disturbance.place).lines


Repeat = Callable[[Behaviour | None, Collection[Place], bool], Run]
"""Runs the test again, with a behaviour in some places, and with real sleeps or not. Raises `NotRepeatable`."""


class Search:
    """The search of one test. `proven` has the findings of all tests: a known bug needs no long proof."""

    def __init__(self, usual: Trial, repeat: Repeat, proven: set[tuple[Behaviour, Line]]) -> None:
        self._usual = usual
        self._repeat = repeat
        self._proven = proven
        self._is_repeatable = False
        self.shown: dict[Behaviour, None] = {}
        """The behaviours that have had an effect."""

    def find(self, behaviours: Iterable[Behaviour]) -> Finding | None:
        """Return the first finding. Its run is the last one. Raises `NotRepeatable`."""
        return next(filter(None, map(self._find, behaviours)), None)

    def _find(self, behaviour: Behaviour) -> Finding | None:
        left = dict(self._usual.candidates.get(behaviour, {}))
        writers = {visit.function for visit in self._usual.visits.values() if visit.written}
        for _ in range(ROUNDS_MAX):
            # A function that only reads is excused, and would end the test before the others are reached.
            places = [place for place in left if behaviour in LAGS and left[place] in writers] or list(left)
            if not places:
                break
            run = self._repeat(behaviour, places, False)
            reached = {each.place for each in run.trial.disturbances}
            self.shown |= {behaviour: None} if reached else {}
            if run.outcome.failed and not reached:
                raise NotRepeatable
            if run.outcome.failed and (finding := self._isolate(behaviour, run)):
                return finding
            done = reached if run.outcome.failed else set(places)
            readers = {left.get(place) for place in done} - writers if behaviour in LAGS else set()
            left = {place: each for place, each in left.items() if place not in done and each not in readers}
        return None

    def _isolate(self, behaviour: Behaviour, run: Run) -> Finding | None:
        suspects = list(dict.fromkeys(each.place for each in self._unexcused(run)))
        if suspects and not self._is_repeatable:
            self._control()
        is_alone = len({each.place for each in run.trial.disturbances}) == 1
        for place in suspects[::-1][:PLACES_MAX]:  # the cause is mostly just before the failure
            single = run if is_alone else self._repeat(behaviour, [place], False)
            if unexcused := self._unexcused(single):
                return self._prove(Finding(behaviour, unexcused[0], single))
        return None

    def _unexcused(self, run: Run) -> list[Disturbance]:
        disturbances = run.trial.disturbances if run.outcome.failed else []
        return [
            each for each in disturbances if not is_excused(each, run.trial, self._usual, run.outcome.error)
        ]

    def _control(self) -> None:
        if not self._repeat(None, (), False).outcome.passed:
            raise NotRepeatable
        self._is_repeatable = True

    def _prove(self, finding: Finding) -> Finding:
        behaviour, place = finding.behaviour, finding.disturbance.place
        runs = _PROOF[-1:] if (behaviour, finding.lines[0]) in self._proven else _PROOF
        for number, is_disturbed in enumerate(runs, 1):
            if not is_disturbed:
                self._control()
                continue
            run = self._repeat(behaviour, [place], number == len(runs))  # the code may need its sleep
            if not (unexcused := self._unexcused(run)):
                raise NotRepeatable
            finding = Finding(behaviour, unexcused[0], run)
        self._proven.add((behaviour, finding.lines[0]))
        return finding
