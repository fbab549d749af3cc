"""What chaos must know of tables, from the engine's DescribeTable."""

from collections.abc import Mapping
from typing import Any, Final

import orjson

from trinamo.model.requests.errors import validation
from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.items import Item
from trinamo.model.values.validation import read_attributes
from trinamo.server.layers.chaos.engine import Downstream, Tree, copied

KEPT_S: Final = 10.0  # others may change the tables of an upstream
TABLES_MAX: Final = 1_000


class Schema:
    """The keys and indexes of a table."""

    def __init__(self, described: Tree) -> None:
        self.keys = key_names(described)
        self.global_indexes: dict[str, Tree] = {
            each["IndexName"]: each for each in described.get("GlobalSecondaryIndexes") or ()
        }
        self.types = {
            each["AttributeName"]: each["AttributeType"] for each in described["AttributeDefinitions"]
        }
        self.on_demand = described.get("BillingModeSummary", {}).get("BillingMode") == "PAY_PER_REQUEST"
        strong = described.get("MultiRegionConsistency") == "STRONG"
        self.lagging_regions = {each["RegionName"] for each in described.get("Replicas") or () if not strong}

    def key_of(self, attributes: Mapping[str, Any] | None) -> Item:
        """Return the canonical key of an item. Raises `ApiError` if it has none."""
        given = attributes if isinstance(attributes, Mapping) else {}
        key = read_attributes(copied({name: given.get(name) for name in self.keys}))
        if key.error is not None:
            raise validation("the item has no valid key")
        return key.tree

    def id_of(self, attributes: Mapping[str, Any] | None) -> bytes:
        """Return what is equal for equal keys. Raises `ApiError`."""
        return orjson.dumps(self.key_of(attributes))


def key_names(described: Tree, role: str | None = None) -> list[str]:
    """Return the key attributes of a table or index, or those that are HASH or RANGE."""
    return [each["AttributeName"] for each in described["KeySchema"] if role in (None, each["KeyType"])]


class Schemas:
    """Asks the engine, and remembers its answers for a short time."""

    def __init__(self) -> None:
        self._known: dict[TableAddress, tuple[float, Schema]] = {}

    def clear(self) -> None:
        self._known.clear()

    async def of(self, engine: Downstream, table: str, now: float) -> Schema:
        """Raises `ApiError`."""
        address = engine.address(table)
        known = self._known.get(address)
        if known is None or abs(now - known[0]) > KEPT_S:
            described = await engine.ask("DescribeTable", {"TableName": table})
            if len(self._known) >= TABLES_MAX:
                self.clear()
            known = self._known[address] = now, Schema(described["Table"])
        return known[1]
