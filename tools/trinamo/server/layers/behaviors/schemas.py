"""What chaos must know of tables, from the engine's DescribeTable."""

from collections.abc import Callable, Mapping
from typing import Any, Final

import orjson

from trinamo.access.accesses import Access, table_of
from trinamo.access.schemas import TableSchema
from trinamo.model.requests.errors import validation
from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.items import Item
from trinamo.model.values.validation import read_attributes
from trinamo.server.layers.behaviors.engine import Downstream, copied

KEPT_S: Final = 10.0  # others may change the tables of an upstream
TABLES_MAX: Final = 1_000


def key_of(schema: TableSchema, attributes: Mapping[str, Any] | None) -> Item:
    """Return the canonical key of an item. Raises `ApiError` if it has none."""
    key = read_attributes(copied({name: (attributes or {}).get(name) for name in schema.key}))
    if key.error is not None:
        raise validation("the item has no valid key")
    return key.tree


def id_of(schema: TableSchema, attributes: Mapping[str, Any] | None) -> bytes:
    """Return what is equal for equal keys. Raises `ApiError`."""
    return orjson.dumps(key_of(schema, attributes))


class Schemas:
    """Asks the engine, and remembers its answers for a short time."""

    def __init__(self, now: Callable[[], float]) -> None:
        self._now = now
        self._known: dict[TableAddress, tuple[float, TableSchema]] = {}

    def clear(self) -> None:
        self._known.clear()

    async def of(self, engine: Downstream, part: Access) -> TableSchema:
        """Return the schema of a part's table. Raises `ApiError`."""
        address, now = table_of(part), self._now()
        known = self._known.get(address)
        if known is None or abs(now - known[0]) > KEPT_S:
            described = await engine.ask("DescribeTable", {"TableName": part.name})
            if len(self._known) >= TABLES_MAX:
                self.clear()
            known = self._known[address] = now, TableSchema.of(described["Table"])
        return known[1]
