"""ExecuteStatement on the fast path: a write, or a SELECT whose WHERE is a whole primary key.

This module is imported with the first statement, because PartiQL would slow down the start.
"""

from functools import partial

import orjson

from trinamo.access.statements import equalities
from trinamo.gateway.charging import item_charge, write_charges
from trinamo.gateway.database import Delete, Put, Table, Update, Written
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.gateway.memory_budget import SMALL_SIZE
from trinamo.gateway.operations.common.checks import key_names
from trinamo.gateway.operations.common.operation import add_if
from trinamo.gateway.operations.partiql import execute_statement, select_pages
from trinamo.gateway.operations.partiql.statements import read_plan
from trinamo.model.requests.capacity import consumed_capacity, read_units
from trinamo.model.requests.errors import ApiError
from trinamo.model.values.items import decode_item
from trinamo.partiql import SelectPlan, Statement
from trinamo.partiql.syntax import Select
from trinamo.partiql.where import may_be_key, terms_of
from trinamo.partition.state.stored import item_of, size_of
from trinamo.usage.charges import READ_UNITS, RETURNED_ITEMS, SCANNED_ITEMS, Charge, consumed_units
from trinamo.usage.meter import Meter


def reads_range(statement: Statement, table: Table) -> bool:
    """Whether it is a SELECT that does not name exactly the table's key. This spares it a plan that would not be used."""
    body = statement.body
    if not isinstance(body, Select):
        return False
    if body.where is None or not may_be_key(terms_of(body.where), table.spec.keys.attributes):
        return True
    fixed = statement.memo.get("fixed names", lambda: {name for name, _ in equalities(statement, body.where)})
    return body.source.index is not None or fixed != set(key_names(table.spec.keys))


class FastStatement:
    """One request with its plan. Raises `ApiError` or `NeedsFullValidation` if the request is invalid."""

    def __init__(self, given: ApiRequest, table: Table, meter: Meter) -> None:
        self._given, self._table, self._meter = given, table, meter
        self._request = execute_statement.SHAPE.accept(given.parameters)
        self._plan = read_plan(self._request)

    def key_or_write(self) -> bytes | Put | Update | Delete | None:
        """Return the key to read or the write to send. None if the statement reads a range."""
        if isinstance(self._plan, SelectPlan):
            return select_pages.whole_key(self._plan, self._table)
        return execute_statement.make_write(self._request, self._plan, self._table)

    def render_read(self, key: bytes, stored: object) -> bytes | None:
        """Count a SELECT and return its response. None if the read has failed, or the item may take long to send."""
        plan, table, operation = self._plan, self._table, self._given.operation
        assert isinstance(plan, SelectPlan)
        if stored is None:
            rows, size = [], 0
        elif type(stored) is bytes and len(stored) <= SMALL_SIZE:
            item, size = item_of(stored), size_of(stored)
            rows = [orjson.Fragment(item) if plan.columns is None else plan.row(decode_item(item))]
        else:
            return None
        units = read_units(size, consistent=self._request.get("ConsistentRead", False))
        charges = partial(_read_charges, table, key, units, len(rows))
        self._meter.count_alike(operation, (table.table_id, operation, units, len(rows)), key, charges)
        self._given.receipt = units, table.spec.keys
        response: dict[str, object] = {"Items": rows}
        requested = self._request.get("ReturnConsumedCapacity")
        add_if(response, "ConsumedCapacity", consumed_capacity(plan.source.table, units, requested))
        return orjson.dumps(response)

    def render_write(self, write: Put | Update | Delete, written: Written) -> bytes:
        """Count a write and return its response. Raises `ApiError` if its condition was false."""
        assert not isinstance(self._plan, SelectPlan)
        table, meter = self._table, self._meter
        consumed, charges = write_charges(table, write, written)
        self._given.receipt = consumed_units(charges), table.spec.keys
        count = partial(meter.count, meter.now(), self._given.operation, table.address, charges)
        try:
            response = execute_statement.write_answer(self._request, self._plan, write, written, consumed)
        except ApiError as error:
            count(error)
            raise
        count(None)
        return response


def _read_charges(table: Table, key: bytes, units: float, count: int) -> list[Charge]:
    """A SELECT counts as a page, also if it reads only one key."""
    read = item_charge(table, READ_UNITS, (key,), (units,))
    return [read, Charge(read.resource, SCANNED_ITEMS, count), Charge(read.resource, RETURNED_ITEMS, count)]
