"""Copies changes of tables to their global indexes (docs/design/change-feed.md).

This node runs a worker for each partition that it leads and each index of its table. The worker reads the feed from the
position of the index, and derives changes of index entries. It sends them to the partitions of the index. Each of these
gets the same range of the log, with only the changes of its own entries.

1. The partitions of an index store the position up to which they have applied the log. A new worker reads it from them.
2. Two nodes that both believe they lead derive the same changes from the same log. An index partition applies each range once.
3. A range contains whole log entries, so an index never has only a part of a write that was committed as one.
4. The index's cursor in the partition of the table only allows trimming. So it is updated late, and in large steps,
   except among backfill records: an entry has a hundred of them.
5. A worker that has just caught up collects the next changes for `COLLECTING_S`, unless a read waits for them or they are
   many. Each range costs a log entry of the index, so a range for each write would triple the cost of writes.
"""

from collections.abc import Iterable
from typing import Final

import trio

from trinamo.base import PartitionId, StorageError, WrongEpoch
from trinamo.cluster.records import IndexRecord, PartitionRecord, TableRecord
from trinamo.cluster.tasks import for_each
from trinamo.model.tables.specs import IndexSpec, TableStatus, VectorIndexSpec
from trinamo.partition.messages.requests import ApplyIndexChanges, ReadCursors
from trinamo.partition.reads.feed_progress import FeedProgress
from trinamo.partition.state.feed import Change
from trinamo.partition.state.global_indexes import EntryChange, GlobalIndex
from trinamo.partition.state.settings import FeedConsumer
from trinamo.supervisor.feed.feed_workers import (
    FeedRange,
    FeedWorker,
    FeedWorkers,
    read_entries,
    source_cursor,
)
from trinamo.supervisor.feed.trailing_cursor import TrailingCursor
from trinamo.supervisor.loop.control_context import ControlContext, LedPartition
from trinamo.supervisor.loop.partition_workers import WorkerKey
from trinamo.world import move_on_at

CHANGES_AT_ONCE: Final = 400
"""For one request to the index. It takes about eight passes of the event loop, and in each a node accepts up to 32 writes."""
COLLECTING_S: Final = 0.01  # the indexes of DynamoDB lag by a fraction of a second
BUSY_S: Final = 0.05
"""The pause after a partition of the index has refused changes, because a split copies it too slowly."""


class Indexer(FeedWorkers):
    """Runs the workers that copy changes to global indexes. Each index is one consumer, named by the id of the index."""

    @staticmethod
    def consumers(table: TableRecord) -> Iterable[FeedConsumer]:
        if table.status is not TableStatus.DELETING:
            for index in table.indexes:
                if index.status is not TableStatus.DELETING:
                    yield FeedConsumer(index.index_id, required=True)

    def make_worker(self, key: WorkerKey) -> "IndexWorker":
        return IndexWorker(self.context, key)


