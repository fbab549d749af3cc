"""A monotonic clock that leaves out stalls, such as a stopped or starved process (docs/design/time.md).

    active time = min(the machine's time - omitted, horizon)

Each process reports its progress at regular moments, and the horizon stays `LEAD_S` ahead of the slowest process. If the active
time reaches the horizon, it stands still until the horizon moves. The length of that stop is added to `omitted`.

1. All nodes of a cluster read the same active time, and it never goes back. Leases need no more than that.
2. Only one process writes the two numbers. It writes `omitted` first, which changes no reading, and readers read the horizon first.
   So no lock is needed. A stopped process could hold a lock for any time.
3. The machine's time of a deadline is only known once the horizon has passed it. Until then, its scope cannot expire.
"""

import heapq
import math
import weakref
from collections.abc import Callable
from itertools import count
from typing import Final, Protocol

import trio

from trinamo.world.clock import Clock

PROGRESS_S: Final = 0.08  # the moments at which nodes tick, so that an idle process wakes no more often
LEAD_S: Final = 0.2  # so much of a stall counts; with the time between two heartbeats, it is less than an election timeout
STOPPED_CHECK_S: Final = 0.02
_PASSES: Final = 3  # of the event loop, in which the timers of a moment run and their messages are sent
_PARKED_S: Final = (
    1e9  # is added to a deadline beyond the horizon; unlike infinity, it lets the owner extend the deadline
)
_ROUNDING_S: Final = 1e-6
_PARKED_MIN: Final = 256  # scopes that are kept before those that have ended are dropped
_OMITTED, _HORIZON = range(2)


class Numbers(Protocol):
    """A list, or an array in shared memory."""

    def __getitem__(self, index: int, /) -> float: ...

    def __setitem__(self, index: int, value: float, /) -> None: ...


class ActiveTime:
    """The time in which all processes of a cluster have run. `numbers` are the omitted seconds and the horizon."""

    def __init__(self, machine_time: Callable[[], float], numbers: Numbers | None = None) -> None:
        self.machine_time = machine_time
        self._numbers = [0.0, math.inf] if numbers is None else numbers

    def now(self) -> float:
        numbers = self._numbers
        horizon, omitted = numbers[_HORIZON], numbers[_OMITTED]
        now = self.machine_time() - omitted
        return now if now < horizon else horizon  # every request reads the clock, and `min` is slow

    def machine_time_of(self, moment: float) -> float | None:
        """Return the machine's time at which a moment is reached, or None if a stall could still delay it."""
        if moment > self._numbers[_HORIZON]:
            return None
        return moment + self._numbers[_OMITTED] + _ROUNDING_S

    def follow(self, progress: float) -> None:
        """Move the horizon, because all processes have done their work up to `progress`. Infinity removes the horizon."""
        numbers = self._numbers
        horizon = numbers[_HORIZON]
        numbers[_OMITTED] = max(numbers[_OMITTED], self.machine_time() - horizon)
        if progress + LEAD_S > horizon or horizon == math.inf:
            numbers[_HORIZON] = progress + LEAD_S


class ActiveClock:
    """A `Clock` whose monotonic time is an `ActiveTime`. The machine's time must be that of Trio's clock."""

    def __init__(self, wall: Callable[[], float], time: ActiveTime, report: Callable[[float], None]) -> None:
        """`report` gets the progress of this process, and infinity at its end."""
        self.wall = wall
        self.monotonic = time.now
        self.machine_time = time.machine_time
        self._time = time
        self._report = report
        self._parked: list[tuple[float, int, weakref.ref[trio.CancelScope]]] = []  # a heap
        self._parked_max = _PARKED_MIN
        self._order = count()

    @classmethod
    def of_one_process(cls, machine: Clock) -> ActiveClock:
        time = ActiveTime(machine.monotonic)
        return cls(machine.wall, time, time.follow)

    async def sleep_until(self, deadline: float) -> None:
        with self.cancel_scope(deadline):
            await trio.sleep_forever()

    def cancel_scope(self, deadline: float) -> trio.CancelScope:
        scope = trio.CancelScope()
        self._schedule(scope, deadline)
        return scope

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Report the progress of this process until cancelled."""
        try:
            self._advance(self.monotonic())
            task_status.started()
            while True:
                await self._wait_next_moment()
                now = self.monotonic()
                for _ in range(_PASSES):
                    await trio.lowlevel.checkpoint()
                self._advance(now)
        finally:
            self._advance(math.inf)

    async def _wait_next_moment(self) -> None:
        moment = (self.monotonic() // PROGRESS_S + 1) * PROGRESS_S
        machine_time = self._time.machine_time_of(moment)
        await trio.sleep_until(machine_time or trio.current_time() + STOPPED_CHECK_S)

    def _advance(self, progress: float) -> None:
        self._report(progress)
        while self._parked and self._time.machine_time_of(self._parked[0][0]) is not None:
            _, _, reference = heapq.heappop(self._parked)
            scope = reference()
            if scope is not None:
                self._schedule(scope, scope.deadline - _PARKED_S)

    def _schedule(self, scope: trio.CancelScope, deadline: float) -> None:
        machine_time = self._time.machine_time_of(deadline)
        if machine_time is not None:
            scope.deadline = machine_time
            return
        scope.deadline = deadline + _PARKED_S
        heapq.heappush(self._parked, (deadline, next(self._order), weakref.ref(scope)))
        if len(self._parked) > self._parked_max:
            self._parked = sorted(entry for entry in self._parked if entry[2]() is not None)
            self._parked_max = max(_PARKED_MIN, 2 * len(self._parked))
