"""Query: reads items of one partition value in the order of their sort keys, a page at a time."""

from typing import Final

from trinamo.expressions import FILTER, KEY_CONDITION, PROJECTION, Expressions, check_filter_paths
from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Items, Table
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import (
    check_expressions_given,
    check_limit,
    check_paths,
    read_given_expressions,
)
from trinamo.gateway.operations.common.legacy_parameters import legacy_key_condition
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.queries.key_ranges import query_range
from trinamo.gateway.operations.queries.pages import Page
from trinamo.gateway.operations.queries.sources import read_expressions, readable_table, source_of
from trinamo.model.requests.errors import validation
from trinamo.model.requests.scalar_shapes import Boolean
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.tables.specs import table_address

SHAPE: Final = Structure(
    "QueryInput",
    members.TABLE_NAME_ALONE,
    members.SELECT,
    members.RETURN_CONSUMED_CAPACITY,
    members.PAGE_LIMIT,
    members.ATTRIBUTES_TO_GET,
    members.INDEX_NAME,
    members.CONSISTENT_READ,
    members.KEY_CONDITIONS,
    members.QUERY_FILTER,
    members.CONDITIONAL_OPERATOR,
    Member("ScanIndexForward", Boolean()),
    members.EXCLUSIVE_START_KEY,
    members.PROJECTION_EXPRESSION,
    members.FILTER_EXPRESSION,
    members.KEY_CONDITION_EXPRESSION,
    members.EXPRESSION_NAMES,
    members.EXPRESSION_VALUES,
)

_PARAMETERS: Final = (FILTER, PROJECTION, KEY_CONDITION)
_READING_ORDER: Final = (KEY_CONDITION, FILTER, PROJECTION)
_PLAIN_MEMBERS: Final = frozenset(
    {"TableName", "IndexName", "Limit", "ConsistentRead", "ScanIndexForward", "ReturnConsumedCapacity"}
    | {*_PARAMETERS, "ExpressionAttributeNames", "ExpressionAttributeValues"}
)
"""Most requests have no other members: no legacy parameter, no Select and no start key."""


def check(request: Request) -> Expressions:
    """Check a request, as far as possible without its table. Returns its expressions. Raises `ApiError`."""
    check_limit(request)
    check_expressions_given(request, _PARAMETERS)
    if _PLAIN_MEMBERS.issuperset(request):
        expressions = read_given_expressions(request, _READING_ORDER)
    else:
        expressions = read_expressions(request, "QueryFilter", _READING_ORDER)
        expressions = expressions.with_legacy(key_terms=legacy_key_condition(request))
    if not expressions.has_key_condition:
        raise validation(
            "Either the KeyConditions or KeyConditionExpression parameter must be specified in the request."
        )
    expressions.check_key_condition()
    return expressions


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    expressions = check(request)
    address = table_address(request["TableName"], *caller)
    table = await readable_table(database, address, request.get("IndexName"))
    return await make_page(database.items, request, expressions, table).read(database.items)


def make_page(items: Items, request: Request, expressions: Expressions, table: Table) -> Page:
    """Return the page of a request, which is not read yet. Raises `ApiError` if the request does not fit the table."""
    source = source_of(table, request, expressions, query=True)
    partition, sort = source.partition, source.sort
    start = None
    given = request.get("ExclusiveStartKey")
    if given is not None:
        expressions.check_partition_terms(partition, sort)
        start = source.start(given.tree, query=True)
    condition = expressions.key_condition(partition, sort)
    if expressions.filter is not None:
        named = "QueryFilter" if "QueryFilter" in request else "Filter Expression"
        check_filter_paths(named, expressions.filter.paths, source.key_names)
    if expressions.filter is not None or expressions.projection is not None:
        check_paths(expressions, table, filters_table=source.index is None)
    forward: bool = request.get("ScanIndexForward", True)
    one_row = start is not None and source.index is None and (condition.operator == "=" or not sort)
    left = query_range(partition, condition, start, forward=forward, one_row=one_row)
    return Page(items, source, left, request, expressions, forward=forward)


QUERY: Final = Operation("Query", SHAPE, _perform)
