"""Returns the items of a table to a copy by writing the difference. That costs a tenth of replacing the table.

A table is reverted only if nothing but its items could show what a test has done. The caller must hold back its requests.
"""

from collections.abc import Iterable
from typing import Final

from trinamo.cluster import TableRecord
from trinamo.gateway.database import Delete, Put, Table
from trinamo.gateway.database.items import Items, KeyRange, RangeRead
from trinamo.node.node import Node
from trinamo.partition.messages.transactions import ReadPrepared
from trinamo.supervisor.tables.table_snapshots import CopiedRow, SavedTable

WRITES_MAX: Final = 1_000  # it is faster to replace a table than to delete more items
SIZE_MAX: Final = 16 << 20  # of a copy, which is compared in memory
_SLICE_SIZE: Final = 1 << 20


def can_revert(record: TableRecord, copy: SavedTable | None) -> bool:
    """Whether a table keeps no record of its changes: in a stream, for PITR, in Kinesis or in other Regions."""
    keeps_changes = record.streams or record.keeps_history or record.target_spec.destinations
    is_global = record.member is not None or record.shared_replicas
    return not keeps_changes and not is_global and (copy is None or copy.end - copy.start <= SIZE_MAX)


async def revert(node: Node, record: TableRecord, copy: SavedTable | None) -> bool:
    """Give a table the items of a copy, or none. Returns False if it must be replaced instead.

    Raises operating errors and `ApiError`.
    """
    for route in record.partitions:
        if (await node.router.call(route, ReadPrepared(route.epoch))).transactions:
            return False  # it could be committed afterwards
    items, table = node.database.items, await node.database.tables.get(record.address)
    writes = await _difference(items, table, () if copy is None else copy.rows())
    if writes is None or None in await items.write_many(table, writes):
        return False
    for index in record.indexes:  # else a fault of the next test could keep the old entries visible
        await items.wait_for_index(table, index.name)
    return True


async def _difference(items: Items, table: Table, rows: Iterable[CopiedRow]) -> list[Put | Delete] | None:
    """Return the writes that give a table these rows, None if there are too many."""
    missing = {row.key: row for row in rows}
    writes: list[Put | Delete] = []
    keys: KeyRange | None = KeyRange(b"", None)
    while keys is not None and len(writes) <= WRITES_MAX:
        found = await items.read(table, RangeRead(keys, _SLICE_SIZE, consistent=True))
        for row in found.rows:
            if (wanted := missing.get(row.key)) is None:
                writes.append(Delete(row.key))
            elif wanted.item == row.item:
                del missing[row.key]
        keys = found.rest
    writes += (Put(row.key, row.item, row.size) for row in missing.values())
    return writes if len(writes) <= WRITES_MAX else None
