"""How long an index worker that has caught up collects further changes (docs/design/change-feed.md, rule 5)."""

import math
from typing import Final

COLLECTING_S: Final = 0.01  # the indexes of DynamoDB lag by a fraction of a second
COLLECTING_MAX_S: Final = 0.2
STEADY_AFTER_S: Final = 1.0
"""Writes are steady when they have continued for so long. The few writes of a test reach the index as early as possible."""
PAUSE_MAX_S: Final = 2 * COLLECTING_MAX_S
"""After a longer time between two deliveries, writes are no longer steady."""


class WriteRate:
    """The rate of a partition's changes, estimated from the deliveries to one index."""

    def __init__(self) -> None:
        self._began_at = self._delivered_at = -math.inf
        self._change_s = 0.0  # the time between two changes

    def record(self, changes: int, now: float) -> None:
        """Record a delivery of some changes."""
        elapsed_s, self._delivered_at = now - self._delivered_at, now
        if elapsed_s > PAUSE_MAX_S:
            self._began_at = now
        self._change_s = elapsed_s / max(1, changes)

    def collecting_s(self, changes: int) -> float:
        """Return the time in which so many changes will arrive, within the bounds. It is the minimum unless writes are steady."""
        if self._delivered_at < self._began_at + STEADY_AFTER_S:
            return COLLECTING_S
        return min(max(changes * self._change_s, COLLECTING_S), COLLECTING_MAX_S)
