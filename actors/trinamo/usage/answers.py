"""Counts a request by its answer, for an engine that is not ours: ConsumedCapacity says what it has consumed."""

import re
from collections.abc import Iterator
from itertools import islice
from typing import Any, Final

import orjson

from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.limits import BATCH_GET_KEYS_MAX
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
    WRITES,
    Charge,
    Resource,
    throttles_of,
)
from trinamo.usage.meter import Meter

_NAME: Final = re.compile(r"[a-zA-Z0-9_.-]{3,255}")
_WRITING_STATEMENT: Final = re.compile(r"\s*(?:insert|update|delete|exists)\b", re.IGNORECASE)
_STATEMENTS: Final = {"BatchExecuteStatement": "Statements", "ExecuteTransaction": "TransactStatements"}
_NAME_SIZE_MAX: Final = 1_024  # of an ARN


def named_table(parameters: dict[str, Any], account: str, region: str) -> TableAddress:
    """Return the table of a request, or the first of a batch. Its name is empty if there is no valid one."""
    name, batch = parameters.get("TableName"), parameters.get("RequestItems")
    if name is None and type(batch) is dict:
        name = next(iter(batch), None)
    if type(name) is str and len(name) <= _NAME_SIZE_MAX:
        address = table_address(name, account, region)
        if _NAME.fullmatch(address.name):
            return address
    return TableAddress(account, region, "")


def throttled_batch(
    operation: str, table: TableAddress, parameters: dict[str, Any], error: ApiError
) -> list[Charge]:
    """Return a charge for each table of a batch that was throttled as a whole, before it began. `table` is its first."""
    batch = parameters.get("RequestItems")
    if error.code not in THROTTLING_CODES or type(batch) is not dict or not table.name:
        return []
    charges = []
    for name, parts in islice(batch.items(), BATCH_GET_KEYS_MAX):
        keys = parts.get("Keys") if type(parts) is dict else parts
        named = table._replace(name=named_table({"TableName": name}, *table[:2]).name)
        throttle = next(throttles_of(error, named, writes=operation in WRITES))
        charges.append(throttle._replace(amount=len(keys) if type(keys) is list else 1))
    return charges


def count_answer(
    meter: Meter,
    operation: str,
    caller: tuple[str, str],
    parameters: dict[str, Any],
    answer: bytes | ApiError,
) -> None:
    """Count a request of an account and Region. Its indexes are only told apart if it asked for `INDEXES`.

    An error has no ConsumedCapacity, so a failed condition counts as one unit, which is the least that it costs.
    """
    if operation not in COUNTED_OPERATIONS:
        return
    table = named_table(parameters, *caller)
    if isinstance(answer, ApiError):
        if answer.code == "ResourceNotFoundException":
            table = table._replace(name="")
        failed = answer.code == "ConditionalCheckFailedException"
        charges = (
            [Charge(Resource(table), WRITE_UNITS, 1.0)]
            if failed
            else throttled_batch(operation, table, parameters, answer)
        )
        meter.count(meter.now(), operation, table, charges, answer)
    else:
        charges = list(_charges(operation, table, parameters, orjson.loads(answer or b"{}")))
        meter.count(meter.now(), operation, table, charges, None)


def _charges(
    operation: str, table: TableAddress, parameters: dict[str, Any], answer: dict[str, Any]
) -> Iterator[Charge]:
    consumed = answer.get("ConsumedCapacity") or []
    writes = operation in WRITES or _has_writing_statement(operation, parameters)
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


def _has_writing_statement(operation: str, parameters: dict[str, Any]) -> bool:
    """The engine has checked only the members that the operation has."""
    if operation == "ExecuteStatement":
        statements = [parameters]
    else:
        statements = parameters.get(_STATEMENTS[operation], ()) if operation in _STATEMENTS else []
    return any(_WRITING_STATEMENT.match(each.get("Statement", "")) for each in statements)
