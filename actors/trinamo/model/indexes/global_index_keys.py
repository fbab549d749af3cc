"""Byte keys of the entries of a global index; their order is that of the index.

    entry key = MD5(P) (16 bytes) | P | S | T

    P    the encoded partition key values of the index, in the order of its KeySchema
    S    its encoded sort key values
    T    the encoded key values of the table

The encoding is enc of `trinamo.model.tables.keys`. So an index key of several attributes sorts as a tuple, and a
condition on the first sort attributes is a range of bytes. Entries with equal index keys are in the order of the
table's keys. An attribute that is in both keys is encoded twice.
"""

from collections.abc import Sequence

import attrs

from trinamo.model.tables.keys import (
    HASH_SIZE,
    KeyAttribute,
    KeySchema,
    decode_attributes,
    encode_value,
    with_hash,
)
from trinamo.model.values.items import AttributeValue, Item


@attrs.frozen
class GlobalIndexKeys:
    """The keys of one global index of a table."""

    table: KeySchema
    partition: tuple[KeyAttribute, ...]
    sort: tuple[KeyAttribute, ...]

    @property
    def attributes(self) -> tuple[KeyAttribute, ...]:
        """The attributes in an entry's key, in their order there."""
        return (*self.partition, *self.sort, *self.table.attributes)

    def of_item(self, item: Item) -> bytes:
        """Return the key of an item's entry. The item must be in the index; only its key attributes are used."""
        return self._index_part(item) + _encoded(self.table.attributes, item)

    def of_stored(self, key: bytes, item: Item) -> bytes:
        """Return the same as `of_item`, with less work, for an item that has this key in the table."""
        return self._index_part(item) + key[HASH_SIZE:]

    def _index_part(self, item: Item) -> bytes:
        return item_prefix(self.partition, item) + _encoded(self.sort, item)

    def decode(self, entry: bytes) -> Item:
        """Return the key attributes of index and table."""
        return decode_attributes(self.attributes, entry)


def partition_prefix_of(attributes: Sequence[KeyAttribute], values: Sequence[AttributeValue]) -> bytes:
    """Return the beginning of all keys with these partition values, whose types must be valid."""
    pairs = zip(attributes, values, strict=True)
    return with_hash(b"".join([encode_value(each.type, value[each.type]) for each, value in pairs]))


def item_prefix(attributes: Sequence[KeyAttribute], item: Item) -> bytes:
    """Return the `partition_prefix_of` an item's values."""
    return with_hash(_encoded(attributes, item))


def _encoded(attributes: Sequence[KeyAttribute], item: Item) -> bytes:
    encoded = b""
    for attribute in attributes:
        encoded += encode_value(attribute.type, item[attribute.name][attribute.type])
    return encoded
