"""GetItem: reads one item, strongly or eventually consistent."""

from typing import Any, Final

import orjson

from trinamo.expressions import PROJECTION, Expressions
from trinamo.gateway.caller import Caller
from trinamo.gateway.charging import charge_read, charge_refusal
from trinamo.gateway.database import Database, StoredItem, Table
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import (
    NO_EXPRESSIONS,
    PLAIN_MEMBERS,
    check_expressions_given,
    check_paths,
    check_values,
    project_stored,
    read_given_expressions,
)
from trinamo.gateway.operations.common.legacy_parameters import legacy_projection
from trinamo.gateway.operations.common.operation import Operation, add_if
from trinamo.gateway.operations.common.pauses import before_decoding
from trinamo.gateway.operations.common.read_sizes import with_charged_size
from trinamo.model.requests.capacity import consumed_capacity, read_units
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.shapes import Request, Structure
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.tables.specs import table_address

SHAPE: Final = Structure(
    "GetItemInput",
    members.KEY,
    members.TABLE_NAME,
    members.RETURN_CONSUMED_CAPACITY,
    members.ATTRIBUTES_TO_GET,
    members.CONSISTENT_READ,
    members.PROJECTION_EXPRESSION,
    members.EXPRESSION_NAMES,
)


def check(request: Request) -> Expressions:
    """Check a request, as far as possible without its table. Returns its expressions. Raises `ApiError`."""
    if PLAIN_MEMBERS.issuperset(request) and request["Key"].error is None:
        return NO_EXPRESSIONS
    check_expressions_given(request, (PROJECTION,))
    projection = legacy_projection(request)
    check_values(request["Key"])
    return read_given_expressions(request, (PROJECTION,)).with_legacy(projection=projection)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    expressions = check(request)
    table = await database.tables.get(table_address(request["TableName"], *caller))
    key = make_key(request, expressions, table)
    stored, _ = await read_item(database, table, key, consistent=request.get("ConsistentRead", False))
    if stored is None:
        return render(request, expressions, None, 0)
    if expressions.projection is not None:
        await before_decoding(stored.item)
    return render(request, expressions, stored.item, stored.size)


async def read_item(
    database: Database, table: Table, key: bytes, *, consistent: bool
) -> tuple[StoredItem | None, float]:
    """Read an item and charge for it. Returns it with the units."""
    try:
        stored = await database.items.get(table, key, consistent=consistent)
    except ApiError as error:
        charge_refusal(table, error, (key,), writes=False)
        raise
    stored = await with_charged_size(table, stored)
    units = read_units(0 if stored is None else stored.size, consistent=consistent)
    charge_read(table, key, units)
    return stored, units


def make_key(request: Request, expressions: Expressions, table: Table) -> bytes:
    """Return the encoded key of a request. Raises `ApiError` if the key or the projection does not fit the table."""
    if expressions is not NO_EXPRESSIONS:
        check_paths(expressions, table)
    return encode_key_parameter(table.spec.keys, request["Key"].tree)


def render(request: Request, expressions: Expressions, item: bytes | None, size: int) -> bytes:
    """Return the answer for an encoded item and its size; None and 0 if there is no item."""
    requested = request.get("ReturnConsumedCapacity")
    if item is not None and expressions.projection is None and requested is None:
        return b'{"Item":' + item + b"}"
    answer: dict[str, Any] = {}
    if item is not None:
        answer["Item"] = project_stored(item, expressions)
    if requested is not None:
        units = read_units(size, consistent=request.get("ConsistentRead", False))
        add_if(answer, "ConsumedCapacity", consumed_capacity(request["TableName"], units, requested))
    return orjson.dumps(answer)


GET_ITEM: Final = Operation("GetItem", SHAPE, _perform)
