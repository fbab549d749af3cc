"""Reads a table or an index in the order of its key values, and not of their hash. Tests that were written for moto expect that.

Each page reads and sorts the whole range, so only `pytest --trinamo` asks for it. Faults, throttling and usage see only the rows
of the page. The order needs no state: a cursor stays valid if its item is deleted, and an item that is put again keeps its place.
"""

from collections.abc import Awaitable, Callable
from contextvars import ContextVar

import attrs
import trio

from trinamo.gateway.database import KeyRange, RangeRead, Row, Slice
from trinamo.model.requests.limits import PAGE_SIZE_MAX
from trinamo.model.tables.keys import HASH_SIZE

sorted_segment: ContextVar[KeyRange | None] = ContextVar("sorted_segment", default=None)
"""The whole segment that the current request scans, if it is to be sorted."""


async def read_sorted(
    read_slice: Callable[[RangeRead], Awaitable[Slice]], segment: KeyRange, read: RangeRead
) -> Slice:
    start = read.keys.start[HASH_SIZE:]
    rows: list[Row] = []
    rest: KeyRange | None = segment
    while rest is not None:
        piece = await read_slice(attrs.evolve(read, keys=rest, size_max=PAGE_SIZE_MAX, count_max=None))
        rows += [row for row in piece.rows if row.key[HASH_SIZE:] >= start]
        rest = piece.rest
        await trio.lowlevel.checkpoint()  # slices may come without a wait
    rows.sort(key=lambda row: row.key[HASH_SIZE:])
    size = 0
    for count, row in enumerate(rows, 1):
        size += row.size + row.fetched_size
        if count == read.count_max or size > read.size_max:
            return Slice(rows[:count], segment.after(row.key, forward=True))
    return Slice(rows, None)
