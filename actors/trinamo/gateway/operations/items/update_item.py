"""UpdateItem: changes attributes of one item or creates it, optionally on a condition."""

from typing import Final

from trinamo.expressions import CONDITION, UPDATE, Expressions, Update, check_updated_paths, compile_update
from trinamo.expressions.errors import ExpressionError, IncorrectOperand
from trinamo.expressions.parser import check_no_chained_sums
from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Table, Written
from trinamo.gateway.database import Update as UpdateWrite
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import (
    check_names_and_values,
    check_no_mixing,
    check_paths,
    check_values,
    checked_expression,
    key_names,
    read_given_expressions,
)
from trinamo.gateway.operations.common.legacy_parameters import legacy_condition, legacy_update
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.write_answers import (
    needs_old_item,
    write_answer,
    write_item,
)
from trinamo.model.requests.errors import validation
from trinamo.model.requests.shapes import Request, Structure
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.tables.specs import table_address
from trinamo.model.values.items import Item, decode_item

SHAPE: Final = Structure(
    "UpdateItemInput",
    members.TABLE_NAME_ALONE,
    members.KEY,
    members.RETURN_CONSUMED_CAPACITY,
    members.RETURN_VALUES,
    members.RETURN_ITEM_COLLECTION_METRICS,
    members.ATTRIBUTE_UPDATES,
    members.CONDITIONAL_OPERATOR,
    members.RETURN_VALUES_ON_FAILURE,
    members.EXPECTED,
    members.UPDATE_EXPRESSION,
    members.CONDITION_EXPRESSION,
    members.EXPRESSION_NAMES,
    members.EXPRESSION_VALUES,
)

_NO_ACTIONS: Final = compile_update(None, None, None)


def check(request: Request, *, in_transaction: bool = False) -> Expressions:
    """Check a request, as far as possible without its table. Returns its expressions. Raises `ApiError`."""
    check_no_mixing(request, (UPDATE, CONDITION))
    check_values(request["Key"])
    update = legacy_update(request)
    condition = legacy_condition(request)
    check_names_and_values(request, (UPDATE, CONDITION))
    expressions = read_given_expressions(request, (UPDATE, CONDITION))
    # A transaction with such a sum may be the retry of one that an earlier release committed.
    if expressions.update is not None and expressions.update.plan.compiled.chains_sums and not in_transaction:
        try:
            check_no_chained_sums(request[UPDATE])
        except ExpressionError as error:
            raise error.api_error(UPDATE) from None
    return expressions.with_legacy(update=update, condition=condition)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    expressions = check(request)
    table = await database.tables.get(table_address(request["TableName"], *caller))
    write = make_bounded_update(request, expressions, table)
    try:
        written, consumed = await write_item(database, table, write)
    except IncorrectOperand:
        if "AttributeUpdates" in request:
            raise validation("Type mismatch for attribute to update") from None
        raise
    return write_answer(request, table, written, consumed, returned_attributes(request, expressions, written))


def returned_attributes(request: Request, expressions: Expressions, written: Written) -> Item | None:
    """Return the `attributes` of `write_answer`, which are None for a PutItem or a DeleteItem."""
    wanted = request.get("ReturnValues", "NONE")
    if wanted in ("NONE", "ALL_OLD"):
        return None
    return returned_as(wanted, expressions.update or _NO_ACTIONS, request["Key"].tree, written)


def make_bounded_update(request: Request, expressions: Expressions, table: Table) -> UpdateWrite:
    """Return the write of a request, as `make_update` does. Also refuses one that assigns more than an item can hold."""
    write = make_update(request, expressions, table)
    if expressions.update is not None and "ExpressionAttributeValues" in request:
        values = request["ExpressionAttributeValues"]
        expressions.update.plan.compiled.check_assigned_size(values.tree, values.size)
    return write


def make_update(request: Request, expressions: Expressions, table: Table) -> UpdateWrite:
    """Return the write of a request. Raises `ApiError` if its key or its update does not fit the table."""
    keys, indexes = table.spec.keys, table.indexes
    attributes = request["Key"].tree
    key = encode_key_parameter(keys, attributes)
    if expressions.update is not None:
        check_updated_paths(expressions.update.targets, key_names(keys))
    check_paths(expressions, table)
    return UpdateWrite(
        key,
        attributes,
        checked_expression(expressions.update),
        checked_expression(expressions.condition),
        needs_old_item(request, table),
        () if indexes is None else indexes.keys,
    )


def returned_as(what: str, update: Update, key: Item, written: Written) -> Item | None:
    """Return the attributes for ReturnValues. The new item is computed again from the old one, as on the leader."""
    if what == "NONE" or not written.condition_met:
        return None
    old = None if written.old is None else decode_item(written.old)
    if what == "ALL_OLD":
        return old
    shown = old if what == "UPDATED_OLD" else update.apply(old, key)
    return shown if shown is None or what == "ALL_NEW" else update.touched(shown) or None


UPDATE_ITEM: Final = Operation("UpdateItem", SHAPE, _perform)