class IndexWorker(FeedWorker):
    """Copies the changes of one partition to one global index."""

    def __init__(self, context: ControlContext, key: WorkerKey) -> None:
        super().__init__(context, key)
        self._source = source_cursor(key.partition)
        self._positions: dict[PartitionId, int] = {}  # the last entry applied, by partition of the index
        self._cursor = TrailingCursor(context, key.name)
        self._collecting_until = 0.0

    async def deliver_changes(self, led: LedPartition, progress: FeedProgress) -> float | None:
        try:
            return await self._deliver(led, progress)
        except WrongEpoch:  # a partition of the index was split
            self._positions = {}
            return 0

    async def _deliver(self, led: LedPartition, progress: FeedProgress) -> float | None:
        index = next((each for each in led.table.indexes if each.index_id == self.key.name), None)
        specs = () if index is None else led.table.target_spec.partitioned_indexes
        spec = next((each for each in specs if index is not None and each.name == index.name), None)
        if index is None or spec is None:
            return None
        if self._positions.keys() != {each.partition for each in index.partitions}:
            self._positions = await self._read_positions(index, self.key.partition)
        progress.index_applied(index.index_id, min(self._positions.values()))
        position = progress.position(index.index_id)
        cursor_due_s = self._cursor.due_s(position, led.replica.state.feed.last_backfill)
        if cursor_due_s == 0:
            await self._cursor.advance(led, position)
            return 0
        if position >= progress.last:
            return cursor_due_s
        clock, until = self.context.clock, self._collecting_until
        self._collecting_until = 0.0
        if clock.monotonic() < until and not progress.is_urgent:
            await move_on_at(clock, until, progress.wait_until_urgent)
            return 0
        changes = self._read(led, position)
        lag_s = self.context.index_lag_s(led.table.address, index.name)
        if lag_s and changes.changes:
            applied_at, now = progress.applied_at, clock.monotonic()
            due = [entry for entry, _, _ in changes.changes if applied_at(entry) + lag_s <= now]
            if not due:
                return applied_at(changes.changes[0][0]) + lag_s - now
            changes = changes.truncated(due[-1])
        if changes.up_to >= progress.last:
            self._collecting_until = clock.monotonic() + COLLECTING_S
        before = dict(self._positions)
        await self._send(led, index, spec, changes)
        return 0 if self._positions != before else BUSY_S

    async def has_read(self, led: LedPartition, source: PartitionRecord, up_to: int) -> bool:
        """Ask the index too, because its cursor in the partition is updated late."""
        index = next((each for each in led.table.indexes if each.index_id == self.key.name), None)
        if index is not None and min((await self._read_positions(index, source.partition)).values()) >= up_to:
            return True
        return await super().has_read(led, source, up_to)

    async def _read_positions(self, index: IndexRecord, source: PartitionId) -> dict[PartitionId, int]:
        """Return the last entry of a partition of the table that each partition of the index has applied."""
        positions: dict[PartitionId, int] = {}
        for route in index.partitions:
            cursors = await self.context.router.call(route, ReadCursors(route.epoch, route.end))
            positions[route.partition] = cursors.positions.get(source_cursor(source), 0)
        return positions

    def _read(self, led: LedPartition, position: int) -> FeedRange:
        """Read the next changes for those partitions of the index that have applied the least."""
        count = 1 if self.context.failpoints.buggify("index: one change at a time") else CHANGES_AT_ONCE
        changes = read_entries(led, position, count)
        if changes.first_kept > position + 1:
            raise StorageError(
                f"the feed before {changes.first_kept} is gone, the index has applied it up to {position}"
            )
        ahead = [each for each in self._positions.values() if each > position]
        return changes.truncated(min([changes.up_to, *ahead]))

    async def _send(
        self, led: LedPartition, index: IndexRecord, spec: IndexSpec | VectorIndexSpec, changes: FeedRange
    ) -> None:
        """Send a range to all partitions of the index that have not applied it."""
        starts = tuple(route.start for route in index.partitions)
        backfilling = index.status is not TableStatus.ACTIVE
        deriving = GlobalIndex.make(led.table.spec.keys, spec, starts, filling=backfilling)
        derived: list[dict[bytes, EntryChange]] = [{} for _ in starts]
        found: list[Change] = [change for _, _, change in changes.changes]
        for _ in deriving.derive(found, derived):
            await trio.lowlevel.checkpoint()

        async def send(part: tuple[PartitionRecord, dict[bytes, EntryChange]]) -> None:
            route, entries = part
            after = self._positions[route.partition]
            if after < changes.up_to:
                request = ApplyIndexChanges(
                    route.epoch, route.end, self._source, after, changes.up_to, tuple(entries.values())
                )
                applied = await self.context.router.call(route, request)
                self._positions[route.partition] = applied.position
                self.context.failpoints.crash_point("index: one partition has applied the changes")

        await for_each(zip(index.partitions, derived, strict=True), send)

    def release(self) -> None:
        self._positions, self._cursor = {}, TrailingCursor(self.context, self.key.name)
