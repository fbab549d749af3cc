"""Chooses the faults of one run while it goes on: those of a plan, or random ones. Pure.

Both classes answer the same two questions: `start_ms` says how late a caller starts, and `fault` says which of the
`fitting` kinds its request gets, if any. `has_late_ttl` is the one fault that belongs to the whole run.
"""

import random
from collections.abc import Collection, Sequence
from typing import Final

from trinamo.testing.simulation.injection.faults import FAULTS
from trinamo.testing.simulation.plans import LATE_TTL, FaultKind, InjectedFault, RunPlan

FAULTS_MAX: Final = 6  # of a random run; more would mostly keep callers from making progress


class PlannedChoices:
    """Gives a run the faults and late starts of a plan. A fault that does not fit its request is left out.

    `has_all_services` says whether the requests to other AWS services have numbers and get faults too.
    """

    def __init__(self, plan: RunPlan, *, has_all_services: bool = True) -> None:
        self.has_all_services = has_all_services
        self.has_late_ttl = LATE_TTL in plan.faults
        self.plan = plan
        self.seed = plan.seed
        self._faults = {(each.caller, each.number): each for each in plan.faults}
        self._starts = dict(plan.starts)

    def start_ms(self, caller: str) -> int:
        return self._starts.get(caller, 0)

    def fault(self, caller: str, number: int, fitting: Sequence[FaultKind]) -> InjectedFault | None:
        fault = self._faults.get((caller, number))
        return fault if fault is not None and fault.kind in fitting else None


class RandomChoices:
    """Draws the faults and late starts of a run from a seed. Each seed uses its own subset of the kinds (swarm testing).

    `requests` counts the callers' requests in the undisturbed run. A run of that length gets about two to five faults.
    """

    def __init__(self, seed: int, kinds: Sequence[FaultKind], requests: int, delay_max_s: float) -> None:
        self.seed = seed
        self._rng = rng = random.Random(f"{seed}/faults")
        self._kinds = [each for each in kinds if rng.random() < 0.5] or list(kinds)
        self._rate = min(0.6, rng.choice((2, 3, 5)) / max(requests, 1))
        self._spread_ms = rng.choice((0, 20, 2_000, 20_000))
        self._delay_max_ms = max(1.0, delay_max_s * 1000)
        self._left = FAULTS_MAX
        self.has_all_services = True
        self.has_late_ttl = FaultKind.LATE_TTL in self._kinds

    def start_ms(self, caller: str) -> int:
        return self._rng.randint(0, self._spread_ms)

    def fault(self, caller: str, number: int, fitting: Sequence[FaultKind]) -> InjectedFault | None:
        kinds = [each for each in fitting if each in self._kinds]
        if not kinds or not self._left or self._rng.random() >= self._rate:
            return None
        self._left -= 1
        kind = self._rng.choice(kinds)
        is_after = kind is FaultKind.PAUSE and self._rng.random() < 0.5
        return InjectedFault(caller, number, kind, self._size(kind), is_after)

    def _size(self, kind: FaultKind) -> int:
        if kind is FaultKind.DELAY:  # log-uniform, so each order of magnitude is equally likely
            return round(float(self._delay_max_ms ** self._rng.random()))
        return self._rng.choice(FAULTS[kind].sizes)


def random_kinds(kinds: Sequence[FaultKind], swept: Collection[FaultKind]) -> list[FaultKind]:
    """Leave out the kinds that would have no effect, because the sweep has found no transaction or no TTL for them."""
    conditional = FaultKind.TRANSACTION_CONFLICT, FaultKind.LATE_TTL
    return [each for each in kinds if each in swept or each not in conditional]


Choices = PlannedChoices | RandomChoices
