"""Attribute values and items: their canonical form, encoding, equality and order.

A canonical item has the form of DynamoDB's JSON, `{name: {type: value}}`. Numbers are canonical text
(`trinamo.model.values.numbers`), binaries are base64 text (`trinamo.model.values.binaries`), and sets are lists in ascending
order. So two values are equal if and only if their canonical forms are, and Python compares these 20 times as fast as a function
of ours would.

Items are stored and sent as JSON in UTF-8 without spaces, so an answer can contain an encoded item as it is. Encoding an item of
534 bytes takes 0.4 µs, and decoding it 1.4 µs.

Only two S, two N or two B have an order: by UTF-8 bytes, which is also the order of code points; by number; by unsigned
bytes.
"""

from collections.abc import Callable
from decimal import Decimal
from heapq import merge
from itertools import islice
from operator import lt
from typing import Any, Final

import orjson

from trinamo.base.collector import pause_collector, resume_collector
from trinamo.model.values.binaries import decode_binary, is_less
from trinamo.model.values.numbers import compare

AttributeValue = dict[str, Any]
Item = dict[str, AttributeValue]

TOO_DEEP: Final = (
    "Nesting Levels have exceeded supported limits:"
    " Attributes in the item have nested levels beyond supported limit"
)


_LARGE_SIZE: Final = 65_536  # bytes of an encoded item
_SORTED_AT_ONCE: Final = 10_000  # members; takes 5 ms
MANY_VALUES: Final = 20_000
_EMPTY_TEXT: Final = b'{"S":""}'
_EMPTY_BINARY: Final = b'{"B":""}'


def encode_item(item: Item) -> bytes:
    """Return the encoding of a canonical item."""
    return b"%b" % orjson.dumps(item)  # a copy, because each result of orjson occupies at least 4 KB


def decode_item(encoded: bytes) -> Item:
    """Return the item of an encoding."""
    if len(encoded) > _LARGE_SIZE:
        return _decode_large_item(encoded)
    item: Item = orjson.loads(encoded)
    return item


def _decode_large_item(encoded: bytes) -> Item:
    pause_collector()
    try:
        item: Item = (
            _decode_with_empty_values(encoded) if _is_mostly_empty(encoded) else orjson.loads(encoded)
        )
        return item
    finally:
        resume_collector()


def has_many_values(encoded: bytes) -> bool:
    """Whether an encoded item has so many values that decoding it takes more than a few milliseconds."""
    return len(encoded) > _LARGE_SIZE and encoded.count(b"{") > MANY_VALUES


def _is_mostly_empty(encoded: bytes) -> bool:
    """Whether an encoded item has many values, and at least three of four are empty strings or binaries."""
    empty = encoded.count(_EMPTY_TEXT) + encoded.count(_EMPTY_BINARY)
    return empty > MANY_VALUES and empty * 4 > encoded.count(b"{") * 3


def _decode_with_empty_values(encoded: bytes) -> Item:
    """Decode an item with many empty strings or binaries, of which all share one value. An item can have 400,000 of them, more
    than of any other value, and an object for each would take three times as long."""
    # `{"S":""}` cannot be a part of a string, where each `"` follows a `\\`. No value of a canonical item is null or true.
    item: Item = orjson.loads(encoded.replace(_EMPTY_TEXT, b"null").replace(_EMPTY_BINARY, b"true"))
    _put_empty_values(item, {"S": ""}, {"B": ""})
    return item


def _put_empty_values(content: Any, text: AttributeValue, binary: AttributeValue) -> None:
    """Put a value in the place of each null, and another one in that of each true, in the entries of a map or list."""
    entries = content.values() if type(content) is dict else content
    for entry in [entry for entry in entries if entry is not None and entry is not True]:
        if "L" in entry or "M" in entry:
            _put_empty_values(next(iter(entry.values())), text, binary)
    values = [text if entry is None else binary if entry is True else entry for entry in entries]
    if type(content) is dict:
        content.update(zip(content, values, strict=True))
    else:
        content[:] = values


def type_of(value: AttributeValue) -> str:
    """Return the type of a value: `S`, `N`, …"""
    return next(iter(value))


_SORT_KEYS: Final[dict[str, Callable[[str], Any] | None]] = {"SS": None, "NS": Decimal, "BS": decode_binary}


def in_order(code: str, members: list[Any]) -> list[Any]:
    """Return the members of a set of this type in ascending order.

    A large set is sorted in parts, since no other thread runs during a call of `sorted`.
    """
    key = _SORT_KEYS[code]
    if len(members) <= _SORTED_AT_ONCE:
        return sorted(members, key=key)
    keys = members if key is None else list(map(key, members))
    if all(map(lt, keys, islice(keys, 1, None))):
        return members
    starts = range(0, len(members), _SORTED_AT_ONCE)
    parts = [sorted(members[start : start + _SORTED_AT_ONCE], key=key) for start in starts]
    return list(merge(*parts, key=key))


def order(left: AttributeValue, right: AttributeValue) -> int | None:
    """Return -1, 0 or 1 if `left` is less than, equal to or greater than `right`; None if they have no order."""
    code = type_of(left)
    if code != type_of(right) or code not in ("S", "N", "B"):
        return None
    a, b = left[code], right[code]
    if code == "N":
        return compare(a, b)
    if a == b:
        return 0
    return -1 if (is_less(a, b) if code == "B" else a < b) else 1
