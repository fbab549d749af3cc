"""Finds what has changed in a table since a mark, and writes the old items back. That costs far less than replacing the table.

The catalog and the partitions tell what has changed, not the requests. So it does not matter who has written: a client, chaos,
TTL, auto scaling or another process. All functions raise operating errors.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import Final, NamedTuple

from trinamo.base import WrongEpoch
from trinamo.cluster import TableRecord
from trinamo.gateway.database import Delete, Put, StoredItem
from trinamo.node.node import Node
from trinamo.partition.messages.changed_keys import ReadChangedKeys

WRITES_MAX: Final = 1_000  # it is faster to replace a table than to delete more items


class Mark(NamedTuple):
    """A moment in the life of some tables."""

    versions: Mapping[str, int]
    """The version of each table's record, by the table's id."""
    entries: Mapping[int, int]
    """The last applied log entry of each partition."""


class Changes(NamedTuple):
    """The written keys of each table that has any, up to a new mark."""

    keys: Sequence[tuple[TableRecord, set[bytes]]]
    mark: Mark


async def mark_of(node: Node, tables: Sequence[TableRecord]) -> Mark | None:
    """Return a mark for the present, or None if the tables are still changing."""
    # A partition that has no entry in the mark reports no keys, and only its present position.
    changes = await changes_since(node, tables, Mark(_versions(tables), {}))
    return None if changes is None else changes.mark


async def changes_since(node: Node, tables: Sequence[TableRecord], mark: Mark | None) -> Changes | None:
    """Return the keys that were written since a mark.

    Return None if more than items has changed, or if the keys are unknown, as after an election.
    """
    # A table is still changing during an export or import (`jobs`), and while its deletion removes its partitions.
    is_busy = any(each.jobs or not each.keeps_replicas for each in tables)
    if mark is None or mark.versions != _versions(tables) or is_busy:
        return None
    written, entries = [], dict[int, int]()
    for table in tables:
        keys: set[bytes] = set()
        for route in table.partitions:
            request = ReadChangedKeys(route.epoch, mark.entries.get(route.partition))
            try:
                found = await node.router.call(route, request)
            except WrongEpoch:  # the table was split or removed meanwhile
                return None
            if not found.is_complete:
                return None
            keys.update(found.keys)
            entries[route.partition] = found.applied
        if keys:
            written.append((table, keys))
    return Changes(written, Mark(mark.versions, entries))


def _versions(tables: Sequence[TableRecord]) -> dict[str, int]:
    return {each.table_id: each.version for each in tables}


def can_revert(record: TableRecord) -> bool:
    """Whether a table keeps its changes to itself, and sends none to Kinesis or to other Regions."""
    # With `--shared`, all Regions have one table, and its replicas are only listed in `shared_replicas`.
    is_global = record.member is not None or record.shared_replicas
    # A record that is not visible, such as a backup, takes no writes.
    return record.is_visible and not record.target_spec.destinations and not is_global


async def revert(node: Node, record: TableRecord, keys: Collection[bytes], old: Mapping[bytes, Put]) -> bool:
    """Give some keys their old items, or none. Returns False if the table must be replaced instead. Also raises `ApiError`."""
    table = await node.database.tables.get(record.address)
    writes = await undoing_writes(node, record, keys, old)
    # `write_many` returns None for each write that it has not performed.
    return len(writes) <= WRITES_MAX and None not in await node.database.items.write_many(table, writes)


async def undoing_writes(
    node: Node, record: TableRecord, keys: Collection[bytes], old: Mapping[bytes, Put]
) -> list[Put | Delete]:
    """Return the writes that would give some keys their old items. Also raises `ApiError`."""
    items, table, ordered = node.database.items, await node.database.tables.get(record.address), sorted(keys)
    writes: list[Put | Delete] = []
    for key, present in zip(ordered, await items.get_many(table, ordered, consistent=True), strict=True):
        if key not in old:
            if present is not None:
                writes.append(Delete(key))
        elif not isinstance(present, StoredItem) or present.item != old[key].item:
            writes.append(old[key])
    return writes
