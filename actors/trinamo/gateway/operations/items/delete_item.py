"""DeleteItem: deletes one item if it exists, optionally on a condition."""

from typing import Final

from trinamo.expressions import CONDITION, Expressions
from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Delete, Table
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import (
    check_expressions_given,
    check_paths,
    check_returns_old_or_nothing,
    check_values,
    checked_expression,
    read_given_expressions,
)
from trinamo.gateway.operations.common.legacy_parameters import legacy_condition
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.write_answers import needs_old_item, write_answer, write_item
from trinamo.model.requests.shapes import Request, Structure
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.tables.specs import table_address

SHAPE: Final = Structure(
    "DeleteItemInput",
    members.TABLE_NAME_ALONE,
    members.KEY,
    members.RETURN_CONSUMED_CAPACITY,
    members.RETURN_VALUES,
    members.RETURN_ITEM_COLLECTION_METRICS,
    members.CONDITIONAL_OPERATOR,
    members.RETURN_VALUES_ON_FAILURE,
    members.EXPECTED,
    members.CONDITION_EXPRESSION,
    members.EXPRESSION_NAMES,
    members.EXPRESSION_VALUES,
)


def check(request: Request) -> Expressions:
    """Check a request, as far as possible without its table. Returns its expressions. Raises `ApiError`."""
    check_expressions_given(request, (CONDITION,))
    check_values(request["Key"])
    expressions = read_given_expressions(request, (CONDITION,))
    check_returns_old_or_nothing(request)
    return expressions.with_legacy(condition=legacy_condition(request))


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    expressions = check(request)
    table = await database.tables.get(table_address(request["TableName"], *caller))
    delete = make_delete(request, expressions, table)
    written, consumed = await write_item(database, table, delete)
    return write_answer(request, table, written, consumed)


def make_delete(request: Request, expressions: Expressions, table: Table) -> Delete:
    """Return the write of a request. Raises `ApiError` if the key does not fit the table."""
    check_paths(expressions, table)
    key = encode_key_parameter(table.spec.keys, request["Key"].tree)
    return Delete(key, checked_expression(expressions.condition), needs_old_item(request, table))


DELETE_ITEM: Final = Operation("DeleteItem", SHAPE, _perform)
