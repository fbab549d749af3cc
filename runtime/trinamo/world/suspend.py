"""A clock that counts the time in which the machine sleeps. The other machines end this node's leases meanwhile."""

import sys
import time
from collections.abc import Callable
from functools import partial

import trio


class _BootClock(trio.abc.Clock):
    def __init__(self, read: Callable[[], float]) -> None:
        self._read = read

    def start_clock(self) -> None:
        pass

    def current_time(self) -> float:
        return self._read()

    def deadline_to_sleep_time(self, deadline: float) -> float:
        return deadline - self._read()


def suspend_aware_clock() -> trio.abc.Clock | None:
    """Return the clock for `trio.run`. Outside Linux it is None, which stands for Trio's own."""
    clock = None
    if sys.platform == "linux":
        clock = _BootClock(partial(time.clock_gettime, time.CLOCK_BOOTTIME))
    return clock
