"""Stale answers of tables, global indexes and replicas: the answer to a read as it was before the latest writes.

The engine gives the items that the read covers now. Writes are undone in them, the newest first, until the answer differs.
So it is an answer that the engine would have given less than a second ago. Reads for which that cannot be known are
left alone: later pages, parts of a Scan, local indexes, and those with legacy parameters.
"""

from collections.abc import Hashable, Sequence
from functools import cmp_to_key
from typing import Final

from trinamo.access.accesses import Access
from trinamo.access.schemas import TableSchema
from trinamo.base import Tree
from trinamo.expressions import FILTER, KEY_CONDITION, PROJECTION, Condition, Projection
from trinamo.expressions.plans import condition_plan, projection_plan
from trinamo.model.values.items import Item, order
from trinamo.model.values.validation import read_attributes
from trinamo.server.layers.behaviors.engine import Downstream, copied
from trinamo.server.layers.behaviors.recent_writes import Write
from trinamo.server.layers.behaviors.schemas import id_of

_UNSUPPORTED: Final = (
    "ExclusiveStartKey",
    "TotalSegments",
    "KeyConditions",
    "QueryFilter",
    "ScanFilter",
    "AttributesToGet",
)
_NAMES: Final = "ExpressionAttributeNames"
_VALUES: Final = "ExpressionAttributeValues"

Rows = dict[bytes, Item]
"""The items that a read covers, by `id_of`."""


async def stale_read(
    engine: Downstream,
    parts: Sequence[Access],
    schema: TableSchema,
    writes: Sequence[Write],
    reader: Hashable,
) -> tuple[Tree, Write] | None:
    """Return the members of an earlier answer to a valid read of one table, and the write after it. Raises `ApiError`."""
    operation, asked, index = engine.request.operation, parts[0].members, parts[0].index
    global_indexes = [each.name for each in schema.indexes.values() if each.is_global]
    if any(asked.get(name) for name in _UNSUPPORTED) or (index and index not in global_indexes):
        return None
    if operation == "Scan" and asked.get("Limit"):  # only the engine knows the place of a deleted item
        return None
    read = _Read(operation, parts, schema)
    rows = await read.present_rows(engine, parts[0].name)
    if rows is None:
        return None
    present = read.answer(rows)
    for write in writes:
        for id_, item in write.before.items():
            if item is not None and read.covers(id_, item):
                rows[id_] = read.as_indexed(item)
            else:
                rows.pop(id_, None)
        earlier = read.answer(rows)
        if earlier is None or reader in write.missed_by:
            return None
        if earlier != present:
            write.missed_by.add(reader)
            return earlier, write
    return None


class _Read:
    """Evaluates one read."""

    def __init__(self, operation: str, parts: Sequence[Access], schema: TableSchema) -> None:
        self._operation = operation
        self._asked = asked = parts[0].members
        self._schema = schema
        self._index = schema.indexes.get(parts[0].index or "")
        self._index_keys = () if self._index is None else self._index.key
        self._sort_keys = schema.key[1:] if self._index is None else self._index.sort_key
        self._keys = {id_of(schema, part.attributes): part.attributes for part in parts if part.attributes}
        names, values = asked.get(_NAMES), read_attributes(copied(asked.get(_VALUES) or {})).tree
        self._range, self._filter = (
            Condition(condition_plan(asked[name], names), values) if asked.get(name) else None
            for name in (KEY_CONDITION, FILTER)
        )
        text = asked.get(PROJECTION)
        self._projection = Projection(projection_plan(text, names)) if text else None

    async def present_rows(self, engine: Downstream, table: str) -> Rows | None:
        """Return the whole items that the read covers, None if they are more than a page."""
        asked = self._asked
        plain: Tree = {"ConsistentRead": True} if self._index is None else {"IndexName": self._index.name}
        if self._keys:
            batch = {table: {**plain, "Keys": list(self._keys.values())}}
            answer = await engine.ask("BatchGetItem", {"RequestItems": batch})
            items = [item for found in answer["Responses"].values() for item in found]
        else:
            if self._range is not None:
                plan = self._range.plan
                plain[KEY_CONDITION] = plan.text
                plain[_VALUES] = {name: asked[_VALUES][name] for name in sorted(plan.values)}
                plain |= (
                    {_NAMES: {name: asked[_NAMES][name] for name in sorted(plan.names)}} if plan.names else {}
                )
                plain["ScanIndexForward"] = asked.get("ScanIndexForward") is not False
            answer = await engine.ask(self._operation, {"TableName": table, **plain})
            items = answer["Items"]
        if answer.get("UnprocessedKeys") or answer.get("LastEvaluatedKey"):
            return None
        return {id_of(self._schema, item): item for item in items}

    def covers(self, id_: bytes, item: Item) -> bool:
        if self._keys:
            return id_ in self._keys
        in_index = all(self._schema.types[name] in item.get(name, ()) for name in self._index_keys)
        return in_index and (self._range is None or self._range.evaluate(item))

    def as_indexed(self, item: Item) -> Item:
        if self._index is None or self._index.projection == "ALL":
            return item
        kept = {*self._schema.key, *self._index_keys, *self._index.included}
        return {name: value for name, value in item.items() if name in kept}

    def answer(self, rows: Rows) -> Tree | None:
        """Return the members of the answer that depend on the items. None if only the engine knows where the page ends."""
        items = list(rows.values())
        if self._operation == "Query":
            items.sort(key=cmp_to_key(self._compare), reverse=self._asked.get("ScanIndexForward") is False)
        answer: Tree = {}
        if (limit := self._asked.get("Limit")) and len(items) >= limit:
            last = items[limit - 1]
            if sum(self._compare(last, item) == 0 for item in items) > 1:
                return None
            items = items[:limit]
            answer["LastEvaluatedKey"] = {name: last[name] for name in (*self._schema.key, *self._index_keys)}
        found = [item for item in items if self._filter is None or self._filter.evaluate(item)]
        found = found if self._projection is None else list(map(self._projection.apply, found))
        if self._operation == "GetItem":
            return {"Item": found[0]} if found else {}
        if self._asked.get("Select") != "COUNT":
            answer["Items"] = found
        return answer if self._keys else {**answer, "Count": len(found), "ScannedCount": len(items)}

    def _compare(self, left: Item, right: Item) -> int:
        return next((found for name in self._sort_keys if (found := order(left[name], right[name]))), 0)
