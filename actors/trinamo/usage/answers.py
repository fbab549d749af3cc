"""Counts a request by its answer, for an engine that is not ours: ConsumedCapacity says what it has consumed."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

import orjson

from trinamo.access.accesses import Access, ApiCall, accesses
from trinamo.access.operations import Trait, row_of
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress, table_address
from trinamo.usage.charges import (
    COUNTED_OPERATIONS,
    READ_UNITS,
    RETURNED_ITEMS,
    RETURNED_RECORDS,
    SCANNED_ITEMS,
    SCANS,
    STREAM_READS,
    THROTTLING_CODES,
    VECTOR_SEARCH_BYTES,
    VECTOR_WRITE_BYTES,
    WRITE_UNITS,
    Charge,
    Resource,
    throttles_of,
)
from trinamo.usage.meter import Meter


def named_table(parts: Sequence[Access], account: str, region: str) -> TableAddress:
    """Return the first table of a request. Its name is empty if there is no valid one."""
    return next((part.table for part in parts if part.table is not None), TableAddress(account, region, ""))


def throttled_parts(
    operation: str, table: TableAddress, parts: Sequence[Access], error: ApiError
) -> list[Charge]:
    """Return the charges of a request that was throttled as a whole, before it began. `table` is its first.

    Each part of a batch counts for its own table.
    """
    if error.code not in THROTTLING_CODES or not table.name:
        return []
    writes = any(part.uses_write_capacity for part in parts)
    if Trait.BATCH not in row_of(operation).traits:
        return list(throttles_of(error, table, writes=writes))
    counts = Counter(part.table.name for part in parts if part.table is not None)
    return [
        next(throttles_of(error, table._replace(name=name), writes=writes))._replace(amount=count)
        for name, count in counts.items()
    ]


def count_answer(
    meter: Meter,
    operation: str,
    caller: tuple[str, str],
    parameters: dict[str, Any],
    answer: bytes | ApiError,
) -> list[Charge]:
    """Count a request of an account and Region, and return its charges. Indexes are only told apart with `INDEXES`.

    An error has no ConsumedCapacity, so a failed condition counts as one unit, which is the least that it costs.
    """
    if operation not in COUNTED_OPERATIONS:
        return []
    parts = accesses(ApiCall(operation, parameters, *caller))
    table = named_table(parts, *caller)
    if isinstance(answer, ApiError):
        if answer.code == "ResourceNotFoundException":
            table = table._replace(name="")
        failed = answer.code == "ConditionalCheckFailedException"
        charges = (
            [Charge(Resource(table), WRITE_UNITS, 1.0)]
            if failed
            else throttled_parts(operation, table, parts, answer)
        )
        meter.count(meter.now(), operation, table, charges, answer)
    else:
        charges = list(_charges(operation, table, parts, orjson.loads(answer or b"{}")))
        meter.count(meter.now(), operation, table, charges, None)
    return charges


def _charges(
    operation: str, table: TableAddress, parts: Sequence[Access], answer: dict[str, Any]
) -> Iterator[Charge]:
    consumed = answer.get("ConsumedCapacity") or []
    writes = any(part.uses_write_capacity for part in parts)
    first: Resource | None = None
    for each in consumed if isinstance(consumed, list) else [consumed]:
        address = table_address(each.get("TableName", table.name), table.account, table.region)
        repeated = each.get("ReadCapacityUnits") and not each.get("WriteCapacityUnits")
        for charge in _consumed(address, each, WRITE_UNITS if writes and not repeated else READ_UNITS):
            first = first or charge.resource
            yield charge
    read = first or Resource(table)
    if operation == "Scan":
        yield Charge(read, SCANS, 1)
    if "ScannedCount" in answer:
        yield Charge(read, SCANNED_ITEMS, answer["ScannedCount"])
        yield Charge(read, RETURNED_ITEMS, answer.get("Count", 0))
    if operation == "GetRecords":
        yield Charge(read, STREAM_READS, 1)
        yield Charge(read, RETURNED_RECORDS, len(answer.get("Records", ())))


def _consumed(table: TableAddress, consumed: dict[str, Any], measure: str) -> Iterator[Charge]:
    indexes = [
        Charge(Resource(table, name, local), measure, each.get("CapacityUnits", 0.0))
        for member, local in (("LocalSecondaryIndexes", True), ("GlobalSecondaryIndexes", False))
        for name, each in (consumed.get(member) or {}).items()
    ]
    units = consumed.get("CapacityUnits", 0.0) - sum(each.amount for each in indexes)
    if units:
        yield Charge(Resource(table), measure, units)
    yield from indexes
    for name, each in (consumed.get("VectorIndexes") or {}).items():
        yield Charge(Resource(table, name), VECTOR_WRITE_BYTES, each.get("VectorWriteRequestBytes", 0.0))
    if "VectorSearchRequestBytes" in consumed:
        yield Charge(Resource(table), VECTOR_SEARCH_BYTES, consumed["VectorSearchRequestBytes"])
