"""What the rules read: a request that has succeeded, its answer, and the keys and indexes of its tables."""

from collections.abc import Hashable, Iterator, Mapping
from functools import cached_property
from typing import Any, Final, Literal, NamedTuple

import attrs
import orjson

from trinamo.expressions.syntax import Path
from trinamo.model.tables.specs import TableAddress, table_address
from trinamo.model.values.items import Item
from trinamo.model.values.numbers import canonical

Tree = dict[str, Any]
Kind = Literal["Get", "Put", "Update", "Delete", "ConditionCheck"]

_SINGLE: Final[dict[str, Kind]] = {
    "GetItem": "Get",
    "PutItem": "Put",
    "UpdateItem": "Update",
    "DeleteItem": "Delete",
}
_BATCHED: Final[dict[str, Kind]] = {"PutRequest": "Put", "DeleteRequest": "Delete"}
_SHOWN_MAX: Final = 120  # characters of a user's key or expression


class Sender(NamedTuple):
    """Who sent a request, as far as that is known. Only pytest knows anything."""

    line: str = ""
    """The line of the user's code, as `shop.py:14`."""
    test: str = ""
    call: Hashable = None
    """The same for all requests during one call of a test into the code under test."""
    judged: bool = True
    """False for what a test does to arrange and to assert. That gets no advice, but counts as a follow-up."""
    accepted: frozenset[str] = frozenset()
    """The rules that comments in the user's code accept."""


@attrs.frozen
class IndexFacts:
    name: str
    key: tuple[str, ...]
    partition_key: tuple[str, ...]
    is_global: bool
    has_all_attributes: bool


@attrs.frozen
class TableFacts:
    """`key` begins with the partition key, and `expiry` is the attribute of the time to live."""

    address: TableAddress
    key: tuple[str, ...]
    indexes: tuple[IndexFacts, ...]
    expiry: str | None
    mean_item_size: float

    @classmethod
    def of(cls, address: TableAddress, table: Tree, time_to_live: Tree) -> "TableFacts":
        """Return the facts in the descriptions of a table and of its time to live."""
        indexes = tuple(
            IndexFacts(
                index["IndexName"],
                _names(index),
                tuple(each["AttributeName"] for each in index["KeySchema"] if each["KeyType"] == "HASH"),
                kind == "GlobalSecondaryIndexes",
                index["Projection"].get("ProjectionType") == "ALL",
            )
            for kind in ("GlobalSecondaryIndexes", "LocalSecondaryIndexes")
            for index in table.get(kind) or ()
        )
        expires = time_to_live.get("TimeToLiveStatus") in ("ENABLED", "ENABLING")
        size = table.get("TableSizeBytes", 0) / (table.get("ItemCount") or 1)
        return cls(address, _names(table), indexes, time_to_live["AttributeName"] if expires else None, size)


def _names(keyed: Tree) -> tuple[str, ...]:
    return tuple(each["AttributeName"] for each in keyed["KeySchema"])


class ItemId(NamedTuple):
    table: TableAddress
    key: tuple[str, ...]


@attrs.frozen
class Access:
    """One item of a request. `members` are those of the request, or of its part in a batch or a transaction."""

    kind: Kind
    table: TableFacts
    members: Tree

    @property
    def attributes(self) -> Item:
        """The item of a put, and otherwise the key."""
        found: Item = self.members.get("Item") or self.members["Key"]
        return found

    @property
    def item_id(self) -> ItemId:
        return ItemId(self.table.address, tuple(text_of(self.attributes[name]) for name in self.table.key))

    @property
    def is_conditional(self) -> bool:
        return bool(self.members.get("ConditionExpression") or self.members.get("Expected"))

    @property
    def shown_key(self) -> str:
        return shown(
            ", ".join(f"{name}={text!r}" for name, text in zip(self.table.key, self.item_id.key, strict=True))
        )


@attrs.frozen(slots=False)
class Exchange:
    """`began` and `ended` are monotonic seconds. `tables` has the facts by the names in the request."""

    operation: str
    request: Tree
    answer: Tree
    sender: Sender
    began: float
    ended: float
    tables: Mapping[str, TableFacts]

    @property
    def table(self) -> TableFacts | None:
        """The table of an operation that has only one."""
        return self.tables.get(self.request.get("TableName", ""))

    @cached_property
    def accesses(self) -> list[Access]:
        if self.operation in _SINGLE:
            return [Access(_SINGLE[self.operation], self.table, self.request)] if self.table else []
        accesses = self.batch_accesses(self.request.get("RequestItems") or {})
        for action in self.request.get("TransactItems") or ():
            for kind, members in action.items():
                if members and members["TableName"] in self.tables:
                    accesses.append(Access(kind, self.tables[members["TableName"]], members))
        return accesses

    def batch_accesses(self, batch: Tree) -> list[Access]:
        """Return the items in the RequestItems of a batch, or in its unprocessed part."""
        return [
            Access(kind, self.tables[name], members)
            for name, asked in batch.items()
            if name in self.tables
            for kind, members in _parts_of_batch(asked)
        ]


def _parts_of_batch(asked: Any) -> Iterator[tuple[Kind, Tree]]:
    if isinstance(asked, dict):
        yield from (("Get", {"Key": key}) for key in asked["Keys"])
    else:
        yield from (
            (_BATCHED[name], members) for write in asked for name, members in write.items() if members
        )


def tables_in(request: Tree, account: str, region: str) -> dict[str, TableAddress]:
    """Return the tables of a valid request on items, by the names that it gives them."""
    actions = (
        members for action in request.get("TransactItems") or () for members in action.values() if members
    )
    names = [*(request.get("RequestItems") or ()), *(each.get("TableName") for each in (request, *actions))]
    return {name: table_address(name, account, region) for name in names if name}


def attribute_of(path: Path, members: Tree) -> str:
    """Return the top-level attribute of a path in an expression."""
    name = str(path.elements[0])
    return str((members.get("ExpressionAttributeNames") or {}).get(name, name))


def text_of(value: Tree) -> str:
    """Return a text that is the same for equal values of a key attribute."""
    [(code, content)] = value.items()
    return canonical(content) if code == "N" else str(content)


def as_json(tree: Any) -> bytes:
    return orjson.dumps(tree, option=orjson.OPT_SORT_KEYS)


def shown(text: str) -> str:
    return text if len(text) <= _SHOWN_MAX else f"{text[:_SHOWN_MAX]}…"
