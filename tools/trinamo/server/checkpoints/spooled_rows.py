"""Makes the copy of a table from the rows of other copies, without a cluster.

A copy keeps its rows in a spool, sorted by key, in slices of CBOR. A row has one of two forms, which its length tells
apart:

    (key, stored value)           in an ordinary table; the value holds the version, the size and the item
    (key, size, item, stamp)      in a global table; the stamp decides conflicts between Regions
"""

import heapq
import math
from bisect import bisect_left
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import islice
from operator import itemgetter
from typing import Any

import cbor2

from trinamo.cluster import TableRecord
from trinamo.cluster.view import Routes
from trinamo.partition.reads.reads import ROWS_PER_SLICE
from trinamo.partition.state.stored import encode_value, item_of, size_of, version_of
from trinamo.supervisor.tables.table_snapshots import SavedTable
from trinamo.world.spool import Spool

RawRow = Sequence[Any]
"""A row as a copy has it: the key and the stored value, or the `StampedRow` of a global table."""


def raw_rows(copy: SavedTable) -> Iterator[RawRow]:
    for slice_ in copy.spool.read(copy.start, copy.end):
        yield from cbor2.loads(slice_)


class SliceIndex:
    """Finds rows of a copy by bisection, so that only a few slices are decoded. Raises `StorageError`."""

    def __init__(self, copy: SavedTable) -> None:
        self._copy = copy
        self._positions = list(copy.spool.positions(copy.start, copy.end))
        self._last_keys: dict[int, bytes] = {}

    def rows_with(self, keys: Collection[bytes]) -> Iterator[RawRow]:
        """Yield the rows that have one of these keys."""
        numbers = range(len(self._positions))
        for number in {bisect_left(numbers, key, key=self._last_key) for key in keys} - {len(numbers)}:
            yield from (row for row in self._slice(number) if row[0] in keys)

    def _last_key(self, number: int) -> bytes:
        """Return the greatest key up to the end of a slice. The slice of an empty partition has no rows."""
        if number not in self._last_keys:
            slices = filter(None, map(self._slice, range(number, -1, -1)))
            self._last_keys[number] = next((rows[-1][0] for rows in slices), b"")
        return self._last_keys[number]

    def _slice(self, number: int) -> Sequence[RawRow]:
        rows: list[RawRow] = cbor2.loads(next(self._copy.spool.read(self._positions[number], self._copy.end)))
        return rows


def item_in(row: RawRow) -> bytes | None:
    """Return the item of a row, or None for the tombstone of a global table."""
    item: bytes | None = item_of(row[1]) if len(row) == 2 else row[2]
    return item


def size_in(row: RawRow) -> int:
    size: int = size_of(row[1]) if len(row) == 2 else row[1]
    return size


def keys_written_after(copy: SavedTable, entries: Mapping[int, int]) -> frozenset[bytes]:
    """Return the keys of the items that were put after these log entries, by partition. A global table's rows do not tell.

    The version of a stored value is a timestamp and the index of the log entry that has written it. A partition that
    `entries` lacks yields no keys.
    """
    routes = Routes(copy.record)
    return frozenset(
        key
        for key, value in (() if copy.record.peers else raw_rows(copy))
        if version_of(value)[1] > entries.get(routes.of(key).partition, math.inf)
    )


def converted(rows: Iterable[RawRow], table: TableRecord) -> Iterator[RawRow]:
    """Yield rows in the form that the copy of a table has. A row that gets into a global table has no stamp."""
    for row in rows:
        # A global table is one with `peers`. A row that needs converting is dropped if it is a tombstone.
        if (len(row) > 2) == bool(table.peers):
            yield row
        elif (item := item_in(row)) is not None:
            key, size = row[0], size_in(row)
            yield (key, size, item, b"") if table.peers else (key, encode_value(0, 0, size, item))


def with_rows(
    record: TableRecord, rows: Iterable[RawRow], changes: Mapping[bytes, RawRow | None], spool: Spool
) -> SavedTable:
    """Return a copy with `rows`, which are sorted, and `changes` on top of them. None removes a row."""
    kept = (row for row in rows if row[0] not in changes)
    added = sorted(filter(None, changes.values()), key=itemgetter(0))
    merged, start = heapq.merge(kept, added, key=itemgetter(0)), spool.end
    while slice_ := list(islice(merged, ROWS_PER_SLICE)):
        spool.append(cbor2.dumps(slice_))
    return SavedTable(record, spool, start, spool.end)
