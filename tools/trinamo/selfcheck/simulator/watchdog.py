"""The watchdog: ends a run that hangs, so that its seed fails instead of blocking all others.

It notices tasks that wait for something that never happens, and tasks that stay busy while virtual time stands still. It
cannot end a loop that never waits, or a wait that refuses cancellation. The watchdog has no task and no deadline, so it changes
no schedule.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import trio
from trio.lowlevel import Task

from trinamo.sim.world.deterministic import VirtualClock
from trinamo.world.scheduling import remove_shields

PASSES_MAX: Final = 100_000
"""Passes of the event loop within one `MOMENT_S`. Seeds need about a hundred."""
MOMENT_S: Final = 0.001  # a task that sleeps for a rounding error does not count as progress
REPEAT_S: Final = 1.0  # a cancelled task may begin another shielded wait
FRAMES_SHOWN: Final = 3

_TRIO: Final = Path(trio.__file__).parent


class Watchdog(trio.abc.Instrument):
    """Cancels a block if that hangs, including the waits that are shielded from cancellation."""

    def __init__(self, seconds: float, passes_max: int = PASSES_MAX) -> None:
        """The block may take so many virtual `seconds`."""
        self.failure: str | None = None
        """Says how the block hung, and where its tasks waited."""
        clock = trio.lowlevel.current_clock()
        assert isinstance(clock, VirtualClock)
        self._clock = clock
        self._seconds = seconds
        self._passes_max = passes_max
        self._task = trio.lowlevel.current_task()
        self._scope = trio.CancelScope()
        self._ended = self._stopped = False
        self._moment = clock.current_time()
        self._passes = 0

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Watch the `with` block. It ends without an exception if it hangs."""
        self._clock.call_at(self._clock.current_time() + self._seconds, self._on_overdue)
        trio.lowlevel.add_instrument(self)
        try:
            with self._scope:
                yield
        finally:
            self._ended = True
            trio.lowlevel.remove_instrument(self)

    def before_io_wait(self, timeout: float) -> None:
        now = self._clock.current_time()
        self._passes += 1
        if now >= self._moment + MOMENT_S:
            self._moment, self._passes = now, 0
        elif self._passes > self._passes_max:
            self._cancel(f"virtual time stands still at {now:.3f}")

    def stop(self) -> None:
        """End the block now, although it does not hang."""
        if not self._stopped:
            self._stopped = True
            self._clock.call_at(self._clock.current_time(), self._on_overdue)

    def _on_overdue(self) -> None:
        if not self._ended:
            self._cancel(f"the run has not ended after {self._seconds:g} virtual seconds")
            self._clock.call_at(self._clock.current_time() + REPEAT_S, self._on_overdue)

    def _cancel(self, reason: str) -> None:
        if self.failure is None and not self._stopped:
            places = sorted({_place(task) for task in _descendants(self._task)})
            self.failure = "\n    ".join([f"{reason}; tasks wait in", *places])
        self._scope.cancel()
        remove_shields(self._scope)


def _descendants(task: Task) -> Iterator[Task]:
    yield task
    for nursery in task.child_nurseries:
        for child in nursery.child_tasks:
            yield from _descendants(child)


def _place(task: Task) -> str:
    """Return the innermost functions in which a task waits, without those of Trio."""
    codes = [frame.f_code for frame, _ in task.iter_await_frames()]
    names = [code.co_qualname for code in codes if not Path(code.co_filename).is_relative_to(_TRIO)]
    return " > ".join(names[-FRAMES_SHOWN:])
