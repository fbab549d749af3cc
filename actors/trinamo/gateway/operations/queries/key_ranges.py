"""Computes the range of keys that a Query or Scan reads, from its key condition or segment and its ExclusiveStartKey.

Keys begin with the 16-byte hash of the partition value (`trinamo.model.tables.keys`). So each of these is one range of
bytes: a segment of a parallel scan, all items of a partition value, and the items whose sort values meet a condition. A
page starts after the ExclusiveStartKey: above it when reading forward, below it when reading backward.
"""

from collections.abc import Sequence
from typing import Final

from trinamo.expressions import KeyCondition
from trinamo.gateway.database import KeyRange
from trinamo.model.indexes.global_index_keys import partition_prefix_of
from trinamo.model.requests.errors import ApiError, request_error, validation
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.keys import (
    HASH_SIZE,
    KeyAttribute,
    KeySchema,
    encode_batch_put_key,
    encode_typed,
    prefix_end,
    sort_range,
    value_end,
)
from trinamo.model.values.items import Item
from trinamo.model.values.validation import Attributes

_HASHES: Final = 1 << (8 * HASH_SIZE)
INVALID_START: Final = "The provided starting key is invalid"
_MISMATCHED_START: Final = f"{INVALID_START}: The provided key element does not match the schema"


def check_start_key_values(key: Attributes | None) -> None:
    """Check the values of ExclusiveStartKey. Raises `ApiError`."""
    if key is None or key.error is None:
        return
    error = key.error
    bare = error.numeric or error.nested_too_deep
    older = error.text if bare else f"{INVALID_START}: {error.text}"
    raise request_error(older, older if error.not_one_type else error.newer_text)


def check_segments(request: Request) -> None:
    """Check that Segment and TotalSegments are given together, and that the segment exists. Raises `ApiError`."""
    segment, total = request.get("Segment"), request.get("TotalSegments")
    if segment is None and total is None:
        return
    if total is None:
        raise validation(
            "The TotalSegments parameter is required but was not present in the request"
            " when Segment parameter is present"
        )
    if segment is None:
        raise validation(
            "The Segment parameter is required but was not present in the request"
            " when parameter TotalSegments is present"
        )
    if segment >= total:
        text = "The Segment parameter is zero-based and must be less than parameter TotalSegments"
        raise request_error(f"{text}: Segment: {segment} is not less than TotalSegments: {total}", text)


def segment_range(segment: int, total: int) -> KeyRange:
    """Return the key range of one segment of a parallel scan. The `total` segments divide the hash range evenly."""
    start, end = segment * _HASHES // total, (segment + 1) * _HASHES // total
    return KeyRange(
        b"" if segment == 0 else start.to_bytes(HASH_SIZE),
        None if end == _HASHES else end.to_bytes(HASH_SIZE),
    )


def condition_range(partition: Sequence[KeyAttribute], condition: KeyCondition) -> KeyRange:
    """Return the range of keys that meet a key condition. `partition` has the attributes of the partition key."""
    return _range_within(partition_prefix_of(partition, condition.partition), condition)


def _range_within(prefix: bytes, condition: KeyCondition) -> KeyRange:
    """Return the range of keys that begin with a partition prefix and meet the condition on the sort key."""
    if condition.operator is None:
        return KeyRange(prefix, prefix_end(prefix))
    return KeyRange(*sort_range(sort_prefix(prefix, condition), condition.operator, *condition.operands))


def sort_prefix(prefix: bytes, condition: KeyCondition) -> bytes:
    """Return the prefix of the keys with the sort values that a condition fixes. Only the last sort value may be a range."""
    return prefix + b"".join([encode_typed(value) for value in condition.sort_prefix])


def start_key(schema: KeySchema, key: Item, *, query: bool) -> bytes:
    """Return the encoded ExclusiveStartKey. Raises `ApiError` if it does not fit the schema."""
    if len(key) != len(schema.attributes):
        raise validation(INVALID_START if query else _MISMATCHED_START)
    try:
        return encode_batch_put_key(schema, key)
    except ApiError as error:
        raise validation(f"{INVALID_START}: {error.message}") from None


def query_range(
    partition: Sequence[KeyAttribute],
    condition: KeyCondition,
    start: bytes | None,
    *,
    forward: bool,
    one_row: bool = False,
) -> KeyRange:
    """Return the keys that remain to be read by a Query. Raises `ApiError` if the start key does not meet its condition.

    `one_row` means that the condition fixes the whole key of a table. The only valid start key is then that key, which is
    the LastEvaluatedKey of such a Query with Limit 1.
    """
    whole = condition_range(partition, condition)
    if start is None:
        return whole
    if not whole.holds(start):
        if one_row:
            raise validation("The query can return at most one row and cannot be restarted")
        if not _range_within(_partition_prefix(partition, start), condition).holds(start):
            raise validation("The provided starting key does not match the range key predicate")
        raise validation("The provided starting key is outside query boundaries based on provided conditions")
    return whole.after(start, forward=forward)


def _partition_prefix(partition: Sequence[KeyAttribute], key: bytes) -> bytes:
    """Return the beginning of a key up to its partition values."""
    end = HASH_SIZE
    for attribute in partition:
        end = value_end(attribute.type, key, end)
    return key[:end]


def scan_range(request: Request, start: bytes | None) -> KeyRange:
    """Return the keys that remain to be read by a Scan. Raises `ApiError` if the start key is in another segment."""
    segment, total = request.get("Segment", 0), request.get("TotalSegments", 1)
    whole = segment_range(segment, total)
    if start is None:
        return whole
    if not whole.holds(start):
        raise validation(
            f"{INVALID_START}: Invalid ExclusiveStartKey. Please use ExclusiveStartKey with correct Segment."
            f" TotalSegments: {total} Segment: {segment}"
        )
    return whole.after(start, forward=True)
