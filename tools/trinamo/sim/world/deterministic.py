"""Running a seed: Trio with a virtual clock and a deterministic scheduler.

Trio has no public switch for its scheduler's order or seed, so this module touches its internals, as pytest-trio does
for Hypothesis. No other module does. With the switch on, Trio sorts each batch of runnable tasks by age and shuffles it
with its own random generator. Trio has one generator for the process, and other threads may run clusters of their own
meanwhile, so each thread that runs a seed gets its own.

One order remains undetermined: that in which tasks of one cancelled scope, or of scopes with equal deadlines, run their
abort functions. So no abort function may have an effect whose order can be observed.
"""

import heapq
import threading
from collections.abc import Awaitable, Callable
from math import inf
from random import Random
from typing import TypeVar

import trio
import trio._core._run as _run

from trinamo.sim.world.guards import forbid_real_world

T = TypeVar("T")

_seeded = threading.local()


class _ThreadRandom(Random):
    """Trio's random generator: that of the seed in a thread that runs one, and the former one elsewhere."""

    def __init__(self, elsewhere: Random) -> None:
        self._elsewhere = elsewhere
        super().__init__()

    def random(self) -> float:
        return self._here().random()

    def getrandbits(self, k: int, /) -> int:
        return self._here().getrandbits(k)

    def _here(self) -> Random:
        here: Random | None = getattr(_seeded, "rng", None)
        return here or self._elsewhere


class VirtualClock(trio.abc.Clock):
    """A clock that stands still while a task can run, and then jumps to the next deadline.

    `trio.testing.MockClock` does the same, but takes two rounds of the event loop for each jump. This clock also calls
    functions at given moments, without a task that would have to wake for each of them.
    """

    def __init__(self) -> None:
        self._now = 0.0
        self._calls: list[tuple[float, int, Callable[[], None]]] = []
        self._numbers = 0

    def start_clock(self) -> None:
        pass

    def current_time(self) -> float:
        return self._now

    def call_at(self, moment: float, call: Callable[[], None]) -> None:
        """Call a function when `moment` is reached and no task can run. Calls of one moment happen in order."""
        self._numbers += 1
        heapq.heappush(self._calls, (moment, self._numbers, call))

    def deadline_to_sleep_time(self, deadline: float) -> float:
        """Jump to `deadline`, or to the next call. Trio asks how long to sleep only when no task can run."""
        if self._calls and self._calls[0][0] <= deadline:
            self._now = max(self._now, self._calls[0][0])
            while self._calls and self._calls[0][0] <= self._now:
                heapq.heappop(self._calls)[2]()
            return 0.0
        if deadline == inf:
            return inf  # all tasks wait for something outside, such as Ctrl-C
        self._now = max(self._now, deadline)
        return 0.0


def remove_shields(scope: trio.CancelScope) -> None:
    """Let the cancellation of a scope reach all tasks within it, even those in shielded scopes."""
    statuses = [scope._cancel_status]
    while statuses:
        status = statuses.pop()
        assert status is not None, "the scope is entered"
        status._scope.shield = False
        statuses += status.children


async def _guarded(main: Callable[[], Awaitable[T]]) -> T:
    with forbid_real_world():
        return await main()


def run_deterministically(seed: str, main: Callable[[], Awaitable[T]]) -> T:
    """Run `main` in a Trio of its own, in virtual time, with a schedule that follows from `seed` alone.

    Code in `main` that uses the real clock, network or the like gets `NotSimulated`. From the first call on, Trio sorts
    its batches in every thread. That changes nothing there, since it shuffles them afterwards.
    """
    if not isinstance(_run._r, _ThreadRandom):
        _run._r = _ThreadRandom(_run._r)
        _run._ALLOW_DETERMINISTIC_SCHEDULING = True  # type: ignore[misc]  # Final, but made to be patched
    before = getattr(_seeded, "rng", None)
    _seeded.rng = Random(seed)  # a string is seeded by its SHA-512, whatever PYTHONHASHSEED says
    try:
        return trio.run(_guarded, main, clock=VirtualClock())
    finally:
        _seeded.rng = before
