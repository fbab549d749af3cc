"""What this process has learned about tables: their key attributes, and when it has created them.

A put decides by its item's key. So a client that lives for one request must know as much as the one that has made the table.
"""

import itertools
from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from trinamo.client.calls.operations import Operations
from trinamo.client.errors import DynamoError

ANY_TABLE: Final = ""
"""The name for a read that does not know its table, such as that of a `Schema`."""
_TABLES_MAX: Final = 4_096
tick: Final = itertools.count(1).__next__
"""Returns a greater number at each call, which orders the creation of a table and its reads."""


class TableName(NamedTuple):
    """A table as one address reaches it. `name` is no ARN."""

    name: str
    address: object = None

    @classmethod
    def of(cls, client: Operations | None, table: str) -> TableName:
        address = getattr(client, "_address", None)
        return cls(
            table.rpartition(":table/")[2], address and (address.endpoint, address.region, address.target)
        )


class _Known(NamedTuple):
    key: tuple[str, ...] | None
    learned: int
    created: int


_UNKNOWN: Final = _Known(None, 0, 0)
_known: dict[TableName, _Known] = {}


def key_of(table: TableName) -> tuple[str, ...] | None:
    """Return the key attributes of a table. They are empty if DescribeTable is denied, and None if it was not tried."""
    return _known.get(table, _UNKNOWN).key


def created(table: TableName) -> int:
    """Return the `tick` at which this process has created a table, or 0."""
    return _known.get(table, _UNKNOWN).created


def note_key(table: TableName, key: Iterable[str], *, is_new: bool = False) -> None:
    """Remember the key attributes of a table."""
    known, names = _known.get(table, _UNKNOWN), tuple(sorted(key))
    if is_new or known.key != names:
        _known.pop(table, None)
        _known[table] = _Known(names, tick(), tick() if is_new else known.created)
        if len(_known) > _TABLES_MAX:
            _known.pop(next(iter(_known)), None)


def note_description(client: Operations, operation: str, response: Mapping[str, Any]) -> None:
    """Take a response that describes a table. Another engine may leave out any part of it."""
    table = response.get("Table") or response.get("TableDescription") or {}
    if key := [part["AttributeName"] for part in table.get("KeySchema") or ()]:
        note_key(TableName.of(client, table.get("TableName", "")), key, is_new=operation == "CreateTable")


async def learn_key(client: Operations, name: str) -> tuple[str, ...]:
    """Return the key attributes of a table, which is described once. They are empty if that is denied."""
    table = TableName.of(client, name)
    if key_of(table) is None:
        try:
            response = await client.call("DescribeTable", {"TableName": name})
        except DynamoError as error:
            if error.retryable:
                raise
            response = {}
        note_key(table, [part["AttributeName"] for part in response.get("Table", {}).get("KeySchema", ())])
    return key_of(table) or ()


def forget_since(start: int) -> None:
    """Forget what was learned after a `tick`."""
    for table, known in list(_known.items()):
        if known.learned > start:
            _known.pop(table, None)
