"""Unprocessed items and keys.

1. At least one part of a batch is processed. Otherwise DynamoDB answers with an error.
2. A batch that DynamoDB would refuse is left alone, so that it is refused as a whole.
3. The batch that repeats a part which was held back is left alone, since correct code gives up after a few attempts.
"""

from collections.abc import Awaitable, Callable, Hashable, Iterator, Sequence
from typing import Any, Final

import orjson

from trinamo.access.batches import add_unprocessed, parts_of, split_batch
from trinamo.gateway.operations.items import batch_write_item
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.shapes import read_request
from trinamo.server.layers.chaos.engine import Downstream, Result, Tree, copied
from trinamo.server.layers.chaos.memory import Memory
from trinamo.server.layers.chaos.schemas import Schema

SchemaOf = Callable[[str], Awaitable[Schema]]

_KEY_SIZE_MAX: Final = 1_024  # DynamoDB: of a sort key


class Batches:
    """Holds back all parts of a batch but the first."""

    def __init__(self) -> None:
        self._held = Memory()

    async def write(self, engine: Downstream, schema_of: SchemaOf) -> Result | None:
        """Perform a part of a BatchWriteItem, or nothing. Raises `ApiError` only if nothing was done."""
        parameters = engine.request.parameters
        batch_write_item.check(read_request(batch_write_item.SHAPE, copied(parameters)))
        parts = parts_of(parameters)
        ids: list[Hashable] = []
        for table, write in parts:
            item = (write.get("PutRequest") or {}).get("Item") or (write.get("DeleteRequest") or {}).get(
                "Key"
            )
            schema = await schema_of(table)
            if not _has_valid_keys(item, schema, only_keys=not write.get("PutRequest")):
                return None
            ids.append((engine.address(table), schema.id_of(item)))
        if len(set(ids)) < len(parts) or not self._may_hold(ids):
            return None
        sent, left = _only_first(parameters)
        answer = await engine.perform(**sent)
        if isinstance(answer, ApiError):
            return Result(answer)
        self._held.add(*ids[1:])
        tree = orjson.loads(answer)
        add_unprocessed("BatchWriteItem", tree, left)
        return Result(
            orjson.dumps(tree), f"{len(parts) - 1} of {len(parts)} writes came back as UnprocessedItems"
        )

    async def read(self, engine: Downstream, schema_of: SchemaOf) -> Result | None:
        """Return a part of a BatchGetItem that has succeeded. Raises `ApiError`."""
        parameters = engine.request.parameters
        parts = parts_of(parameters)
        ids = [("read", engine.address(table), (await schema_of(table)).id_of(key)) for table, key in parts]
        if not self._may_hold(ids):
            return None
        sent, left = _only_first(parameters)
        tree = await engine.ask("BatchGetItem", sent)
        self._held.add(*ids[1:])
        add_unprocessed("BatchGetItem", tree, left)
        return Result(
            orjson.dumps(tree), f"{len(parts) - 1} of {len(parts)} keys came back as UnprocessedKeys"
        )

    def _may_hold(self, ids: Sequence[Hashable]) -> bool:
        repeated = [each for each in ids if self._held.take(each)]
        return len(ids) > 1 and not repeated


def _only_first(parameters: Tree) -> tuple[Tree, Tree]:
    first = next(iter(parameters["RequestItems"])), 0
    return split_batch(parameters, lambda table, at: (table, at) != first)


def _has_valid_keys(item: Any, schema: Schema, *, only_keys: bool) -> bool:
    """Whether the keys of the table and of its indexes are certainly valid."""
    if not isinstance(item, dict) or (only_keys and len(item) != len(schema.keys)):
        return False
    return all(
        isinstance(value, str) and 0 < len(value.encode()) <= _KEY_SIZE_MAX for value in _keys(item, schema)
    )


def _keys(item: Tree, schema: Schema) -> Iterator[Any]:
    return ((item[name] or {}).get(kind) for name, kind in schema.types.items() if name in item)
