"""The common part of ExecuteStatement, BatchExecuteStatement and ExecuteTransaction: turns statements into plans, and
plans into writes.

A plan (`trinamo.partiql`) is made without the table. With the table it becomes a write like that of PutItem, UpdateItem
or DeleteItem. Order of checks: values of parameters, the statement's syntax, literals, the size of an item; then the
table, its keys, and the stored item.
"""

from collections.abc import Collection, Mapping
from typing import Final

from trinamo.expressions import check_key_paths, check_updated_paths
from trinamo.gateway.database import Delete, Put, Table, Update, Written
from trinamo.gateway.operations.common.checks import check_values, key_names
from trinamo.gateway.operations.items.update_item import returned_as
from trinamo.model.requests.errors import (
    ItemTooLarge,
    conditional_check_failed,
    duplicate_item,
    validation,
)
from trinamo.model.requests.limits import ITEM_SIZE_MAX
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import List, Member, OneAttribute, Request
from trinamo.model.tables.keys import encode_key_parameter, encode_put_key
from trinamo.model.values.items import TOO_DEEP, AttributeValue, Item, decode_item, encode_item
from trinamo.partiql import (
    STATEMENT_LENGTH_MAX,
    DeletePlan,
    ExistsPlan,
    Image,
    InsertPlan,
    Plan,
    UpdatePlan,
    WritePlan,
    parse,
    plan,
)

STATEMENT: Final = Member("Statement", String(1, STATEMENT_LENGTH_MAX), required=True)
PARAMETERS: Final = Member("Parameters", List(OneAttribute(), 1))

_RETURN_VALUES: Final[Mapping[Image, str]] = {
    "ALL OLD": "ALL_OLD",
    "MODIFIED OLD": "UPDATED_OLD",
    "ALL NEW": "ALL_NEW",
    "MODIFIED NEW": "UPDATED_NEW",
}


def read_plan(request: Request) -> Plan:
    """Check a request, as far as possible without its table. Returns the plan of its statement. Raises `ApiError`."""
    parameters = read_parameters(request)
    found = plan(parse(request["Statement"]), parameters)
    if isinstance(found, InsertPlan):
        check_inserted(found)
    return found


def read_parameters(request: Request) -> list[AttributeValue]:
    """Return the values of the parameters of a statement. Raises `ApiError` for an invalid one."""
    parameters = request.get("Parameters", ())
    for parameter in parameters:
        if parameter.error is not None and parameter.error.nested_too_deep:
            raise validation(TOO_DEEP.partition(":")[0])
        check_values(parameter)
    return [parameter.tree["value"] for parameter in parameters]


def check_inserted(plan: InsertPlan) -> None:
    """Check the values and the size of an item to insert. Raises `ApiError`."""
    check_values(plan.item)
    if plan.item.size > ITEM_SIZE_MAX:
        raise ItemTooLarge()


def write_of(plan: WritePlan, table: Table, *, return_old: bool = False) -> Put | Update | Delete:
    """Return the write of a statement. Raises `ApiError` if it does not fit the table.

    With `return_old` the result has the old item, even if the statement does not return it.
    """
    keys, indexes = table.spec.keys, table.indexes
    match plan:
        case InsertPlan(item=item):
            key = encode_put_key(keys, item.tree)
            if indexes is not None:
                indexes.check_put(item.tree, item.size)
            absent = plan.condition(keys.attributes)
            return Put(key, encode_item(item.tree), item.size, absent, return_old)
        case UpdatePlan():
            return _update_of(plan, table, return_old=return_old)
        case DeletePlan():
            attributes, condition = plan.key_and_condition(keys.attributes)
            key = encode_key_parameter(keys, attributes)
            check_where_paths(plan, table)
            return_old = return_old or plan.returning is not None
            return Delete(key, condition, return_old)


def _update_of(plan: UpdatePlan, table: Table, *, return_old: bool) -> Update:
    keys, indexes = table.spec.keys, table.indexes
    attributes, condition = plan.key_and_condition(keys.attributes)
    key = encode_key_parameter(keys, attributes)
    check_updated_paths(plan.update.targets, key_names(keys))
    check_key_paths(plan.update.plan.paths, key_names(keys), _index_key_names(table))
    check_where_paths(plan, table)
    return Update(
        key,
        attributes,
        plan.checked_update,
        condition,
        return_old or plan.returning is not None,
        () if indexes is None else indexes.keys,
    )


def check_where_paths(plan: UpdatePlan | DeletePlan | ExistsPlan, table: Table) -> None:
    """Check that no document path in a WHERE leads into a key attribute. Raises `ApiError`."""
    if plan.where is not None:
        check_key_paths(plan.where.condition.paths, key_names(table.spec.keys), _index_key_names(table))


def _index_key_names(table: Table) -> Collection[str]:
    return () if table.indexes is None else table.indexes.key_names


def check_met(plan: WritePlan, written: Written, *, show_old: bool = False) -> None:
    """Check that the condition of a statement was true. Raises `ApiError`, with the old item if `show_old`."""
    if written.condition_met:
        return
    if isinstance(plan, InsertPlan):
        raise duplicate_item()
    old = decode_item(written.old) if show_old and written.old is not None else None
    raise conditional_check_failed(old)


def returned_attributes(plan: WritePlan, write: Put | Update | Delete, written: Written) -> Item | None:
    """Return the attributes of the RETURNING clause, None if there are none. The condition must have been true."""
    match plan, write:
        case UpdatePlan(returning=str() as what), Update(attributes=attributes):
            return returned_as(_RETURN_VALUES[what], plan.update, attributes, written)
        case DeletePlan(returning=str()), _:
            return None if written.old is None else decode_item(written.old)
        case _:
            return None
