"""What the rules read: a request, its answer, and the keys and indexes of its tables."""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any, Final, NamedTuple

import attrs
import orjson

from trinamo.access.accesses import Access, Action, ApiCall, accesses
from trinamo.access.batches import unprocessed_request
from trinamo.access.operations import Trait, row_of
from trinamo.access.schemas import TableSchema
from trinamo.base import Tree
from trinamo.bugs.findings.senders import Sender
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.numbers import canonical

_SHOWN_MAX: Final = 120  # characters of a user's key or expression


@attrs.frozen
class TableFacts:
    """`expiry` is the attribute of the TTL, if that is enabled."""

    address: TableAddress
    schema: TableSchema
    expiry: str | None


class ItemName(NamedTuple):
    table: TableAddress
    key: tuple[str, ...]


@attrs.frozen
class ItemAccess:
    """A `part` with expressions, for one item of a known table."""

    table: TableFacts
    part: Access

    @property
    def action(self) -> Action:
        return self.part.action

    @property
    def attributes(self) -> Mapping[str, Any]:
        """The item of a put, and otherwise the key."""
        return self.part.attributes or {}

    @property
    def item_id(self) -> ItemName:
        return ItemName(
            self.table.address, tuple(text_of(self.attributes[name]) for name in self.table.schema.key)
        )

    @property
    def is_conditional(self) -> bool:
        return bool(self.part.members.get("ConditionExpression"))

    @property
    def shown_key(self) -> str:
        return shown(
            ", ".join(
                f"{name}={text!r}" for name, text in zip(self.table.schema.key, self.item_id.key, strict=True)
            )
        )


@attrs.frozen(slots=False)
class SeenExchange:
    """`began` and `ended` are monotonic seconds. `tables` has the facts by the names in the request.

    `request` is in the user's form, and `accesses` have expressions.
    """

    operation: str
    request: Tree
    answer: Tree
    sender: Sender
    began: float
    ended: float
    accesses: Sequence[Access]
    tables: Mapping[str, TableFacts]
    now: float = 0.0
    """The time by which items expire, in seconds since 1970."""
    error: ApiError | None = None
    """Why the request failed. The answer is then empty, and the request may be invalid."""

    @property
    def table(self) -> TableFacts | None:
        """The table of a request that has only one."""
        return next(iter(self.tables.values())) if len(self.tables) == 1 else None

    @property
    def is_page(self) -> bool:
        """Whether it is a Query or a Scan."""
        return row_of(self.operation).traits & (Trait.PAGED | Trait.STATEMENTS) is Trait.PAGED

    @cached_property
    def items(self) -> list[ItemAccess]:
        """The items that the request names by their keys, except in the statements of a batch that have failed."""
        responses = self.answer.get("Responses", ()) if self.operation == "BatchExecuteStatement" else ()
        failed = {position for position, each in enumerate(responses) if "Error" in each}
        return self._items_of([part for part in self.accesses if part.position not in failed])

    @cached_property
    def writes(self) -> list[ItemAccess]:
        return [each for each in self.items if each.action not in (Action.GET, Action.CHECK)]

    @cached_property
    def returned(self) -> list[tuple[TableFacts, Tree]]:
        """The items in the answer to a read. A SELECT has none."""
        found = self.answer.get("Responses")
        if isinstance(found, dict):
            return [(self.tables[name], item) for name in self.tables for item in found.get(name, ())]
        if self.operation == "TransactGetItems":
            pairs = zip(self.accesses, found or (), strict=False)
            items = [(self.tables.get(part.name), (each or {}).get("Item")) for part, each in pairs]
        else:
            page = self.answer.get("Items", ()) if self.is_page else [self.answer.get("Item")]
            items = [(self.table, item) for item in page]
        return [(table, item) for table, item in items if table is not None and item]

    @property
    def unprocessed(self) -> list[ItemAccess]:
        """The items of a batch that the answer has left."""
        rest = unprocessed_request(self.request, self.answer)
        return [] if rest is None else self._items_of(accesses(ApiCall(self.operation, rest, "", "")))

    def _items_of(self, parts: Sequence[Access]) -> list[ItemAccess]:
        return [
            ItemAccess(self.tables[part.name], part)
            for part in parts
            if part.attributes is not None and part.name in self.tables
        ]


def item_id_of(table: TableFacts, item: Tree) -> ItemName | None:
    """None if a projection has left out the key."""
    key = table.schema.key
    return (
        ItemName(table.address, tuple(text_of(item[name]) for name in key))
        if item.keys() >= set(key)
        else None
    )


def text_of(value: Tree) -> str:
    """Return a text that is the same for equal values of a key attribute."""
    [(code, content)] = value.items()
    return canonical(content) if code == "N" else str(content)


def as_json(tree: Any) -> bytes:
    return orjson.dumps(tree, option=orjson.OPT_SORT_KEYS)


def shown(text: str) -> str:
    return text if len(text) <= _SHOWN_MAX else f"{text[:_SHOWN_MAX]}…"
