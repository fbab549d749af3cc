"""Removes old versions from the histories of the partitions that this node leads (docs/design/backups.md).

The partition decides by its own settings which versions are old. If all histories of the node together are too large,
`HistoryBound` removes more, and the earliest time to which their tables can be restored moves forward.
"""

from trinamo.base import PartitionId
from trinamo.base.log import Logger
from trinamo.cluster.records import TableRecord
from trinamo.partition import ReplicaView
from trinamo.partition.messages.history import TrimHistory
from trinamo.supervisor.feed.partition_settings import configure, is_outdated
from trinamo.supervisor.loop.control_context import ControlContext, LedPartition
from trinamo.supervisor.loop.retention_loop import RetentionLoop
from trinamo.supervisor.tables.history_bound import HistoryBound

_log = Logger("trinamo.cluster")


class HistoryRetention(RetentionLoop):
    """Bounds the age and the size of histories."""

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._with_history: dict[str, TableRecord] = {}  # by id
        self._may_exceed_bound = False

    def has_data(self, replica: ReplicaView) -> bool:
        return bool(replica.state.history.totals.size)

    def has_work(self, table: TableRecord) -> bool:
        if table.keeps_history or table.table_id in self._with_history:
            return True
        return any(map(_has_history, self.context.led(table)))

    def has_work_in(self, table: TableRecord, partition: PartitionId) -> bool:
        led = self.context.find_led_in(table, partition, indexes=False)
        return led is not None and _has_history(led)

    async def bound_size(self) -> None:
        context = self.context
        if not (self._may_exceed_bound or any(map(self.has_data, context.host.in_use))):
            return
        bound = HistoryBound(
            context, [route for each in self._with_history.values() for route in each.partitions]
        )
        self._may_exceed_bound = bound.is_exceeded
        if bound.is_exceeded:
            if not self._warned:
                self._warned = True
                _log.warning(
                    "point-in-time recovery keeps less than its period",
                    node=context.node,
                    bytes_max=context.history_bytes_max,
                )
            await bound.enforce()

    async def reconcile_table(self, table_id: str, table: TableRecord | None) -> bool:
        self.end_rest(table_id)
        if table is not None and table.keeps_history:
            self._may_exceed_bound = True
            self._with_history[table_id] = table
        else:
            self._with_history.pop(table_id, None)
        every = () if table is None else list(self.context.led(table))
        left = [led for led in every if not await self._reconcile_history(led)]
        return not left

    async def reconcile_partition(self, table: TableRecord, partition: PartitionId) -> bool:
        led = self.context.find_led_in(table, partition, indexes=False)
        return led is None or await self._reconcile_history(led)

    async def _reconcile_history(self, led: LedPartition) -> bool:
        """Trim the history of one partition. Returns False if there may be more to do later."""
        state = led.replica.state
        if state.history.totals.size:
            if is_outdated(state.settings, led.table, led.route):
                await configure(self.context.router, led.table, led.route)
            await self._trim(led)
        return not _has_history(led) or self.try_to_rest(led, self._due_at(led))

    def _due_at(self, led: LedPartition) -> float:
        """Return the wall-clock time before which no version is too old, not even one that is written now."""
        state, timeline = led.replica.state, self.context.router.timeline
        now_us, oldest = timeline.now(), next(state.history.oldest(), None)
        if oldest is None:
            return now_us + state.settings.history_s * 1e6
        return now_us + oldest[1] - state.settings.history_kept_after(now_us + timeline.lead_at(oldest[1]))

    async def _trim(self, led: LedPartition) -> None:
        state = led.replica.state
        now_us = int(self.context.clock.wall() * 1e6)
        before = None
        while (oldest := next(state.history.oldest(), None)) not in (None, before):
            assert oldest is not None
            lead_us = self.context.router.timeline.lead_at(oldest[1])
            if oldest[1] > state.settings.history_kept_after(now_us + lead_us):
                return
            before = oldest
            await self.context.router.call(led.route, TrimHistory(led.route.epoch))


def _has_history(led: LedPartition) -> bool:
    state = led.replica.state
    return bool(state.history.totals.size or state.settings.history)
