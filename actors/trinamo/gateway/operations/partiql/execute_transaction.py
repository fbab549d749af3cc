"""ExecuteTransaction: up to 100 statements that each read one item, or each write or check one. They succeed together
or not at all.

An invalid statement refuses the whole request, and the error names its position. What a table's keys or a stored item
do not allow is a cancellation reason, and so is a missing table.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Final

import attrs

from trinamo.expressions import check_key_paths
from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Action, Check, Database, Delete, Put, Table, Update, Written
from trinamo.gateway.operations.common import members
from trinamo.gateway.operations.common.checks import key_names
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.pauses import before_decoding
from trinamo.gateway.operations.common.several_tables import check_different_items, find_tables, key_in
from trinamo.gateway.operations.common.write_answers import failed_condition, needs_old_item
from trinamo.gateway.operations.partiql.statements import (
    PARAMETERS,
    STATEMENT,
    check_inserted,
    check_where_paths,
    read_parameters,
    write_of,
)
from trinamo.gateway.operations.transactions.actions import (
    CLIENT_REQUEST_TOKEN,
    NamedAction,
    NamedItem,
    answer_of_reads,
    check_no_empty_key,
    check_one_region,
    read_items,
    write_items,
)
from trinamo.model.requests.errors import ApiError, duplicate_item, several_operations_on_item, validation
from trinamo.model.requests.limits import TRANSACTION_ITEMS_MAX
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.tables.keys import KeySchema, encode_key_parameter
from trinamo.model.values.items import Item, decode_item
from trinamo.partiql import (
    DeletePlan,
    ExistsPlan,
    InsertPlan,
    SelectPlan,
    UpdatePlan,
    WritePlan,
    parse,
    transaction_plan,
)

SHAPE: Final = Structure(
    "ExecuteTransactionInput",
    CLIENT_REQUEST_TOKEN,
    members.RETURN_CONSUMED_CAPACITY,
    Member(
        "TransactStatements",
        List(
            Structure("ParameterizedStatement", STATEMENT, PARAMETERS, members.RETURN_VALUES_ON_FAILURE),
            1,
            TRANSACTION_ITEMS_MAX,
        ),
        required=True,
    ),
)


@attrs.frozen
class _Read:
    """A statement that reads an item. `request` has the options of the single statement."""

    position: int
    request: Request
    plan: SelectPlan

    def key(self, keys: KeySchema) -> Item:
        """Return the key that the WHERE specifies. Raises `ApiError` if it does not specify the key alone."""
        key = self.plan.only_key(keys.attributes)
        if key is None:
            raise validation(
                "Select statements within ExecuteTransaction must specify the primary key in the where clause."
            )
        check_key_paths(self.plan.paths, key_names(keys))
        return key

    def on(self, table: Table | ApiError) -> NamedItem:
        """Return the item on its table."""
        name = self.plan.source.table
        if isinstance(table, ApiError):
            return NamedItem(name, table)
        try:
            key = encode_key_parameter(table.spec.keys, self.key(table.spec.keys))
        except ApiError as error:
            return NamedItem(name, error)
        return NamedItem(name, (table, key))


@attrs.frozen
class _Write:
    """A statement that writes or checks an item. `request` has the options of the single statement."""

    position: int
    request: Request
    plan: WritePlan | ExistsPlan

    def key(self, keys: KeySchema) -> Item:
        """Return the key attributes of the item. Raises `ApiError` if the WHERE does not specify them."""
        if isinstance(self.plan, InsertPlan):
            check_no_empty_key(keys, self.plan.item.tree)
            return key_in(keys, self.plan.item.tree)
        key, _ = self.plan.key_and_condition(keys.attributes)
        check_no_empty_key(keys, key)
        return key

    def check_no_empty_index_key(self, table: Table) -> None:
        if table.indexes is None:
            return
        if isinstance(self.plan, InsertPlan):
            table.indexes.check_no_empty_key(self.plan.item.tree)
        elif isinstance(self.plan, UpdatePlan):
            table.indexes.check_no_empty_key(self.plan.update.constants, of_update=True)

    def on(self, table: Table | ApiError) -> NamedAction:
        """Return the action on its table."""
        action: Action | ApiError
        try:
            action = table if isinstance(table, ApiError) else Action(table, self._write(table))
        except ApiError as error:
            action = error
        return NamedAction(self.plan.source.table, action, self._failure, "Statement", self.request)

    def _write(self, table: Table) -> Put | Update | Delete | Check:
        return_old = needs_old_item(self.request, table)
        if not isinstance(self.plan, ExistsPlan):
            return write_of(self.plan, table, return_old=return_old)
        key, condition = self.plan.key_and_condition(table.spec.keys.attributes)
        check_where_paths(self.plan, table)
        return Check(encode_key_parameter(table.spec.keys, key), condition, return_old)

    def _failure(self, result: Written) -> ApiError:
        return (
            duplicate_item() if isinstance(self.plan, InsertPlan) else failed_condition(self.request, result)
        )


def check(request: Request) -> tuple[list[_Read], list[_Write]]:
    """Check a request, as far as possible without its tables. Returns its statements: all read, or all write."""
    reads, writes = [], []
    for position, statement in enumerate(request["TransactStatements"]):
        parameters = read_parameters(statement)
        with _named_in_errors(position):
            plan = transaction_plan(parse(statement["Statement"]), parameters)
            if isinstance(plan, InsertPlan):
                check_inserted(plan)
            if isinstance(plan, UpdatePlan | DeletePlan) and plan.returning is not None:
                raise validation("RETURNING clause is not supported in ExecuteTransaction.")
            if plan.source.index is not None:
                raise validation("Reads on indices are not supported within transactions.")
        if isinstance(plan, SelectPlan):
            reads.append(_Read(position, statement, plan))
        else:
            writes.append(_Write(position, statement, plan))
    if reads and writes:
        raise validation(
            "ExecuteTransaction API does not support both read and write operations in the same request."
        )
    return reads, writes


@contextmanager
def _named_in_errors(position: int) -> Iterator[None]:
    """Name the position of a statement in a validation error."""
    try:
        yield
    except ApiError as error:
        raise validation(f"Validation failed in TransactStatements[{position}]: {error.message}") from None


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    reads, writes = check(request)
    statements: Sequence[_Read | _Write] = reads or writes
    tables = await find_tables(database, caller, (each.plan.source.table for each in statements))
    check_one_region(database, caller, tables)
    items = []
    for each in statements:
        table = tables[each.plan.source.table]
        if isinstance(table, Table):
            with _named_in_errors(each.position):
                items.append((each.plan.source.table, each.key(table.spec.keys)))
                if isinstance(each, _Write):
                    each.check_no_empty_index_key(table)
    check_different_items(tables, items, several_operations_on_item)
    if reads:
        return await _read(
            database, request, [each.on(tables[each.plan.source.table]) for each in reads], reads
        )
    actions = [each.on(tables[each.plan.source.table]) for each in writes]
    return await write_items(database, caller, request, actions, {"Responses": []})


async def _read(
    database: Database, request: Request, items: Sequence[NamedItem], reads: Sequence[_Read]
) -> bytes:
    stored = await read_items(database, items)
    rows: list[Item | None] = []
    for each, found in zip(reads, stored, strict=True):
        await before_decoding(None if found is None else found.item)
        rows.append(None if found is None else each.plan.row(decode_item(found.item)))
    return answer_of_reads(request, items, stored, rows)


EXECUTE_TRANSACTION: Final = Operation("ExecuteTransaction", SHAPE, _perform)
