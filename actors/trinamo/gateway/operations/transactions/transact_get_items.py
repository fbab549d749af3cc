"""TransactGetItems: reads up to 100 items of several tables as they were at one moment."""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Table
from trinamo.gateway.memory_budget import reserve_large_answer
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import check_paths, project_stored
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.pauses import before_decoding
from trinamo.gateway.operations.common.several_tables import (
    check_different_items,
    find_tables,
    without_errors,
)
from trinamo.gateway.operations.items import get_item
from trinamo.gateway.operations.transactions.actions import (
    NamedItem,
    answer_of_reads,
    check_one_region,
    read_items,
    without_idle_placeholders,
)
from trinamo.model.requests.errors import ApiError, several_operations_on_item
from trinamo.model.requests.limits import TRANSACTION_ITEMS_MAX
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.values.items import Item

SHAPE: Final = Structure(
    "TransactGetItemsInput",
    members.RETURN_CONSUMED_CAPACITY,
    Member(
        "TransactItems",
        List(
            Structure(
                "TransactGetItem",
                Member(
                    "Get",
                    Structure(
                        "Get",
                        members.KEY,
                        members.TABLE_NAME,
                        members.PROJECTION_EXPRESSION,
                        members.EXPRESSION_NAMES,
                    ),
                    required=True,
                ),
            ),
            1,
            TRANSACTION_ITEMS_MAX,
        ),
        required=True,
    ),
)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    gets: list[Request] = [element["Get"] for element in request["TransactItems"]]
    expressions = [get_item.check(without_idle_placeholders(get, "ProjectionExpression")) for get in gets]
    found = await find_tables(database, caller, (get["TableName"] for get in gets))
    check_one_region(database, caller, found)
    keys = [(get["TableName"], get["Key"].tree) for get in gets]
    check_different_items(found, keys, several_operations_on_item)
    tables = without_errors(found)
    for get, each in zip(gets, expressions, strict=True):
        check_paths(each, tables[get["TableName"]])
    items = [_item(get, tables[get["TableName"]]) for get in gets]
    stored = await read_items(database, items)
    await reserve_large_answer(sum(len(item.item) for item in stored if item is not None))
    responses: list[Item | orjson.Fragment | None] = []
    for item, each in zip(stored, expressions, strict=True):
        await before_decoding(None if item is None or each.projection is None else item.item)
        responses.append(None if item is None else project_stored(item.item, each) or None)
    return answer_of_reads(request, items, stored, responses)


def _item(get: Request, table: Table) -> NamedItem:
    try:
        return NamedItem(get["TableName"], (table, encode_key_parameter(table.spec.keys, get["Key"].tree)))
    except ApiError as error:
        return NamedItem(get["TableName"], error)


TRANSACT_GET_ITEMS: Final = Operation("TransactGetItems", SHAPE, _perform)
