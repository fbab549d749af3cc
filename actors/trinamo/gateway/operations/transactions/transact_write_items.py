"""TransactWriteItems: up to 100 writes and condition checks of several tables, all of them or none.

The checks are those of the single operations, one action after another, and then those that need the tables.
"""

from collections.abc import Callable
from functools import partial
from typing import Final

import attrs

from trinamo.base import immutable
from trinamo.expressions import Expressions
from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Action, Check, Database, Delete, Put, Table, Update
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.several_tables import (
    check_different_items,
    find_tables,
    key_in,
    without_errors,
)
from trinamo.gateway.operations.common.write_answers import failed_condition
from trinamo.gateway.operations.items import delete_item, put_item, update_item
from trinamo.gateway.operations.transactions.actions import (
    CLIENT_REQUEST_TOKEN,
    NamedAction,
    check_no_empty_key,
    check_one_region,
    without_idle_placeholders,
    write_items,
)
from trinamo.gateway.operations.transactions.deep_values import cut_deep_values
from trinamo.model.requests.errors import (
    ApiError,
    several_operations_on_item,
    transaction_canceled,
    validation,
)
from trinamo.model.requests.limits import TRANSACTION_ITEMS_MAX
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.requests.violations import Violation, not_one_action, violations_error
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.values.items import TOO_DEEP, Item

_CONDITION: Final = (
    members.EXPRESSION_NAMES,
    members.EXPRESSION_VALUES,
    members.RETURN_VALUES_ON_FAILURE,
)


class _Input(Structure):
    def error_of(self, request: Request, violations: list[Violation]) -> ApiError:
        return violations_error(violations, has_empty_action={} in request.get("TransactItems", ()))


SHAPE: Final = _Input(
    "TransactWriteItemsInput",
    CLIENT_REQUEST_TOKEN,
    members.RETURN_CONSUMED_CAPACITY,
    members.RETURN_ITEM_COLLECTION_METRICS,
    Member(
        "TransactItems",
        List(
            Structure(
                "TransactWriteItem",
                Member(
                    "ConditionCheck",
                    Structure(
                        "ConditionCheck",
                        members.KEY,
                        members.TABLE_NAME,
                        attrs.evolve(members.CONDITION_EXPRESSION, required=True),
                        *_CONDITION,
                    ),
                ),
                Member(
                    "Put",
                    Structure(
                        "Put", members.ITEM, members.TABLE_NAME, members.CONDITION_EXPRESSION, *_CONDITION
                    ),
                ),
                Member(
                    "Delete",
                    Structure(
                        "Delete", members.KEY, members.TABLE_NAME, members.CONDITION_EXPRESSION, *_CONDITION
                    ),
                ),
                Member(
                    "Update",
                    Structure(
                        "Update",
                        members.KEY,
                        attrs.evolve(members.UPDATE_EXPRESSION, required=True),
                        members.TABLE_NAME,
                        members.CONDITION_EXPRESSION,
                        *_CONDITION,
                    ),
                ),
            ),
            1,
            TRANSACTION_ITEMS_MAX,
        ),
        required=True,
    ),
)

_CHECKS: Final[dict[str, Callable[[Request], Expressions]]] = {
    "ConditionCheck": delete_item.check,
    "Put": put_item.check,
    "Delete": delete_item.check,
    "Update": partial(update_item.check, in_transaction=True),
}


@immutable
class _Requested:
    """An action as the request has it. `request` has the members of the single operation."""

    kind: str
    request: Request
    expressions: Expressions
    has_deep_value: bool
    table: str
    attributes: Item
    """The attributes of the item that the request specifies, with its key."""

    def key(self, table: Table | ApiError) -> Item:
        """Return the key attributes of the item, {} for a Put if they are unknown or incomplete."""
        if self.kind != "Put":
            return self.attributes
        return {} if isinstance(table, ApiError) else key_in(table.spec.keys, self.attributes)

    def has_valid_key(self, table: Table) -> bool:
        """Whether the primary key fits the table."""
        try:
            encode_key_parameter(table.spec.keys, self.key(table))
        except ApiError:
            return False
        return True

    def check_no_empty_keys(self, table: Table) -> None:
        """Check the keys of the table and of its indexes. Raises `ApiError`."""
        check_no_empty_key(table.spec.keys, self.attributes)
        if table.indexes is None:
            return
        if self.kind == "Put":
            table.indexes.check_no_empty_key(self.attributes)
        elif self.expressions.update is not None:
            table.indexes.check_no_empty_key(self.expressions.update.constants, of_update=True)

    def on(self, table: Table) -> NamedAction:
        """Return the action on its table."""
        action: Action | ApiError
        try:
            action = Action(table, self._write(table))
        except ApiError as error:
            action = error
        failure = partial(failed_condition, self.request)
        return NamedAction(self.table, action, failure, self.kind, self.request)

    def _write(self, table: Table) -> Put | Delete | Update | Check:
        if self.kind == "Put":
            return put_item.make_put(self.request, self.expressions, table)
        if self.kind == "Update":
            if self.has_deep_value:
                raise validation(TOO_DEEP)
            return update_item.make_update(self.request, self.expressions, table)
        delete = delete_item.make_delete(self.request, self.expressions, table)
        if self.kind == "Delete":
            return delete
        assert delete.condition is not None, "a ConditionCheck has a condition"
        return Check(delete.key, delete.condition, delete.return_old)


def check(request: Request) -> list[_Requested]:
    """Check a request, as far as possible without its tables. Returns its actions. Raises `ApiError`."""
    actions = []
    for element in request["TransactItems"]:
        if len(element) != 1:
            raise not_one_action(len(element))
        [(kind, action)] = element.items()
        if kind != "Update":
            action = without_idle_placeholders(action, "ConditionExpression")
        values = action.get(members.EXPRESSION_VALUES.name)
        has_deep_value = values is not None and values.error is not None and values.error.nested_too_deep
        if has_deep_value and kind in ("Update", "ConditionCheck"):
            action = {**action, members.EXPRESSION_VALUES.name: cut_deep_values(values)}
        expressions, item = _CHECKS[kind](action), action["Item" if kind == "Put" else "Key"].tree
        actions.append(_Requested(kind, action, expressions, has_deep_value, action["TableName"], item))
    return actions


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    requested = check(request)
    found = await find_tables(database, caller, [each.table for each in requested])
    check_one_region(database, caller, found)
    keys = [(each.table, each.key(found[each.table])) for each in requested]
    check_different_items(found, keys, several_operations_on_item)
    tables = without_errors(found)
    for each in requested:
        each.check_no_empty_keys(tables[each.table])
    actions = [each.on(tables[each.table]) for each in requested]
    errors = [each.action if isinstance(each.action, ApiError) else None for each in actions]
    if any(errors) and not all(each.has_valid_key(tables[each.table]) for each in requested):
        raise transaction_canceled(errors)  # observed: no item is read
    # Only a changed value was observed to be a mismatch. Hooks and proxies add this parameter if it is absent.
    capacity = request.get("ReturnConsumedCapacity", "")
    metrics = request.get("ReturnItemCollectionMetrics", "NONE")
    return await write_items(database, caller, request, actions, {}, metrics, capacity)


TRANSACT_WRITE_ITEMS: Final = Operation("TransactWriteItems", SHAPE, _perform)
