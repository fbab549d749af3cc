"""ExecuteStatement: a PartiQL statement that reads a page or writes one item."""

from typing import Any, Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Delete, Put, Table, Update, Written
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.operation import Operation, add_if
from trinamo.gateway.operations.common.write_answers import write_item
from trinamo.gateway.operations.partiql.next_tokens import position_of
from trinamo.gateway.operations.partiql.select_pages import check_index_key, select_page
from trinamo.gateway.operations.partiql.statements import (
    PARAMETERS,
    STATEMENT,
    check_met,
    read_plan,
    returned_attributes,
    write_of,
)
from trinamo.gateway.operations.queries.sources import readable_table
from trinamo.model.requests.capacity import ConsumedCapacity
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.scalar_shapes import Integer, String
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.tables.specs import table_address
from trinamo.partiql import NEXT_TOKEN_LENGTH_MAX, InsertPlan, SelectPlan, WritePlan
from trinamo.partiql.errors import UnexpectedComponent
from trinamo.partiql.plans import check_key_types

SHAPE: Final = Structure(
    "ExecuteStatementInput",
    STATEMENT,
    PARAMETERS,
    members.CONSISTENT_READ,
    Member("NextToken", String(1, NEXT_TOKEN_LENGTH_MAX)),
    members.RETURN_CONSUMED_CAPACITY,
    Member("Limit", Integer(1)),
    members.RETURN_VALUES_ON_FAILURE,
)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    try:
        plan = read_plan(request)
    except UnexpectedComponent as error:
        # DynamoDB reports a multi-attribute key before this error, and a missing table after it.
        if error.source is not None and error.source.index is not None:
            try:
                table = await database.tables.get(table_address(error.source.table, *caller))
            except ApiError:
                raise error from None
            check_index_key(table, error.source.index)
        raise
    position = position_of(request)
    if not isinstance(plan, SelectPlan):
        return await _write(database, caller, request, plan)
    address = table_address(plan.source.table, *caller)
    table = await readable_table(database, address, plan.source.index)
    return await select_page(database, table, plan, request, position)


async def _write(database: Database, caller: Caller, request: Request, plan: WritePlan) -> bytes:
    table = await database.tables.get(table_address(plan.source.table, *caller))
    write = make_write(request, plan, table)
    written, consumed = await write_item(database, table, write)
    return write_answer(request, plan, write, written, consumed)


def make_write(request: Request, plan: WritePlan, table: Table) -> Put | Update | Delete:
    """Return the write of a request. Raises `ApiError` if it does not fit the table."""
    try:
        return write_of(plan, table, return_old=_shows_old(request) or table.indexes is not None)
    except ApiError:
        # Only after an error, so that valid writes do not pay for it.
        if not isinstance(plan, InsertPlan):
            check_key_types(plan, table.spec.keys.attributes)
        raise


def _shows_old(request: Request) -> bool:
    return request.get("ReturnValuesOnConditionCheckFailure") == "ALL_OLD"


def write_answer(
    request: Request,
    plan: WritePlan,
    write: Put | Update | Delete,
    written: Written,
    consumed: ConsumedCapacity,
) -> bytes:
    """Return the response to a write. Raises `ApiError` if its condition was false."""
    check_met(plan, written, show_old=_shows_old(request))
    item = returned_attributes(plan, write, written)
    answer: dict[str, Any] = {"Items": [] if item is None else [item]}
    requested = request.get("ReturnConsumedCapacity")
    add_if(answer, "ConsumedCapacity", consumed.render(plan.source.table, requested))
    return orjson.dumps(answer)


EXECUTE_STATEMENT: Final = Operation("ExecuteStatement", SHAPE, _perform)
