"""A write of one item, and the parts of its answer: attributes, consumed capacity, item collections, and the error of a failed condition."""

from collections.abc import Iterable
from typing import Any

import orjson

from trinamo.gateway.charging import charge_refusal, charge_write
from trinamo.gateway.database import Database, Delete, Put, Table, Update, Written
from trinamo.gateway.operations.common.operation import add_if
from trinamo.gateway.operations.common.pauses import before_decoding
from trinamo.model.requests.capacity import ConsumedCapacity, write_units
from trinamo.model.requests.errors import ApiError, conditional_check_failed
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.keys import partition_prefix
from trinamo.model.values.items import Item, decode_item

_NOTHING = b"{}"
_COLLECTION_UNIT = 1024**3  # the unit of SizeEstimateRangeGB


async def write_item(
    database: Database, table: Table, write: Put | Delete | Update, item: Item | None = None
) -> tuple[Written, ConsumedCapacity]:
    """Write an item and charge for it. The old item may be decoded then. `item` is that of a put, if it is decoded already."""
    try:
        written = await database.items.write(table, write)
    except ApiError as error:
        charge_refusal(table, error, (write.key,), writes=True)
        raise
    await before_decoding(written.old)
    return written, charge_write(table, write, written, item)


def needs_old_item(request: Request, table: Table) -> bool:
    """Whether the answer, the error of a failed condition, or the units of indexes need the old item."""
    return (
        request.get("ReturnValues", "NONE") != "NONE"
        or request.get("ReturnValuesOnConditionCheckFailure") == "ALL_OLD"
        or table.indexes is not None
    )


def write_answer(
    request: Request,
    table: Table,
    written: Written,
    consumed: ConsumedCapacity | None,
    attributes: Item | None = None,
) -> bytes:
    """Return the answer of a write. Raises `ApiError` if the condition was false.

    `consumed` may be None if the table has no indexes, or the request does not ask for it. `attributes` are those for ReturnValues, except for ALL_OLD.
    """
    if not written.condition_met:
        raise failed_condition(request, written)
    if (
        "ReturnValues" not in request
        and "ReturnConsumedCapacity" not in request
        and "ReturnItemCollectionMetrics" not in request
    ):
        return _NOTHING
    answer: dict[str, Any] = {}
    if request.get("ReturnValues") == "ALL_OLD" and written.old is not None:
        answer["Attributes"] = orjson.Fragment(written.old)
    add_if(answer, "Attributes", attributes)
    requested = request.get("ReturnConsumedCapacity")
    if requested is not None:
        consumed = consumed or ConsumedCapacity(write_units(max(written.old_size, written.new_size)))
        add_if(answer, "ConsumedCapacity", consumed.render(request["TableName"], requested))
    if request.get("ReturnItemCollectionMetrics") == "SIZE":
        item_or_key = request["Item"] if "Item" in request else request["Key"]
        add_if(answer, "ItemCollectionMetrics", collection_metrics(table, item_or_key.tree, written))
    return orjson.dumps(answer)


def collection_metrics(table: Table, key: Item, written: Written) -> dict[str, Any] | None:
    """Return the ItemCollectionMetrics of a write, None if the table has no local index."""
    if written.collection_size is None:
        return None
    name = table.spec.keys.partition.name
    least = float(written.collection_size // _COLLECTION_UNIT)
    return {"ItemCollectionKey": {name: key[name]}, "SizeEstimateRangeGB": [least, least + 1.0]}


def collections_metrics(table: Table, writes: Iterable[tuple[Item, Written]]) -> list[dict[str, Any]]:
    """Return the ItemCollectionMetrics of several writes, given with their keys: one for each collection, as of its
    last write."""
    found: dict[bytes, dict[str, Any]] = {}
    partition = table.spec.keys.partition
    for key, written in writes:
        metrics = collection_metrics(table, key, written)
        if metrics is not None:
            found[partition_prefix(partition, key[partition.name])] = metrics
    return list(found.values())


def failed_condition(request: Request, written: Written) -> ApiError:
    """Return the error of a write whose condition was false, with the stored item if the request wants it."""
    if request.get("ReturnValuesOnConditionCheckFailure") != "ALL_OLD" or written.old is None:
        return conditional_check_failed()
    return conditional_check_failed(decode_item(written.old))
