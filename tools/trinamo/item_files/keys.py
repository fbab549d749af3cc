"""Whether a table accepts an item of a file, and which key the item has."""

import hashlib
from contextlib import suppress
from typing import Any, Final

from trinamo.formats.errors import InvalidFile
from trinamo.item_files.changes import Change, ReadOptions, canonical_item, listed
from trinamo.item_files.values import TYPES, Item
from trinamo.model.requests.limits import PARTITION_KEY_SIZE_MAX, SORT_KEY_SIZE_MAX
from trinamo.model.values.numbers import NumberError, canonical
from trinamo.model.values.sizes import value_size

_KEY_SIZES_MAX: Final = (PARTITION_KEY_SIZE_MAX, SORT_KEY_SIZE_MAX)


def item_in(change: Change) -> Item:
    """Return the item that a change puts, or the key that it deletes."""
    [request] = change.write.values()
    item: Item = request["Item"] if "Item" in request else request["Key"]
    return item


def valid_item(item: Item, where: str, options: ReadOptions) -> Item:
    """Return the canonical form of an item. Raises `InvalidFile` if the table would reject one of its values."""
    try:
        item = canonical_item(item)
    except ValueError as error:
        raise InvalidFile(f"{where}: {error}") from None
    for name, code in options.key_types.items():
        if name in item and not (held := item[name].get(code)):
            if held is None:
                raise InvalidFile(f"{where}: {_wrong_type(name, item[name], options)}")
            remedy = "" if name in options.key else ": omit the attribute to keep the item out of the index"
            raise InvalidFile(f"{where}: the key {name} is empty{remedy}")
    for name, size_max in zip(options.key, _KEY_SIZES_MAX, strict=False):
        if name in item and value_size(item[name]) > size_max:
            raise InvalidFile(f"{where}: the key {name} is longer than {size_max:,} bytes")
    return item


def key_of(item: Item, where: str, options: ReadOptions) -> bytes:
    """Return a digest of an item's key. Raises `InvalidFile`."""
    parts = []
    for name in options.key:
        if name not in item:
            raise InvalidFile(f"{where}: the item lacks the key {name}; it has {listed(item) or 'nothing'}")
        code = options.key_types[name]
        held = item[name].get(code)
        if held is None:
            raise InvalidFile(f"{where}: {_wrong_type(name, item[name], options)}")
        if code == "N" and isinstance(held, str):
            with suppress(NumberError):  # the service reports it
                held = canonical(held)
        parts.append(held if isinstance(held, str) else None)
    return hashlib.blake2b(repr(parts).encode(), digest_size=12).digest()


def _wrong_type(name: str, value: dict[str, Any], options: ReadOptions) -> str:
    [(found, held)] = value.items()
    typed = found == "M" and isinstance(held, dict) and len(held) == 1 and held.keys() <= TYPES
    remedy = (
        "a file cannot mix plain JSON and DynamoDB JSON"
        if options.is_seed
        else "omit --plain to read DynamoDB JSON"
    )
    advice = f"; {remedy}" if typed else ""
    whose = "the table's" if name in options.key else "an index's"
    return f"the key {name} is of type {found}, but {whose} key is of type {options.key_types[name]}{advice}"
