"""Splits partitions: a new partition takes over the end of another one's key range, while requests continue
(docs/design/splits.md).

    catalog: the split begins -> copy the items -> end the range of the old partition -> copy the rest
      -> subtract the moved items from the counts -> configure the new partition
      -> catalog: the new partition is in force -> purge

The new partition is a Raft group of its own. It gets the items as a global index does: from the change feed of the old
one, which first gets a record of every item.

1. Each step can be repeated by another node. So a worker runs on the node that leads the old partition, and the next
   leader begins again. The copy continues where it was.
2. The range of the old partition ends only after all items were copied once. After that, the split can only go forward.
3. No consumer of the feed gets changes of the new partition before all earlier ones of the old partition
   (`feed_workers`).
"""

from collections.abc import Iterator
from typing import Final

import attrs
import trio

from trinamo.base import NotLeader
from trinamo.cluster.control_context import ControlContext, LedPartition
from trinamo.cluster.feed_workers import BYTES_AT_ONCE, is_source_cursor, read_entries, source_cursor
from trinamo.cluster.partition_settings import configure
from trinamo.cluster.partition_workers import PartitionWorker, WorkerKey
from trinamo.cluster.records import PartitionOrigin, PartitionRecord, SplitRecord, TableRecord
from trinamo.cluster.transitions import complete_split
from trinamo.cluster.worker_set import WorkerSet
from trinamo.model.tables.specs import TableStatus
from trinamo.model.values.items import decode_item
from trinamo.model.values.sizes import item_size
from trinamo.partition.global_indexes import EntryChange
from trinamo.partition.messages import (
    AdvanceCursors,
    ApplyIndexChanges,
    Backfill,
    CountItems,
    ReadCursors,
    ReadShards,
)
from trinamo.partition.reads import ROWS_PER_SLICE
from trinamo.partition.split_messages import EndRange, InheritCursors, Purge, SubtractMoved

RETRY_S: Final = 0.002  # a transaction has its locks for some milliseconds
RECORDS_AT_ONCE: Final = 2_000
"""Of the feed, for one request to the new partition. The request and the move of the cursor take two commits. The copy catches
up only if it takes more records than all clients write in that time, and a single slice is too small for that."""
_PURGE: Final = "purge"  # the name of workers that purge


class SplitWorkers(WorkerSet[WorkerKey]):
    """Runs a worker for each split of a partition that this node leads, and purges partitions after their split."""

    def wanted(self, table: TableRecord) -> Iterator[WorkerKey]:
        if table.is_visible and table.status is not TableStatus.DELETING:
            for split in table.all_splits:
                if self.context.leads(split.source):
                    yield WorkerKey(split.source, split.consumer)
        for led in self.context.led_with_indexes(table):
            state = led.replica.state
            if led.route.end == state.end and state.has_moved_items():
                yield WorkerKey(led.route.partition, _PURGE)

    def make_worker(self, key: WorkerKey) -> PartitionWorker:
        return _PurgeWorker(self.context, key) if key.name == _PURGE else SplitWorker(self.context, key)


