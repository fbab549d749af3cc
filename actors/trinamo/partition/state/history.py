"""The history of a partition: the values that changes have replaced, so that it can be read as it was (docs/design/backups.md).

    VERSION    key of the item | time 8    the item before the change at that time; no data if there was none
    AGE        time 8 | key of the item    the bytes of both rows 4
    AGE        (no key)                    the bytes of all rows 8 | the horizon 8

The time of a change is the hybrid timestamp of its log entry, or the commit time of its transaction.

1. The times of an item's versions grow in the order of its changes. Of several changes at one time, the first has the version.
2. So at a time T an item was as its first version after T says. Without one, it was as it is now.
3. Versions are removed in the order of their times. The horizon is the latest of those: no earlier state can be read.
"""

import struct
import zlib
from collections.abc import Iterator
from itertools import chain
from typing import Final, NamedTuple

from trinamo.lsm.keyspace import KeyspaceReader
from trinamo.lsm.layout import Kind
from trinamo.partition.state.stored import HEADER_SIZE, item_of

TIME_SIZE: Final = 8
AFTER_VERSIONS: Final = b"\xff"
"""After the key of an item, this follows all of its versions and precedes the next item: no key is a prefix of another."""
_TOTALS: Final = struct.Struct(">QQ")


class Totals(NamedTuple):
    """The bytes of a history, and its horizon in microseconds."""

    size: int = 0
    horizon_us: int = 0

    def encode(self) -> bytes:
        return _TOTALS.pack(*self)


class Version(NamedTuple):
    """The stored value that a change at `time_us` has replaced."""

    key: bytes
    time_us: int
    stored: bytes


def version_key(key: bytes, time_us: int) -> bytes:
    return key + time_us.to_bytes(TIME_SIZE)


def age_key(key: bytes, time_us: int) -> bytes:
    return time_us.to_bytes(TIME_SIZE) + key


def size_of_rows(key: bytes, old: bytes) -> int:
    """Return about the bytes that the two rows of a version take in the store."""
    return len(old) + 2 * (len(key) + TIME_SIZE + HEADER_SIZE)


class History:
    """Reads the history from this replica's applied state."""

    def __init__(self, reader: KeyspaceReader) -> None:
        self._reader = reader
        stored = reader.get(Kind.AGE, b"")
        self.totals = Totals() if stored is None else Totals(*_TOTALS.unpack(item_of(stored)))

    def __repr__(self) -> str:
        return f"<History {self.totals}>"

    def versions(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[Version]:
        """Iterate over the versions whose keys are in the range [start, end). The end b"" means no end."""
        prefix = len(self._reader.prefix(Kind.VERSION))
        for found, stored in self._reader.scan(Kind.VERSION, start, end, reverse=reverse):
            yield Version(found[prefix:-TIME_SIZE], int.from_bytes(found[-TIME_SIZE:]), stored)

    def first_times(self, start_us: int, step_us: int, count: int) -> Iterator[int]:
        """Yield the time of the first version in each of `count` intervals that has one. Each costs one seek."""
        prefix, end = len(self._reader.prefix(Kind.AGE)), age_key(b"", start_us + count * step_us)
        while (start := age_key(b"", start_us)) < end and (
            row := next(self._reader.scan(Kind.AGE, start, end), None)
        ):
            time_us = int.from_bytes(row[0][prefix : prefix + TIME_SIZE])
            yield time_us
            start_us += ((time_us - start_us) // step_us + 1) * step_us

    def changes(self, key: bytes, start_us: int, end_us: int, *, reverse: bool) -> Iterator[tuple[int, int]]:
        """Yield the time and the key's CRC-32 of each version in [start_us, end_us). The key b"" means all items."""
        if key:
            for version in self.versions(
                version_key(key, start_us), version_key(key, end_us), reverse=reverse
            ):
                yield version.time_us, zlib.crc32(key)
            return
        prefix = len(self._reader.prefix(Kind.AGE))
        for found, _ in self._reader.scan(
            Kind.AGE, age_key(b"", start_us), age_key(b"", end_us), reverse=reverse
        ):
            yield int.from_bytes(found[prefix : prefix + TIME_SIZE]), zlib.crc32(found[prefix + TIME_SIZE :])

    def oldest(self) -> Iterator[tuple[bytes, int, int]]:
        """Iterate over the key, the time and the bytes of all versions, from the oldest on."""
        prefix, start = len(self._reader.prefix(Kind.AGE)), age_key(b"", self.totals.horizon_us)
        # Removed rows are slow to skip. Before the horizon there are only those of a transaction that was finished late.
        ranges = ((start, b""), (age_key(b"", 0), start)) if self.totals.size else ()
        for found, stored in chain.from_iterable(self._reader.scan(Kind.AGE, *each) for each in ranges):
            time_us, key = int.from_bytes(found[prefix : prefix + TIME_SIZE]), found[prefix + TIME_SIZE :]
            yield key, time_us, int.from_bytes(item_of(stored))
