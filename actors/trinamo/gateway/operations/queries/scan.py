"""Scan: reads a whole table, or one segment of it, a page at a time."""

from typing import Final

from trinamo.expressions import FILTER, PROJECTION, Expressions
from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import check_expressions_given, check_limit, check_paths
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.queries.key_ranges import check_segments, scan_range
from trinamo.gateway.operations.queries.pages import Page
from trinamo.gateway.operations.queries.sources import read_expressions, readable_table, source_of
from trinamo.model.requests.limits import SCAN_SEGMENTS_MAX
from trinamo.model.requests.scalar_shapes import Integer
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.tables.specs import table_address

SHAPE: Final = Structure(
    "ScanInput",
    members.TABLE_NAME_ALONE,
    members.SELECT,
    members.RETURN_CONSUMED_CAPACITY,
    members.PAGE_LIMIT,
    members.ATTRIBUTES_TO_GET,
    Member("Segment", Integer(0, SCAN_SEGMENTS_MAX - 1)),
    Member("TotalSegments", Integer(1, SCAN_SEGMENTS_MAX)),
    members.INDEX_NAME,
    members.CONSISTENT_READ,
    members.SCAN_FILTER,
    members.CONDITIONAL_OPERATOR,
    members.EXCLUSIVE_START_KEY,
    members.PROJECTION_EXPRESSION,
    members.FILTER_EXPRESSION,
    members.EXPRESSION_NAMES,
    members.EXPRESSION_VALUES,
)

_PARAMETERS: Final = (FILTER, PROJECTION)


def check(request: Request) -> Expressions:
    """Check a request, as far as possible without its table. Returns its expressions. Raises `ApiError`."""
    check_limit(request)
    check_expressions_given(request, _PARAMETERS)
    expressions = read_expressions(request, "ScanFilter", _PARAMETERS)
    check_segments(request)
    return expressions


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    expressions = check(request)
    address = table_address(request["TableName"], *caller)
    table = await readable_table(database, address, request.get("IndexName"))
    source = source_of(table, request, expressions, query=False)
    given = request.get("ExclusiveStartKey")
    start = None if given is None else source.start(given.tree, query=False)
    left = scan_range(request, start)
    check_paths(expressions, table, filters_table=source.index is None)
    return await Page(database.items, source, left, request, expressions, scans=True).read(database.items)


SCAN: Final = Operation("Scan", SHAPE, _perform)
