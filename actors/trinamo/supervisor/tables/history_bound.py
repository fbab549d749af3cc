"""Keeps the histories of all replicas on a node within `--history-bytes` (docs/design/backups.md).

1. The oldest versions are removed first, whichever table has them. The node merges its histories by time, and asks the
   leaders of the partitions to remove all versions up to one time.
2. That time follows from the node's own replicas. A replica that lags still has versions that were removed, and counts their
   bytes too. So it finds the same time, and nodes that work at once do not remove more than one would.
3. Versions that cannot be removed, because they are held or their partition has no leader, count as removed. Otherwise they
   would displace the histories of all other tables.
4. A busy table has a pass every second, so the pass gives way to clients (`trinamo.world.turns`).
"""

from collections import Counter
from collections.abc import Collection, Iterator
from heapq import merge
from typing import Final, NamedTuple

from trinamo.base import OperatingError, PartitionId
from trinamo.base.log import Logger
from trinamo.cluster.records import PartitionRecord
from trinamo.cluster.tasks import for_each
from trinamo.partition.evaluation.history import TRIM_AT_ONCE
from trinamo.partition.messages.history import TrimHistory
from trinamo.partition.state.view import StateView
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.loop.leader_first import wait_for_leader
from trinamo.world.turns import Burst

SMALL_STEP: Final = 24  # versions; a replica removes them in a third of a millisecond
SPARE_SHARE: Final = 0.1  # of the bound is removed too, so that not every write is followed by a removal
SPARE_BYTES_MAX: Final = 64 << 10  # more would make the removals of a busy table rare and long
FORCED_FACTOR: Final = 2
"""From so many times the bound on, copies and exports in progress lose their versions too."""

_log = Logger("trinamo.cluster")


class _Version(NamedTuple):
    time_us: int
    size: int
    partition: PartitionId
    is_held: bool = False


class HistoryBound:
    """One pass over the histories that a node has of some partitions."""

    def __init__(self, context: ControlContext, routes: Collection[PartitionRecord]) -> None:
        self._context = context
        self._routes = {route.partition: route for route in routes}
        size = self._size()
        self.is_exceeded = size > context.history_bytes_max
        self._forced = size > FORCED_FACTOR * context.history_bytes_max
        self._up_to_us = 0

    async def enforce(self) -> None:
        """Remove versions in steps, until the histories are a little under the bound."""
        context = self._context
        burst = Burst(context.clock, SMALL_STEP, TRIM_AT_ONCE)
        if self._forced:
            burst.hurry()
        elif (oldest := next(self._oldest_first(), None)) is not None:
            await wait_for_leader(context, oldest.partition, self._excess)
            if self._excess() <= 0:
                return
        while True:
            before_us = self._up_to_us
            self._up_to_us, counts = self._next_step(burst.step_size)
            await for_each(counts.items(), self._remove)
            if self._up_to_us <= before_us:
                return
            await burst.give_way()

    def _size(self) -> int:
        return sum(state.history.totals.size for state in self._states().values())

    def _excess(self) -> int:
        return self._size() - self._context.history_bytes_max

    def _states(self) -> dict[PartitionId, StateView]:
        replicas = self._context.host.replicas
        return {partition: replicas[partition].state for partition in self._routes if partition in replicas}

    def _next_step(self, count: int) -> tuple[int, Counter[PartitionId]]:
        """Return the time up to which versions are removed next, and how many of them each partition has."""
        bound = self._context.history_bytes_max
        excess = self._size() - bound + min(int(SPARE_SHARE * bound), SPARE_BYTES_MAX)
        counts = Counter[PartitionId]()
        up_to_us, new = self._up_to_us, 0
        for time_us, size, partition, is_held in self._oldest_first():
            if time_us > up_to_us and (excess <= 0 or new >= count):
                break
            excess -= size
            if not is_held:
                up_to_us = max(up_to_us, time_us)
                new += time_us > self._up_to_us
                counts[partition] += 1
        return up_to_us, counts

    def _oldest_first(self) -> Iterator[_Version]:
        return iter(merge(*(self._oldest(*each) for each in self._states().items())))

    def _oldest(self, partition: PartitionId, state: StateView) -> Iterator[_Version]:
        """Yield the versions of a partition, the oldest first. All held versions count as one."""
        held_after_us = None if self._forced else state.settings.held_after_us
        rest = state.history.totals.size
        for _, time_us, size in state.history.oldest():
            if held_after_us is not None and time_us > held_after_us:
                yield _Version(time_us, rest, partition, is_held=True)
                return
            rest -= size
            yield _Version(time_us, size, partition)

    async def _remove(self, counted: tuple[PartitionId, int]) -> None:
        partition, count = counted
        route = self._routes[partition]
        try:
            for _ in range(0, count, TRIM_AT_ONCE):
                await self._context.router.call(route, TrimHistory(route.epoch, self._up_to_us, self._forced))
        except OperatingError as error:
            _log.info("history not trimmed", node=self._context.node, partition=partition, reason=str(error))
            del self._routes[partition]
