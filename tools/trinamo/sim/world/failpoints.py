"""Failpoints in a simulation: rare branches are taken often, and nodes crash at the worst moments.

1. A quarter of the `buggify` branches are enabled in a seed, each with a rate of its own. Which ones follows from the
   seed and the branch's name alone. A fault may also force some nodes to take a branch.
2. A crash point is armed by name. The next node that reaches it crashes there, before it does what follows.
3. In a third of the seeds reads have small pages. Each kind of read has a size of its own.
4. Once the cluster is repaired, no rare branch is taken and pages have their usual size: it is judged by how it usually behaves.
"""

import random
from collections.abc import Callable, Collection
from typing import Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.world import Crashed

ENABLED_RATE: Final = 0.25
RATES: Final = (0.003, 0.02, 0.2)
SMALL_PAGES_RATE: Final = 1 / 3
PAGE_SIZES: Final = (1, 2, 2, 3, 7, None)


@attrs.define(eq=False)
class FailpointPlan:
    """The behaviour of a seed's failpoints, on all nodes."""

    seed: str
    disabled: bool = True
    rates: dict[str, float] = attrs.Factory(dict)
    """How often each rare branch is taken; 0 for those that are not enabled."""
    page_sizes: dict[str, int | None] = attrs.Factory(dict)
    """The rows in a page of each kind of read; None for the usual number."""
    forced: dict[str, Collection[NodeId]] = attrs.Factory(dict)
    """The nodes that now take a rare branch every time."""
    buggified: dict[str, int] = attrs.Factory(dict)
    """How many times each rare branch was taken."""
    reached: dict[str, int] = attrs.Factory(dict)
    """How many times each crash point was reached."""
    armed: str | None = None
    """The crash point at which the next node crashes."""
    machine: bool = False
    """True if the node's whole machine crashes, not only its process."""
    crashed: trio.Event = attrs.Factory(trio.Event)
    """Set when a node has crashed at the armed point."""

    def arm(self, point: str, *, machine: bool) -> None:
        """Make the next node that reaches a crash point crash there."""
        self.armed, self.machine, self.crashed = point, machine, trio.Event()

    def rate(self, branch: str) -> float:
        """Return how often a rare branch is taken in this seed."""
        rate = self.rates.get(branch)
        if rate is None:
            rng = random.Random(f"{self.seed}/failpoints/{branch}")
            rate = self.rates[branch] = rng.choice(RATES) if rng.random() < ENABLED_RATE else 0.0
        return rate

    def page_size(self, site: str) -> int | None:
        """Return the rows in a page of one kind of read in this seed, None for the usual number."""
        if site not in self.page_sizes:
            are_small = random.Random(f"{self.seed}/pages").random() < SMALL_PAGES_RATE
            size = random.Random(f"{self.seed}/pages/{site}").choice(PAGE_SIZES)
            self.page_sizes[site] = size if are_small else None
        return self.page_sizes[site]


class SimulatedFailpoints:
    """The failpoints of one node, from its start to its crash."""

    def __init__(
        self, plan: FailpointPlan, node: NodeId, rng: random.Random, crash: Callable[[], None]
    ) -> None:
        self._plan = plan
        self._node = node
        self._rng = rng
        self._crash = crash

    def __repr__(self) -> str:
        return f"<SimulatedFailpoints {self._plan!r}>"

    def buggify(self, branch: str) -> bool:
        plan = self._plan
        if self._node in plan.forced.get(branch, ()):
            return True
        rate = plan.rate(branch)
        if not rate or plan.disabled or self._rng.random() >= rate:
            return False
        plan.buggified[branch] = plan.buggified.get(branch, 0) + 1
        return True

    def page_size(self, site: str, usual: int) -> int:
        return usual if self._plan.disabled else min(usual, self._plan.page_size(site) or usual)

    def crash_point(self, point: str) -> None:
        plan = self._plan
        plan.reached[point] = plan.reached.get(point, 0) + 1
        if point == plan.armed:
            plan.armed = None
            plan.crashed.set()
            self._crash()
            raise Crashed(point)
