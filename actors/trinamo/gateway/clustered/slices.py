"""Converts a read of a key range into the message for its first partition, and the answer into a slice."""

from collections.abc import Sequence

from trinamo.cluster import PartitionRecord, TableRecord
from trinamo.gateway.clustered.routing import least_end, overlapping
from trinamo.gateway.database import KeyRange, RangeRead, Row, Slice, Table
from trinamo.model.requests.errors import index_missing
from trinamo.partition.messages.requests import Read, Rows
from trinamo.partition.reads.reads import ROWS_PER_READ
from trinamo.partition.state.stored import HEADER_SIZE, item_of, size_of, unpack_size


def first_read(table: Table, record: TableRecord, read: RangeRead) -> tuple[PartitionRecord, Read] | None:
    """Return the partition at which a read begins, and its message. None if no partition has any of the keys.

    Raises `ApiError` if the index no longer exists.
    """
    keys, global_index = read.keys, None if read.index is None else record.index(read.index)
    partitions = overlapping((global_index or record).partitions, keys)
    if not partitions:
        return None
    route = partitions[0] if read.forward else partitions[-1]
    return route, Read(
        route.epoch,
        max(keys.start, route.start),
        least_end(keys.end, route.end),
        ROWS_PER_READ if read.count_max is None else min(read.count_max, ROWS_PER_READ),
        read.size_max,
        read.forward,
        index=0 if read.index is None or global_index is not None else _number(table, read.index),
        whole=read.fetch_items,
        consistent=read.consistent,
    )


def to_slice(read: RangeRead, route: PartitionRecord, answer: Rows) -> Slice:
    """Return the slice for the answer to `first_read`."""
    keys = read.keys
    rows: Sequence[Row]
    if read.fetch_items:
        rows = [
            Row(key, size, item_of(value), size_of(value))
            for (key, value), size in zip(answer.rows, answer.sizes, strict=True)
        ]
    else:
        rows = [Row(key, unpack_size(value)[0], value[HEADER_SIZE:]) for key, value in answer.rows]
    if not answer.done:
        return Slice(rows, keys.after(rows[-1].key, forward=read.forward))
    if not read.forward:
        return Slice(rows, KeyRange(keys.start, route.start) if keys.start < route.start else None)
    continues = route.end and (keys.end is None or route.end < keys.end)
    return Slice(rows, KeyRange(route.end, keys.end) if continues else None)


def _number(table: Table, name: str) -> int:
    """Return the number of a local index in the table's partitions; 0 is the table itself."""
    local = () if table.indexes is None else table.indexes.local
    number = next((number for number, index in enumerate(local, 1) if index.name == name), None)
    if number is None:  # a global index that was removed during the request
        raise index_missing(name)
    return number
