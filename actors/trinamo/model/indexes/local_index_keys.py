"""Byte keys of the entries of a local index; their order is that of the index.

    entry key = MD5(enc(partition value)) (16 bytes) | enc(partition value) | enc(index sort value) | enc(table sort value)

An entry's key begins as the key of its item does (`trinamo.model.tables.keys`), so both are in the same partition, and
a range of index sort values is a range of bytes. Entries with equal index sort values are in the order of the table.
The key of an item can be computed from the key of its entry.
"""

import attrs

from trinamo.model.tables.keys import (
    HASH_SIZE,
    KeyAttribute,
    KeySchema,
    decode_attributes,
    encode_value,
    partition_prefix,
    value_end,
)
from trinamo.model.values.items import Item


@attrs.frozen
class LocalIndexKeys:
    """The keys of one local index; its table has a sort key."""

    table: KeySchema
    sort: KeyAttribute

    @property
    def attributes(self) -> tuple[KeyAttribute, ...]:
        """The attributes in an entry's key, in their order there."""
        assert self.table.sort is not None, "tables with local indexes have a sort key"
        return self.table.partition, self.sort, self.table.sort

    def of_item(self, key: bytes, item: Item) -> bytes:
        """Return the key of an item's entry. The item must be in the index; `key` is its key in the table."""
        end = prefix_end_of(self.table, key)
        return key[:end] + self._encoded(item) + key[end:]

    def of_attributes(self, key: Item) -> bytes:
        """Return the key of the entry with these key attributes, whose types must be valid."""
        partition, _, sort = self.attributes
        prefix = partition_prefix(partition, key[partition.name])
        return prefix + self._encoded(key) + encode_value(sort.type, key[sort.name][sort.type])

    def decode(self, entry: bytes) -> Item:
        """Return the key attributes of index and table."""
        return decode_attributes(self.attributes, entry)

    def item_key(self, entry: bytes) -> bytes:
        """Return the key of the item that an entry belongs to."""
        end = prefix_end_of(self.table, entry)
        return entry[:end] + entry[value_end(self.sort.type, entry, end) :]

    def _encoded(self, item: Item) -> bytes:
        return encode_value(self.sort.type, item[self.sort.name][self.sort.type])


def prefix_end_of(table: KeySchema, key: bytes) -> int:
    """Return the end of the partition prefix in the key of an item or entry."""
    return value_end(table.partition.type, key, HASH_SIZE)
