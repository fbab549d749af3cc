"""Finds partitions that have become so large that they must be split, as DynamoDB does at 10 GB."""

from typing import Final, NamedTuple

from trinamo.base import PartitionId
from trinamo.model.tables.specs import TableStatus
from trinamo.supervisor.loop.control_context import ControlContext, LedPartition
from trinamo.supervisor.loop.control_loop import ControlLoop
from trinamo.supervisor.loop.messages import PartitionIsLarge
from trinamo.supervisor.splits.split_points import find_split_key, size_of_items

DRIFT_MAX: Final = 0.1
"""A key that was found is used until the size has changed by this share. A search may read half of the partition."""


class _Search(NamedTuple):
    """The key at which a partition of this range and size is best split, None if there is none."""

    end: bytes
    size: int
    key: bytes | None

    def applies(self, end: bytes, size: int) -> bool:
        drift = 0 if self.key is None else DRIFT_MAX * self.size
        return end == self.end and abs(size - self.size) <= drift


class SplitBySize(ControlLoop):
    """Reports the partitions that this node leads, if their items are larger than `split_bytes` together."""

    interval_s = 5.0

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._searches: dict[PartitionId, _Search] = {}  # of the large partitions

    async def reconcile(self) -> None:
        context = self.context
        before, self._searches = self._searches, {}
        if all(
            size_of_items(each) <= context.split_bytes
            for each in context.host.replicas.values()
            if each.core.leads
        ):
            return  # this is several times faster than the visit of each table
        for table in list(context.view.tables.values()):
            if table.status is not TableStatus.ACTIVE or not table.is_visible:
                continue
            splitting = {split.source for split in table.all_splits}
            for led in list(context.led_with_indexes(table)):
                partition, size = led.route.partition, size_of_items(led.replica)
                if partition in splitting or size <= context.split_bytes:
                    continue
                search = before.get(partition)
                if search is None or not search.applies(led.route.end, size):
                    search = _Search(led.route.end, size, await self._find_key(led))
                self._searches[partition] = search
                if search.key is not None:
                    context.report(PartitionIsLarge(partition, search.key, search.end))

    async def _find_key(self, led: LedPartition) -> bytes | None:
        within = led.table.index_of(led.route.partition) is not None or not led.table.spec.local_indexes
        return await find_split_key(self.context.router, led.route, within_collections=within)
