"""Chooses the faults of one run while it goes on: those of a plan, or random ones. Pure."""

import random
from collections.abc import Sequence
from typing import Final

from trinamo.testing.simulation.plans import FaultKind, InjectedFault, RunPlan
from trinamo.testing.simulation.sweep import RETRIES_MAX

FAULTS_MAX: Final = 6  # of a random run; more would mostly keep callers from making progress


class PlannedChoices:
    def __init__(self, plan: RunPlan) -> None:
        self.seed = plan.seed
        self._faults = {(each.caller, each.number): each for each in plan.faults}
        self._starts = dict(plan.starts)

    def start_ms(self, caller: str) -> int:
        return self._starts.get(caller, 0)

    def fault(self, caller: str, number: int, fitting: Sequence[FaultKind]) -> InjectedFault | None:
        fault = self._faults.get((caller, number))
        return fault if fault is not None and fault.kind in fitting else None


class RandomChoices:
    """Each seed has its own subset of the kinds (swarm testing). `requests` is the length of the undisturbed run."""

    def __init__(self, seed: int, kinds: Sequence[FaultKind], requests: int, delay_max_s: float) -> None:
        self.seed = seed
        self._rng = rng = random.Random(f"{seed}/faults")
        self._kinds = [each for each in kinds if rng.random() < 0.5] or list(kinds)
        self._rate = min(0.6, rng.choice((2, 3, 5)) / max(requests, 1))
        self._spread_ms = rng.choice((0, 20, 2_000, 20_000))
        self._delay_max_ms = max(1.0, delay_max_s * 1000)
        self._left = FAULTS_MAX

    def start_ms(self, caller: str) -> int:
        return self._rng.randint(0, self._spread_ms)

    def fault(self, caller: str, number: int, fitting: Sequence[FaultKind]) -> InjectedFault | None:
        kinds = [each for each in fitting if each in self._kinds]
        if not kinds or not self._left or self._rng.random() >= self._rate:
            return None
        self._left -= 1
        kind = self._rng.choice(kinds)
        return InjectedFault(caller, number, kind, self._size(kind))

    def _size(self, kind: FaultKind) -> int:
        match kind:
            case FaultKind.HOLD | FaultKind.DELAYED_RETRY:
                return self._rng.choice((1, 1, 2, 2, 3, 4, 0))
            case FaultKind.DELAY:
                return round(float(self._delay_max_ms ** self._rng.random()))
            case FaultKind.THROTTLE:
                return self._rng.choice((1, 2, RETRIES_MAX))
            case FaultKind.STALE_READS | FaultKind.KILL:
                return self._rng.choice((0, 1))
            case _:
                return 0


Choices = PlannedChoices | RandomChoices
