"""Writes the old items of changed keys back. That costs far less than replacing the table. All functions raise operating errors."""

from collections.abc import Collection, Mapping
from typing import Final

from trinamo.cluster import TableRecord
from trinamo.gateway.database import Delete, Put, StoredItem
from trinamo.node.node import Node

WRITES_MAX: Final = 1_000  # it is faster to replace a table than to delete more items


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
