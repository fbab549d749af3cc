"""Finds what has changed in a table since a mark.

The catalog and the partitions tell what has changed, not the requests. So it does not matter who has written: a client, chaos,
TTL, auto scaling or another process. In return, even an unused table costs one request to each of its partitions.
All functions raise operating errors.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from trinamo.base import WrongEpoch
from trinamo.cluster import TableRecord
from trinamo.node.node import Node
from trinamo.partition.messages.changed_keys import ReadChangedKeys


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
