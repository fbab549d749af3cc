"""The size by which the read of a single item is charged."""

from trinamo.gateway.database import StoredItem, Table
from trinamo.gateway.operations.common.pauses import before_decoding
from trinamo.model.values.items import decode_item


async def with_charged_size(table: Table, stored: StoredItem | None) -> StoredItem | None:
    """Return an item with a size in which each number of an indexed vector has four bytes, as for a write."""
    if stored is None or table.indexes is None or not table.indexes.vector:
        return stored
    await before_decoding(stored.item)
    return StoredItem(stored.item, table.indexes.written_size(decode_item(stored.item), stored.size))
