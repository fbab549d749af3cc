"""What a table's description says about an update: whether DynamoDB accepts it, and its write units. Pure."""

import math
from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final

from trinamo.client.codec.plain import from_item
from trinamo.model.requests.limits import (
    ITEM_SIZE_MAX,
    PARTITION_KEY_SIZE_MAX,
    SORT_KEY_SIZE_MAX,
    WRITE_UNIT_SIZE,
)
from trinamo.model.values.items import Item, type_of
from trinamo.model.values.sizes import item_size, value_size

_KEY_PARTS: Final = (("HASH", "partition", PARTITION_KEY_SIZE_MAX), ("RANGE", "sort", SORT_KEY_SIZE_MAX))


class DescribedTable:
    """A table, from its TableDescription."""

    def __init__(self, description: Mapping[str, Any]) -> None:
        self.key = _key_of(description)
        self._types = {
            each["AttributeName"]: each["AttributeType"] for each in description["AttributeDefinitions"]
        }
        self._indexes = [
            *description.get("GlobalSecondaryIndexes", ()),
            *description.get("LocalSecondaryIndexes", ()),
        ]
        self._index_keys = {name: each["IndexName"] for each in self._indexes for name in _key_of(each)}

    def key_of(self, item: Item) -> Item:
        return {name: item[name] for name in self.key}

    def describe(self, item: Item) -> str:
        """Return the primary key of an item, for messages."""
        return repr(from_item(self.key_of(item)))

    def check(self, old: Item, new: Item) -> None:
        """Raise `ValueError` if DynamoDB would reject the new item, so that a dry run shows it."""
        for name, index in self._index_keys.items():
            wanted = self._types[name]
            if name in new and new[name] != old.get(name) and not new[name].get(wanted):
                found = "an empty one" if wanted in new[name] else type_of(new[name])
                raise ValueError(f"the index {index} needs a value of type {wanted} in {name}, not {found}")
        for described in self._indexes:
            for key_type, part, size_max in _KEY_PARTS:
                names = [name for name in _key_of(described, key_type) if name in new]
                size = sum(value_size(new[name]) for name in names if "N" not in new[name])
                if size > size_max and any(new[name] != old.get(name) for name in names):
                    raise ValueError(
                        f"the {part} key of the index {described['IndexName']} would have {size:,} bytes,"
                        f" and the limit is {size_max:,}"
                    )
        if item_size(new) > ITEM_SIZE_MAX:
            raise ValueError("the item would be larger than 400 KB")

    def indexes_with_partial_key(self, item: Item, written: Collection[str]) -> Iterator[str]:
        """Yield the indexes that leave out an item, although it has got one of their key attributes."""
        for index in self._indexes:
            key = _key_of(index)
            if any(name in written and name in item for name in key) and not all(
                name in item for name in key
            ):
                yield index["IndexName"]

    def write_units(self, old: Item, new: Item) -> int:
        """Return the units of an update, in the table and its indexes."""
        units = max(_units(old), _units(new))
        for index in self._indexes:
            before, after = self._entry(index, old), self._entry(index, new)
            if any(before.get(name) != after.get(name) for name in _key_of(index)):
                units += _units(before) + _units(after)
            elif before != after:
                units += max(_units(before), _units(after))
        return units

    def _entry(self, index: Mapping[str, Any], item: Item) -> Item:
        """Return what an index has of an item, which may be nothing."""
        key, projection = _key_of(index), index.get("Projection", {})
        if not all(name in item for name in key):
            return {}
        if projection.get("ProjectionType", "ALL") == "ALL":
            return item
        names = (*self.key, *key, *projection.get("NonKeyAttributes", ()))
        return {name: item[name] for name in names if name in item}


def _key_of(described: Mapping[str, Any], key_type: str | None = None) -> list[str]:
    return [each["AttributeName"] for each in described["KeySchema"] if key_type in (None, each["KeyType"])]


def _units(item: Item) -> int:
    return math.ceil(item_size(item) / WRITE_UNIT_SIZE)
