"""Stored values: the value of a key in the store, with a header about the write.

    format 1 | hybrid timestamp 8 | log index 8 | DynamoDB size 4 | data      (big-endian)

The data of an item are item bytes (`trinamo.model.values.items`). The header is enough to compute pages, capacity and
versions, so the item need not be decoded. docs/design/time.md defines the timestamp.
"""

import struct
from functools import partial
from typing import Final

from trinamo.base import immutable

FORMAT = 1
_HEADER = struct.Struct(">BQQI")
HEADER_SIZE = _HEADER.size
_VERSION = struct.Struct(">QQ")


@immutable
class Value:
    """A value without the header: its data and its DynamoDB size, which is 0 except for items and index entries."""

    size: int
    data: bytes


encode_header: Final = partial(_HEADER.pack, FORMAT)
"""Returns the header for a hybrid timestamp, a log index and a DynamoDB size."""

unpack_size: Final = struct.Struct(f">{HEADER_SIZE - 4}xI").unpack_from
"""Returns a tuple with `size_of` a stored item. Loops over many rows save a call with it."""


def encode_value(timestamp: int, index: int, size: int, data: bytes) -> bytes:
    """Return the stored value that the log entry `index` writes."""
    return encode_header(timestamp, index, size) + data


def size_of(stored: bytes) -> int:
    """Return the DynamoDB size of a stored item."""
    size: int = unpack_size(stored)[0]
    return size


def item_of(stored: bytes) -> bytes:
    """Return the data of a stored value: for an item, its item bytes."""
    return stored[HEADER_SIZE:]


def version_of(stored: bytes) -> tuple[int, int]:
    """Return the hybrid timestamp and the log index of the write that stored this value."""
    timestamp, index = _VERSION.unpack_from(stored, 1)
    return timestamp, index
