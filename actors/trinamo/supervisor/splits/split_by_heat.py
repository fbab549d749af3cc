"""Finds partitions that have been hot for some time. They are split, as DynamoDB does.

The load of a partition is the number of its writes in a second, and a third of its reads (`trinamo.partition.reads.load`).
"""

from typing import Final

from trinamo.base import PartitionId
from trinamo.model.tables.specs import TableStatus
from trinamo.partition.reads.load import Access
from trinamo.supervisor.loop.control_context import ControlContext, LedPartition
from trinamo.supervisor.loop.control_loop import ControlLoop
from trinamo.supervisor.loop.messages import PartitionIsHot
from trinamo.supervisor.splits.split_points import find_hot_key

HOT_PERIODS: Final = 5
"""A partition is split when it was hot for so many periods without a break. Both parts must then be hot for as long again."""
ACCESSES_PER_S: Final = 50
"""The accesses that a partition at the limit has in its sample each second. They show if a key divides the load of a period."""


class SplitByHeat(ControlLoop):
    """Reports the partitions that this node leads, if their load has been greater than `split_heat` for some time."""

    interval_s = 2.0

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._since = 0.0  # the begin of the present period
        self._hot: dict[PartitionId, list[list[Access]]] = {}
        """The accesses in the last periods, for each partition that was hot in all of them."""

    async def reconcile(self) -> None:
        context = self.context
        if not context.split_heat:
            return
        now = context.clock.monotonic()
        limit, self._since = context.split_heat * (now - self._since), now
        before, self._hot = self._hot, {}
        for table in list(context.view.tables.values()):
            if table.status is not TableStatus.ACTIVE or not table.is_visible:
                continue
            splitting = {split.source for split in table.all_splits}
            for led in list(context.led_with_indexes(table)):
                accesses, partition = self._take(led), led.route.partition
                if partition not in splitting and sum(each.writes for each in accesses) > limit:
                    self._hot[partition] = [*before.get(partition, []), accesses][-HOT_PERIODS:]
                    self._report(led)

    def _take(self, led: LedPartition) -> list[Access]:
        """Return the accesses in the last period. Before the first one, begin to sample them."""
        return led.replica.take_load(max(1, self.context.split_heat // ACCESSES_PER_S))

    def _report(self, led: LedPartition) -> None:
        """Report a partition if it has been hot long enough, and if a split helps."""
        context, table, partition = self.context, led.table, led.route.partition
        periods, index = self._hot[partition], table.index_of(partition)
        if len(periods) < HOT_PERIODS and not context.failpoints.buggify("split: hot at once"):
            return
        key = find_hot_key(periods, within_collections=index is not None or not table.spec.local_indexes)
        if key is not None:
            del self._hot[partition]
            context.report(PartitionIsHot(partition, key, led.route.end))
