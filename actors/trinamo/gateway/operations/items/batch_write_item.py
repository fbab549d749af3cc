"""BatchWriteItem: up to 25 puts and deletes. Each is atomic, the batch is not."""

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.charging import charge, charge_refusal, charge_write, item_charge
from trinamo.gateway.database import Database, Delete, Put, Table, Written
from trinamo.gateway.large_requests import LARGE_SIZE
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import check_values
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.pauses import Pauses, before_decoding
from trinamo.gateway.operations.common.several_tables import (
    check_different_items,
    find_tables,
    key_in,
    name_violations,
    without_errors,
)
from trinamo.gateway.operations.common.write_answers import (
    collections_metrics,
)
from trinamo.model.requests.capacity import ConsumedCapacity, write_units
from trinamo.model.requests.errors import (
    VALIDATION_PREFIX,
    ApiError,
    ItemTooLarge,
    duplicate_keys,
    is_safe_to_retry,
    validation,
)
from trinamo.model.requests.limits import BATCH_WRITES_MAX, ITEM_SIZE_MAX
from trinamo.model.requests.shapes import List, Map, Member, Request, Structure
from trinamo.model.requests.violations import Violation
from trinamo.model.tables.keys import encode_batch_put_key, encode_key_parameter
from trinamo.model.values.items import Item, decode_item, encode_item
from trinamo.model.values.validation import SEVERAL_TYPES
from trinamo.usage.charges import WRITE_UNITS

_REQUEST_ITEMS: Final = Map(
    List(
        Structure(
            "WriteRequest",
            Member("PutRequest", Structure("PutRequest", members.ITEM)),
            Member("DeleteRequest", Structure("DeleteRequest", members.KEY)),
        )
    )
)
SHAPE: Final = Structure(
    "BatchWriteItemInput",
    Member("RequestItems", _REQUEST_ITEMS, required=True),
    members.RETURN_CONSUMED_CAPACITY,
    members.RETURN_ITEM_COLLECTION_METRICS,
)


def check(request: Request) -> None:
    """Check a request, as far as possible without its tables. Raises `ApiError`."""
    tables: dict[str, list[Any]] = request["RequestItems"]
    if not tables:
        raise validation("The requestItems parameter is required for BatchWriteItem")
    for violation in name_violations(tables, _REQUEST_ITEMS.render):
        raise _showing_writes(violation)
    for name, writes in tables.items():
        if not 1 <= len(writes) <= BATCH_WRITES_MAX:
            raise _wrong_count(name, tables)
    if sum(map(len, tables.values())) > BATCH_WRITES_MAX:
        raise validation("Too many items requested for the BatchWriteItem call")
    for writes in tables.values():
        for write in writes:
            _check_write(write)


def _showing_writes(violation: Violation) -> ApiError:
    """Return the error that shows RequestItems. In the newer wording, a put has a member that the API does not have."""
    text = VALIDATION_PREFIX + violation.text
    newer = text.replace("}), deleteRequest=", "}, workloadProfileName=null), deleteRequest=")
    return ApiError("ValidationException", text, newer={"BatchWriteItem": newer})


def _wrong_count(table: str, tables: dict[str, list[Any]]) -> ApiError:
    """Return the error of a table with too many writes, or with none."""
    at_most = f"Member must have length less than or equal to {BATCH_WRITES_MAX}"
    constraint = (
        f"Map value must satisfy constraint: [{at_most}, Member must have length greater than or equal to 1]"
    )
    older = _showing_writes(Violation(_REQUEST_ITEMS.render(tables), "requestItems", constraint))
    if not tables[table]:
        return older
    newer = (
        f"{VALIDATION_PREFIX}Value at 'RequestItems.{table}.member' failed to satisfy constraint: {at_most}"
    )
    return ApiError(older.code, older.message, newer={"BatchWriteItem": newer})


def _check_write(write: Request) -> None:
    put, delete = write.get("PutRequest"), write.get("DeleteRequest")
    if (put is None) == (delete is None):
        raise validation(SEVERAL_TYPES)  # DynamoDB's text, also if there is neither
    if put is not None:
        check_values(put["Item"])
        if put["Item"].size > ITEM_SIZE_MAX:
            raise ItemTooLarge()
    if delete is not None:
        check_values(delete["Key"])


class _TableWrites(NamedTuple):
    """The writes of one table."""

    name: str
    table: Table
    requests: list[Request]
    writes: list[Put | Delete]


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    check(request)
    batch = await _make_writes(request, await find_tables(database, caller, request["RequestItems"]))
    unprocessed: dict[str, list[Request]] = {}
    capacities = []
    collections: dict[str, list[Request]] = {}
    done = False
    first_error: ApiError | None = None
    for one in batch:
        results: Sequence[Written | None]
        freed = _free_items(request, one)
        try:
            results = await database.items.write_many(one.table, one.writes)
        except ApiError as error:
            if not is_safe_to_retry(error):
                raise
            charge_refusal(one.table, error, [write.key for write in one.writes], writes=True)
            first_error, results = first_error or error, [None] * len(one.writes)
        done = done or any(result is not None for result in results)
        left = [write for write, result in zip(one.requests, results, strict=True) if result is None]
        if left:
            for item, encoded in freed:  # for the answer, and for another node that may perform the request
                item.update(decode_item(encoded))
            unprocessed[one.name] = [_render(write) for write in left]
        consumed = await _charge(one, results)
        if request.get("ReturnConsumedCapacity", "NONE") != "NONE":
            capacities.append(consumed.render(one.name, request["ReturnConsumedCapacity"]))
        if request.get("ReturnItemCollectionMetrics") == "SIZE":
            collections.update(_collections(one, results))
    if first_error is not None and not done:
        raise first_error  # no write had an effect
    answer: dict[str, Any] = {"UnprocessedItems": unprocessed}
    if capacities:
        answer["ConsumedCapacity"] = capacities
    if collections:
        answer["ItemCollectionMetrics"] = collections
    return orjson.dumps(answer)


