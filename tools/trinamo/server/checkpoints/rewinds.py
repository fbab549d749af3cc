"""Reverts the tables that record their changes in a stream or for PITR. A *rewind* also removes those records.

It leaves the stream and the history as they were at the mark. If time has changed them since, the table is replaced.

1. Triggers read their unprocessed records again, which drops the test's records from their batches.
2. A later checkpoint has records that a rewind removes. So a return to that checkpoint replaces the table.
3. Only a cluster in the memory of one process rewinds, so the log command is no part of the stored format.
"""

from collections.abc import Collection, Iterator, Sequence
from typing import Final, Protocol
from weakref import WeakSet

from trinamo.cluster import TableRecord
from trinamo.cluster.view import Routes
from trinamo.model.streams.streams import RETENTION_S
from trinamo.node.node import Node
from trinamo.partition.messages.rewind import OldItem, Rewind
from trinamo.server.checkpoints.reverts import WRITES_MAX
from trinamo.server.checkpoints.saved import Saved
from trinamo.server.checkpoints.seeds import Rows
from trinamo.server.config import Config
from trinamo.server.control.live_cluster import LiveCluster, live_node
from trinamo.server.control.marks import Mark

_SIZE_AT_ONCE: Final = 1 << 20  # bytes of the items in one request, which become one log entry
_SKEW_S: Final = 1.0  # a stream's creation time is rounded, and may be from another node's clock


class _Triggers(Protocol):
    def reread(self, table_id: str) -> None: ...


class _Cluster(LiveCluster, Protocol):
    config: Config

    @property
    def triggers(self) -> _Triggers: ...


def records_changes(table: TableRecord) -> bool:
    """Whether a table has a stream or a history."""
    return bool(table.streams) or table.keeps_history


class Rewinds:
    """Rewinds the tables of a process."""

    def __init__(self, cluster: _Cluster) -> None:
        self._cluster = cluster
        self.marked = WeakSet[Saved]()
        """The saved states that have had a mark, in all runs and sandboxes. Several runs may use one account."""
        self.counts: dict[str, int] = {}
        """How often each table was reverted or rewound, by its ID. That ID stays, so the console needs this to notice."""

    def announce(self, table: TableRecord) -> None:
        """Tell triggers and the console that a table's writes are undone.

        All replicas must have applied that. Otherwise a trigger could read the removed records again, from a follower.
        """
        self._cluster.triggers.reread(table.table_id)
        present = live_node(self._cluster).view.routes
        if len(self.counts) > 2 * len(present):
            self.counts = {id_: count for id_, count in self.counts.items() if id_ in present}
        self.counts[table.table_id] = self.counts.get(table.table_id, 0) + 1

    async def rewind(
        self, table: TableRecord, keys: Collection[bytes], old: Rows, start: Mark, seen: Mark
    ) -> bool:
        """Undo the writes between two marks. Returns False if the table must be replaced instead. Raises operating errors."""
        cluster, node = self._cluster, live_node(self._cluster)
        # The log command is no part of the format of data directories, and another process may lack it.
        if cluster.config.data is not None or cluster.processes is not None:
            return False
        if len(keys) > WRITES_MAX or not _is_recent(node, table):
            return False
        self._drop_later_marks(table, start)
        routes = Routes(table)
        items: dict[int, list[OldItem]] = {route.partition: [] for route in table.partitions}
        for key in sorted(keys):
            put = old.get(key)
            items[routes.of(key).partition].append(
                (key, 0, None) if put is None else (key, put.size, put.item)
            )
        for route in table.partitions:
            entries = start.entries[route.partition], seen.entries[route.partition]
            for part in _parts(items[route.partition]):
                if not (await node.router.call(route, Rewind(route.epoch, *entries, part))).done:
                    return False
        return True

    def _drop_later_marks(self, table: TableRecord, start: Mark) -> None:
        """A later checkpoint has some of the records that a rewind removes, and a revert would not bring them back."""
        for saved in self.marked:
            entries = saved.mark.entries if saved.mark and table.table_id in saved.mark.versions else {}
            if any(entry > start.entries.get(partition, 0) for partition, entry in entries.items()):
                saved.mark = None


def _is_recent(node: Node, table: TableRecord) -> bool:
    """Whether the present wall clock treats the stream and the history as it would those of a new table.

    A test's freeze can make a shard due to close or its records to expire, and times of the history ambiguous.
    """
    timeline = node.world.timeline
    if table.history_since_us is not None and timeline.has_gone_back(table.history_since_us):
        return False
    ages_s = [timeline.now() / 1e6 - stream.created_at for stream in table.streams]
    return all(-_SKEW_S < age_s < min(node.config.shard_s, RETENTION_S) for age_s in ages_s)


def _parts(items: Sequence[OldItem]) -> Iterator[tuple[OldItem, ...]]:
    """Cut items into those of one request each. There is always one, since an unwritten partition may have aged too."""
    start = size = 0
    for end, (key, _, item) in enumerate(items):
        if size >= _SIZE_AT_ONCE:
            yield tuple(items[start:end])
            start, size = end, 0
        size += len(key) + len(item or b"")
    yield tuple(items[start:])
