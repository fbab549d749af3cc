"""Tells the partitions which records a trigger has yet to process, so that they throttle writes rather than drop these.

A shard is held while its function makes progress. One that is blocked is not, so it cannot stop its table for good.
A shard that waits for its parent is held as long as that parent is.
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
        self._held: dict[str, str] = {}

    async def renew(self, unprocessed: Mapping[str, str], waiting: Mapping[str, tuple[str, str]]) -> None:
        """Hold the `unprocessed` shards from their sequence numbers on, and release the others.

        `waiting` has the parent and the first sequence number of each shard that is not read yet.
        """
        now, earlier = self._clock.monotonic(), self._positions
        self._positions = {
            shard: earlier[shard] if shard in earlier and earlier[shard][0] == number else (number, now)
            for shard, number in unprocessed.items()
        }
        # Without progress for so long, the function hangs, or is in a debugger.
        held = {
            shard: number for shard, (number, since) in self._positions.items() if now - since < TIMEOUT_S
        }
        while children := {
            shard: start for shard, (parent, start) in waiting.items() if parent in held and shard not in held
        }:
            held |= children
        released, self._held = [shard for shard in self._held if shard not in held], held
        for shard, number in held.items():
            await self._hold(self._trigger, shard, number)
        for shard in released:
            await self._hold(self._trigger, shard, None)