async def _make_writes(request: Request, found: Mapping[str, Table | ApiError]) -> list[_TableWrites]:
    """Return the writes of all tables. Raises `ApiError`; that of an item that occurs twice comes before all others."""
    requests: dict[str, list[Request]] = request["RequestItems"]
    try:
        tables = without_errors(found)
        batch = [await _table_writes(name, table, requests[name]) for name, table in tables.items()]
    except ApiError:  # not all keys can be encoded, so compare their attributes
        keys = ((name, _key(write, found[name])) for name, writes in requests.items() for write in writes)
        check_different_items(found, keys, duplicate_keys)
        raise
    items = [(one.table.address, write.key) for one in batch for write in one.writes]
    if len(set(items)) < len(items):
        raise duplicate_keys()
    return batch


def _key(write: Request, table: Table | ApiError) -> Item:
    """Return the key of a write, {} for a put if it is unknown or incomplete."""
    if "DeleteRequest" in write:
        key: Item = write["DeleteRequest"]["Key"].tree
        return key
    return {} if isinstance(table, ApiError) else key_in(table.spec.keys, write["PutRequest"]["Item"].tree)


async def _table_writes(name: str, table: Table, requests: list[Request]) -> _TableWrites:
    writes: list[Put | Delete] = []
    pauses = Pauses()
    for one in requests:
        write = _write(table, one, return_old=table.indexes is not None)
        writes.append(write)
        await pauses.after(len(write.item) if isinstance(write, Put) else 0)
    return _TableWrites(name, table, requests, writes)


def _write(table: Table, write: Request, *, return_old: bool) -> Put | Delete:
    keys, indexes = table.spec.keys, table.indexes
    if "DeleteRequest" in write:
        return Delete(encode_key_parameter(keys, write["DeleteRequest"]["Key"].tree), return_old=return_old)
    item = write["PutRequest"]["Item"]
    key = encode_batch_put_key(keys, item.tree)
    if indexes is not None:
        indexes.check_put(item.tree, item.size)
    return Put(key, encode_item(item.tree), item.size, None, return_old)


def _free_items(request: Request, one: _TableWrites) -> list[tuple[Item, bytes]]:
    """Empty the decoded items of a table, unless the answer needs them. Returns each with its encoding.

    They take much more memory than their JSON. If it is freed before the writes, the next request reuses it while it is in
    the processor's cache. This saves a sixth of the time of concurrent batches.
    """
    if one.table.indexes is not None or request.get("ReturnItemCollectionMetrics") == "SIZE":
        return []
    freed = [
        (each["PutRequest"]["Item"].tree, write.item)
        for each, write in zip(one.requests, one.writes, strict=True)
        if isinstance(write, Put)
    ]
    if sum([len(encoded) for _, encoded in freed]) > LARGE_SIZE:
        return []  # a worker thread frees them
    for item, _ in freed:
        item.clear()
    return freed


def _render(write: Request) -> Request:
    if "DeleteRequest" in write:
        return {"DeleteRequest": {"Key": write["DeleteRequest"]["Key"].tree}}
    return {"PutRequest": {"Item": write["PutRequest"]["Item"].tree}}


def _attributes_and_new_item(write: Request) -> tuple[Item, Item | None]:
    """Return the attributes in a write, including its key, and the item after the write."""
    if "DeleteRequest" in write:
        return write["DeleteRequest"]["Key"].tree, None
    item: Item = write["PutRequest"]["Item"].tree
    return item, item


async def _charge(one: _TableWrites, results: Sequence[Written | None]) -> ConsumedCapacity:
    """Charge for the writes that were done, and return what they have consumed."""
    done = [each for each in zip(one.requests, one.writes, results, strict=True) if each[2] is not None]
    consumed = ConsumedCapacity()
    if one.table.indexes is not None:
        for request, write, result in done:
            assert result is not None
            await before_decoding(result.old)
            await before_decoding(write.item if isinstance(write, Put) else None)  # its entries are measured
            consumed.add(charge_write(one.table, write, result, _attributes_and_new_item(request)[1]))
    elif done:
        units = [write_units(max(result.old_size, result.new_size)) for _, _, result in done if result]
        charge(item_charge(one.table, WRITE_UNITS, [write.key for _, write, _ in done], units))
        consumed.table = sum(units)
    return consumed


def _collections(table_writes: _TableWrites, results: Sequence[Written | None]) -> dict[str, list[Request]]:
    """Return the metrics of a table's item collections; {} if there are none."""
    found = collections_metrics(
        table_writes.table,
        (
            (_attributes_and_new_item(write)[0], result)
            for write, result in zip(table_writes.requests, results, strict=True)
            if result is not None
        ),
    )
    return {table_writes.name: found} if found else {}


BATCH_WRITE_ITEM: Final = Operation("BatchWriteItem", SHAPE, _perform)
