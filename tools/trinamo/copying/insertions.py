"""Writes new items in batches, and never replaces an item.

BatchWriteItem has no conditions, and a transaction costs twice the units. PartiQL's INSERT fails if the item exists.
"""

from collections.abc import Mapping
from typing import Any, Final

import attrs
import orjson

from trinamo.client.errors import DynamoError, OutcomeUnknown
from trinamo.copying.definitions import Table
from trinamo.copying.items import Item, request_slices

STATEMENT_SIZE_MAX: Final = 8192  # DynamoDB's limit
ITEM_SIZE_MAX: Final = 160_000  # of JSON; a batch of larger items would save few requests
UNKNOWN_MAX: Final = 3  # server errors in a row; moto has one for each INSERT with parameters

_LASTING: Final = ("AccessDenied", "ValidationError")


@attrs.define
class Inserter:
    """Inserts into `target`, until the target shows that it lacks PartiQL or does not allow it."""

    target: Table
    is_usable: bool = True
    _unknown: int = 0

    async def insert(self, items: Mapping[bytes, Item]) -> set[bytes]:
        """Send at most 25 items, and return the names of those that were certainly inserted."""
        statements = {name: each for name, item in items.items() if (each := self._statement(item))}
        named, inserted = list(statements.items()), set[bytes]()
        for part in request_slices(list(statements.values())):
            if self.is_usable:
                inserted |= await self._send(dict(named[part]))
        return inserted

    async def _send(self, statements: Mapping[bytes, dict[str, Any]]) -> set[bytes]:
        try:
            answer = await self.target.caller.call(
                "BatchExecuteStatement", {"Statements": list(statements.values())}
            )
        except OutcomeUnknown:
            self._unknown += 1
            self.is_usable &= self._unknown < UNKNOWN_MAX
            return set()
        except DynamoError:
            self.is_usable = False
            return set()
        self._unknown = 0
        errors = [each.get("Error") for each in answer.get("Responses") or ()]
        if len(errors) != len(statements):
            self.is_usable = False
            return set()
        self.is_usable &= not any(each and each.get("Code") in _LASTING for each in errors)
        return {name for name, error in zip(statements, errors, strict=True) if error is None}

    def _statement(self, item: Item) -> dict[str, Any] | None:
        members = ",".join("'" + name.replace("'", "''") + "':?" for name in item)
        text = f'INSERT INTO "{self.target.name}" VALUE {{{members}}}'
        if len(text.encode()) > STATEMENT_SIZE_MAX or len(orjson.dumps(item)) > ITEM_SIZE_MAX:
            return None
        return {"Statement": text, "Parameters": list(item.values())}
