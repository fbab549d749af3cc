"""Tells the partitions which records a trigger has yet to process, so that they throttle writes rather than drop these.

A shard is held while its function makes progress. One that is blocked is not, so it cannot stop its table for good.
"""

from collections.abc import Awaitable, Callable, Mapping

from trinamo.server.triggers.functions import TIMEOUT_S
from trinamo.world import Clock

Hold = Callable[[str, str, str | None], Awaitable[None]]
"""Gets a reader's name, a shard's ID, and the sequence number from which to keep records. None ends the hold."""


class Backlogs:
    """The holds of one trigger."""

    def __init__(self, trigger: str, hold: Hold, clock: Clock) -> None:
        self._trigger = trigger
        self._hold = hold
        self._clock = clock
        self._positions: dict[str, tuple[str, float]] = {}  # by shard, with the time of the last progress

    async def renew(self, unprocessed: Mapping[str, str]) -> None:
        """Hold these shards from their sequence numbers on, and release the others."""
        now, earlier = self._clock.monotonic(), self._positions
        self._positions = {
            shard: earlier[shard] if shard in earlier and earlier[shard][0] == number else (number, now)
            for shard, number in unprocessed.items()
        }
        for shard, (number, since) in self._positions.items():
            if now - since < TIMEOUT_S:  # otherwise the function hangs, or is in a debugger
                await self._hold(self._trigger, shard, number)
        for shard in earlier:
            if shard not in unprocessed:
                await self._hold(self._trigger, shard, None)
