"""The rule of imports and seeds for rows with the same key: a table keeps only one, so they must be equal."""

import json
from collections.abc import Iterable

import orjson

from trinamo.formats.errors import InvalidFile
from trinamo.model.requests.errors import ApiError
from trinamo.model.values.items import Item
from trinamo.model.values.validation import read_attributes


def are_equal(first: Item, second: Item) -> bool:
    """Return whether two items are the same, however they spell numbers and order sets."""
    if first == second:
        return True
    try:
        one, other = (read_attributes(orjson.loads(orjson.dumps(each))) for each in (first, second))
    except ApiError, orjson.JSONEncodeError:
        return False
    return one.error is None and other.error is None and one.tree == other.tree


def key_text(item: Item, key: Iterable[str]) -> str:
    """Return the key of an item for a message, such as `id = "a", n = 1`."""
    parts = (
        f"{name} = {held if code == 'N' else json.dumps(held, ensure_ascii=False)}"
        for name in key
        for code, held in item[name].items()
    )
    return ", ".join(parts)[:200]


def different_rows(item: Item, key: Iterable[str], where: object, earlier: object) -> InvalidFile:
    """Return the error for an item that would replace a different one at the place `earlier`."""
    return InvalidFile(
        f"{where}: this item has the same key as a different one at {earlier} ({key_text(item, key)}):"
        " remove one of them, or give the table a key that tells them apart"
    )
