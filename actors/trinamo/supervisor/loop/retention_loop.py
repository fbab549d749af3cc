"""Control loops that remove old data. A hibernating table rests until its data is too old, or until it is written.

Rests end by the wall clock, so a test that moves the clock ends them too.
"""

import math
from abc import abstractmethod

from trinamo.partition import ReplicaView
from trinamo.supervisor.loop.control_context import ControlContext, LedPartition
from trinamo.supervisor.loop.control_loop import TableLoop


class RetentionLoop(TableLoop):
    """Limits the age of data for each table, and its size for the whole node."""

    interval_s = 1.0

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._warned = False
        self._bound_due = True
        self._rests_until: dict[str, float] = {}  # wall-clock times in microseconds, by the id of the table
        self._earliest = math.inf  # no rest ends before this time

    async def attempt(self) -> None:
        context, now = self.context, self.context.router.timeline.now()
        for replica in context.host.in_use:
            if self.has_data(replica) and (led := context.find_led(replica.partition)) is not None:
                self._due[led.table.table_id] = None
        if now >= self._earliest:
            self._due.update(
                (table_id, None) for table_id, until in self._rests_until.items() if until <= now
            )
            self._earliest = min(
                (each for each in self._rests_until.values() if each > now), default=math.inf
            )
        self._bound_due = True
        await super().attempt()

    async def reconcile(self) -> None:
        await super().reconcile()
        if (
            self._bound_due
        ):  # it visits all replicas, so an election or a change of one table does not cause it
            self._bound_due = False
            await self.bound_size()

    def try_to_rest(self, led: LedPartition, until_us: float) -> bool:
        """Let a partition rest until a wall-clock time. Returns False if it is awake, and so may have entries to apply."""
        if not led.replica.core.hibernating:
            return False
        table_id = led.table.table_id
        self._rests_until[table_id] = min(until_us, self._rests_until.get(table_id, math.inf))
        self._earliest = min(self._earliest, until_us)
        return True

    def end_rest(self, table_id: str) -> None:
        """Call this before all partitions of a table are reconciled."""
        self._rests_until.pop(table_id, None)

    @abstractmethod
    def has_data(self, replica: ReplicaView) -> bool:
        """Return whether a replica has data that this loop must remove in time."""

    @abstractmethod
    async def bound_size(self) -> None:
        """Remove the oldest data if the node has too much."""
