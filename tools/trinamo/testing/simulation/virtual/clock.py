"""The virtual time of a world. It passes only while all threads wait.

Each reading of the clock by the user's code adds a microsecond, so no two readings are equal. Readings by Python and the SDKs
add nothing, because their number depends on caches.
"""

from typing import Final

TICK_S: Final = 1e-6  # the resolution of `datetime`, and more than the rounding error of any time
UPTIME_S: Final = 100_000.0  # code may rely on `time.monotonic()` being far from zero


class WorldTime:
    """`now` belongs to the driver. Readings run ahead of it by a few ticks, so that no two of them are equal."""

    def __init__(self, wall: float) -> None:
        self.wall = wall
        self.now = 0.0
        self._latest = 0.0

    def peek(self) -> float:
        """Return the time without a tick. It is never earlier than the last reading."""
        return max(self.now, self._latest)

    def read(self) -> float:
        self._latest = self.peek() + TICK_S
        return self._latest

    def after(self, seconds: float) -> float:
        """Return the deadline of a wait, which takes at least one tick."""
        return self.peek() + max(seconds, TICK_S)
