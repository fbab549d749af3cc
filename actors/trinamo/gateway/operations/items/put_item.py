"""PutItem: creates or replaces one item, optionally on a condition."""

from typing import Final

from trinamo.expressions import CONDITION, Expressions
from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Put, Table
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import (
    NO_EXPRESSIONS,
    PLAIN_MEMBERS,
    check_paths,
    check_returns_old_or_nothing,
    check_values,
    checked_expression,
    read_expressions,
)
from trinamo.gateway.operations.common.legacy_parameters import legacy_condition
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.several_tables import find_tables
from trinamo.gateway.operations.common.write_answers import needs_old_item, write_answer, write_item
from trinamo.model.requests.errors import ApiError, ItemTooLarge, Reworded, resource_not_found
from trinamo.model.requests.limits import ITEM_SIZE_MAX
from trinamo.model.requests.shapes import Request, Structure
from trinamo.model.tables.keys import encode_put_key
from trinamo.model.tables.specs import table_address
from trinamo.model.values.items import encode_item

SHAPE: Final = Structure(
    "PutItemInput",
    members.TABLE_NAME_ALONE,
    members.ITEM,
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
    check_values(request["Item"])
    expressions = NO_EXPRESSIONS
    if not PLAIN_MEMBERS.issuperset(request):
        expressions = read_expressions(request, (CONDITION,))
        check_returns_old_or_nothing(request)
        expressions = expressions.with_legacy(condition=legacy_condition(request))
    if request["Item"].size > ITEM_SIZE_MAX:
        raise ItemTooLarge()
    return expressions


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    try:
        expressions = check(request)
    except ItemTooLarge as error:
        [found] = (await find_tables(database, caller, [request["TableName"]])).values()
        if isinstance(found, ApiError):
            raise Reworded(error, resource_not_found()) from None
        raise
    table = await database.tables.get(table_address(request["TableName"], *caller))
    put = make_put(request, expressions, table)
    written, consumed = await write_item(database, table, put, request["Item"].tree)
    return write_answer(request, table, written, consumed)


def make_put(request: Request, expressions: Expressions, table: Table) -> Put:
    """Return the write of a request. Raises `ApiError` if the item does not fit the table."""
    item, indexes = request["Item"], table.indexes
    condition = None
    if expressions is not NO_EXPRESSIONS:
        check_paths(expressions, table)
        condition = checked_expression(expressions.condition)
    key = encode_put_key(table.spec.keys, item.tree)
    if indexes is not None:
        indexes.check_put(item.tree, item.size)
    return Put(key, encode_item(item.tree), item.size, condition, needs_old_item(request, table))


PUT_ITEM: Final = Operation("PutItem", SHAPE, _perform)
