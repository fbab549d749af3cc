"""Emulates an index whose key has a type that only moto accepts, such as BOOL.

The corrected table has a placeholder in place of that key, such as the string attribute "active, declared as BOOL". No item has
that attribute, so the real index stays empty. Descriptions of the table show the declared key again, and a read of the index is
computed from a Scan of the table. The placeholder's name holds all that is needed, so this module has no state.
"""

import re
from functools import cmp_to_key, partial
from typing import Any, Final

import orjson

from trinamo.access.schemas import IndexSchema, TableSchema
from trinamo.expressions import KEY_CONDITION, Condition
from trinamo.expressions.plans import condition_plan
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.gateway.operations.common.legacy_parameters import legacy_filter
from trinamo.gateway.operations.queries import query, scan
from trinamo.gateway.operations.queries.key_ranges import INVALID_START
from trinamo.model.requests.errors import ApiError, validation
from trinamo.model.requests.shapes import Request, read_request
from trinamo.model.values.items import Item, order
from trinamo.server.calls import call
from trinamo.testing.moto.corrections import PLACEHOLDER

_DESCRIBING: Final = ("CreateTable", "DescribeTable", "UpdateTable", "DeleteTable")
_SUFFIX: Final = re.compile(re.escape(PLACEHOLDER) + r"(\w+)$")


async def answer(engine: Handle, request: ApiRequest) -> bytes | ApiError:
    """Answer a read of an emulated index. Pass any other request to `engine`, and hide the placeholders in its response."""
    if found := await _emulated_index(engine, request):
        try:
            return orjson.dumps(await _read(engine, request, *found))
        except ApiError as error:
            return error
    response = await engine(request)
    if request.operation in _DESCRIBING and isinstance(response, bytes):
        return orjson.dumps(_as_declared(orjson.loads(response)))
    return response


def _as_declared(tree: Any) -> Any:
    """Return a copy of a table's description, with the declared names and types in place of the placeholders."""
    if isinstance(tree, list):
        return list(map(_as_declared, tree))
    if not isinstance(tree, dict):
        return tree
    if suffix := _SUFFIX.search(name := tree.get("AttributeName", "")):
        declared = {"AttributeName": name[: suffix.start()], "AttributeType": suffix[1]}
        return {member: declared.get(member, value) for member, value in tree.items()}
    return {member: _as_declared(value) for member, value in tree.items()}


async def _emulated_index(engine: Handle, request: ApiRequest) -> tuple[TableSchema, IndexSchema] | None:
    """If a request reads an index with a placeholder, return the table and the index as they were declared."""
    if request.operation not in ("Query", "Scan", "ExecuteStatement"):
        return None
    # `accesses` names the tables and indexes that a request uses. These operations use at most one.
    access = next(iter(request.accesses), None)
    if access is None or access.index is None:
        return None
    try:
        table = (await call(engine, "DescribeTable", {"TableName": access.name}, request))["Table"]
    except ApiError:  # the read gets its own error
        return None
    index = TableSchema.of(table).indexes.get(access.index)
    if index is None or not any(map(_SUFFIX.search, index.key)):
        return None
    schema = TableSchema.of(_as_declared(table))
    return schema, schema.indexes[index.name]


async def _read(
    engine: Handle, request: ApiRequest, schema: TableSchema, index: IndexSchema
) -> dict[str, Any]:
    """Compute the response to a Query or a Scan, in DynamoDB's order: key condition, page, filter and projection."""
    if request.operation == "ExecuteStatement":
        raise validation(f"PartiQL cannot read the index {index.name}, because its key is not S, N or B")
    operation = query if request.operation == "Query" else scan
    asked = read_request(operation.SHAPE, request.parameters)
    expressions = operation.check(asked)
    if asked.get("ConsistentRead") and index.is_global:
        raise validation("Consistent reads are not supported on global secondary indexes")
    condition = _key_condition(asked, index)
    items = [item for item in await _all_items(engine, request, asked) if item.keys() >= set(index.key)]
    # Items can have equal index keys, so the table's key completes their order and the start key of a page.
    keys = (*index.key, *schema.key)
    items = _page(items if condition is None else list(filter(condition.evaluate, items)), keys, asked)
    page: dict[str, Any] = {"ScannedCount": len(items)}
    if len(items) == asked.get("Limit"):
        page["LastEvaluatedKey"] = {name: items[-1][name] for name in keys}
    if index.projection != "ALL":
        items = [{name: item[name] for name in (*keys, *index.included) if name in item} for item in items]
    if expressions.filter is not None:
        items = list(filter(expressions.filter.evaluate, items))
    if expressions.projection is not None:
        items = list(map(expressions.projection.apply, items))
    if asked.get("Select") != "COUNT":
        page["Items"] = items
    return page | {"Count": len(items)}


def _key_condition(asked: Request, index: IndexSchema) -> Condition | None:
    """Return the key condition of a Query, in either of its two forms. A Scan has none."""
    if KEY_CONDITION in asked:
        plan = condition_plan(asked[KEY_CONDITION], asked.get("ExpressionAttributeNames"))
        condition: Condition | None = Condition(plan, asked["ExpressionAttributeValues"].tree)
    elif "KeyConditions" in asked:
        condition = legacy_filter({"QueryFilter": asked["KeyConditions"]}, "QueryFilter")
    else:
        return None
    names = set() if condition is None else {path[0] for path in condition.paths}
    # The condition must name the index's partition key, and nothing but the index's keys.
    if not set(index.partition_key) <= names <= set(index.key):
        raise validation("Query condition missed key schema element")
    return condition


async def _all_items(engine: Handle, request: ApiRequest, asked: Request) -> list[Item]:
    """Scan the whole table, or the request's segment. The Scans are counted and throttled if the request itself would be."""
    parameters: dict[str, Any] = {
        name: asked[name] for name in ("TableName", "Segment", "TotalSegments") if name in asked
    }
    items: list[Item] = []
    while True:
        page = await call(engine, "Scan", dict(parameters), request, background=request.background)
        items += page["Items"]
        if "LastEvaluatedKey" not in page:
            return items
        parameters["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def _page(items: list[Item], keys: tuple[str, ...], asked: Request) -> list[Item]:
    """Sort items by `keys`, and return those that follow the request's start key, up to its limit."""
    position = cmp_to_key(partial(_compare, keys, 1 if asked.get("ScanIndexForward", True) else -1))
    if (start := asked.get("ExclusiveStartKey")) is not None:
        if start.tree.keys() != set(keys):
            raise validation(INVALID_START)
        items = [item for item in items if position(item) > position(start.tree)]
    return sorted(items, key=position)[: asked.get("Limit")]


def _compare(keys: tuple[str, ...], direction: int, left: Item, right: Item) -> int:
    """Values that have no order are compared as text, which puts false before true."""
    for name in keys:
        if left[name] != right[name]:
            by_text = -1 if repr(left[name]) < repr(right[name]) else 1
            return direction * (order(left[name], right[name]) or by_text)
    return 0