class SplitWorker(PartitionWorker):
    """Performs one split, in a single step. After an error, the next step continues it."""

    def __init__(self, context: ControlContext, key: WorkerKey) -> None:
        super().__init__(context, key)
        self._copied = 0  # the last entry of the old partition that the new one has applied
        self._rest: bytes | None = b""  # the key from which on items have no record in the feed yet

    async def step(self, led: LedPartition) -> float | None:
        split = next((each for each in led.table.all_splits if each.consumer == self.key.name), None)
        if split is None:
            return None
        router, failpoints = self.context.router, self.context.failpoints
        source, target = led.route, split.partition
        await configure(router, led.table, source)  # the feed has records for this split from now on
        cursors = await router.call(target, ReadCursors(target.epoch))
        self._copied = cursors.positions.get(source_cursor(source.partition), 0)
        if led.replica.state.end == target.start:
            self._rest = None  # the range has ended, so another worker had copied all items before
        while self._rest is not None:  # after an error, the copy continues here
            start = max(self._rest, target.start)
            self._rest = (await router.call(source, Backfill(source.epoch, start, split.consumer))).rest
            await self._copy(led, split)
        failpoints.crash_point("split: copied")
        while not (await router.call(source, EndRange(source.epoch, target.start))).done:
            # A transaction may have its locks for seconds. Otherwise much would be left to copy after that.
            await self._copy(led, split)
            await self.context.clock.sleep_until(self.context.clock.monotonic() + RETRY_S)
        failpoints.crash_point("split: range ended")
        await self._copy(led, split)
        await self._inherit_cursors(led, target)
        moved = (await router.call(target, CountItems(target.epoch, target.end))).counts
        await router.call(source, SubtractMoved(source.epoch, target.start, moved))
        origin = await self._origin(led, target)
        finished = complete_split(led.table, split, origin)
        await configure(router, finished, attrs.evolve(target, origin=origin))
        failpoints.crash_point("split: not in the catalog")
        await self.context.catalog.replace(led.table, finished)
        return 0

    async def _copy(self, led: LedPartition, split: SplitRecord) -> None:
        """Apply all changes that are committed now to the new partition, and trim the feed."""
        router, source, target = self.context.router, led.route, split.partition
        committed = (await router.call(source, ReadCursors(source.epoch))).committed
        position = max(self._copied, led.replica.state.feed.position(split.consumer))
        while position < committed:
            up_to, changes = await self._read(led, target, position, committed)
            request = ApplyIndexChanges(
                target.epoch, target.end, source_cursor(source.partition), self._copied, up_to, changes
            )
            applied, first = await router.call(target, request), position + 1
            self._copied, position = applied.position, max(position, applied.position)
            led.replica.feed_progress.index_applied(split.consumer, position)
            # Streams keep their records for a day. The backfill records of all items would take their space.
            cursors = {split.consumer: position}
            await router.call(
                source, AdvanceCursors(source.epoch, cursors, position + 1, backfilled_from=first)
            )

    async def _read(
        self, led: LedPartition, target: PartitionRecord, position: int, committed: int
    ) -> tuple[int, tuple[EntryChange, ...]]:
        """Read slices of the feed after `position`. Returns the last entry read, and the last change of each item that moves."""
        changes: dict[bytes, EntryChange] = {}
        records = size = 0
        while True:
            if not self.context.leads(led.route.partition):
                raise NotLeader  # this replica may lack entries that are committed
            read = read_entries(led, position, ROWS_PER_SLICE)
            for _, _, change in read.changes:
                if change.key >= target.start and (not target.end or change.key < target.end):
                    changes[change.key] = (
                        change.key,
                        0 if change.new is None else _size(change.new),
                        change.new,
                    )
                    size += len(change.key) + len(change.new or b"")
            position, records = read.up_to, records + len(read.changes)
            full = records >= RECORDS_AT_ONCE or size >= BYTES_AT_ONCE
            if (
                full
                or position >= committed
                or not read.changes
                or self.context.failpoints.buggify("split: short read")
            ):
                return position, tuple(changes.values())
            await trio.lowlevel.checkpoint()

    async def _inherit_cursors(self, led: LedPartition, target: PartitionRecord) -> None:
        """Let a new partition of an index continue where the old one was when its range ended.

        Since then that one has refused all changes: no node knows the new end of its range yet.
        """
        router, source = self.context.router, led.route
        cursors = await router.call(source, ReadCursors(source.epoch))
        inherited = {name: each for name, each in cursors.positions.items() if is_source_cursor(name)}
        await router.call(target, InheritCursors(target.epoch, inherited))

    async def _origin(self, led: LedPartition, target: PartitionRecord) -> PartitionOrigin:
        """Return what the new partition must know about the old one."""
        router, source = self.context.router, led.route
        cursors = await router.call(source, ReadCursors(source.epoch))
        label = next((each.label for each in led.table.streams if each.disabled_at is None), None)
        shard: str | None = None
        if label is not None:
            found = await router.call(source, ReadShards(source.epoch, None, label))
            shard = found.shards[-1].parent if found.shards else None
        offset = source.log_offset + cursors.committed
        copied = (await router.call(target, ReadCursors(target.epoch))).committed
        return PartitionOrigin(source.partition, cursors.recorded, offset, label, shard, copied)


class _PurgeWorker(PartitionWorker):
    """Deletes the items that another partition has taken over."""

    async def step(self, led: LedPartition) -> float | None:
        progress = await self.context.router.call(led.route, Purge(led.route.epoch))
        return None if progress.done else 0


def _size(item: bytes) -> int:
    return item_size(decode_item(item))
