"""Unprocessed items and keys.

1. At least one part of a batch is processed. Otherwise DynamoDB answers with an error.
2. A batch that DynamoDB would refuse is left alone, so that it is refused as a whole.
3. The batch that repeats a part which was held back is left alone, since correct code gives up after a few attempts.
"""

from collections.abc import Awaitable, Callable, Hashable, Sequence
from functools import partial
from typing import Final

from trinamo.access.accesses import Access, Action
from trinamo.access.schemas import TableSchema
from trinamo.base import Tree
from trinamo.gateway.operations.items import batch_write_item
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.shapes import read_request
from trinamo.server.layers.behaviors.engine import ClientResponse, Downstream, copied
from trinamo.server.layers.behaviors.memory import Memory
from trinamo.server.layers.behaviors.schemas import Schemas, id_of
from trinamo.server.layers.effects import perform_in_part

_KEY_SIZE_MAX: Final = 1_024  # DynamoDB: of a sort key


class Batches:
    """Holds back all parts of a batch but the first."""

    def __init__(self, schemas: Schemas) -> None:
        self._schemas = schemas
        self._held = Memory()

    async def write(self, engine: Downstream) -> ClientResponse | None:
        """Perform a part of a BatchWriteItem, or nothing. Raises `ApiError` only if nothing was done."""
        batch_write_item.check(read_request(batch_write_item.SHAPE, copied(engine.request.parameters)))
        parts = engine.request.accesses
        ids: list[Hashable] = []
        for part in parts:
            schema = await self._schemas.of(engine, part)
            if not _has_valid_keys(part, schema):
                return None
            ids.append((part.table, id_of(schema, part.attributes)))
        if len(set(ids)) < len(parts) or not self._may_hold(ids):
            return None
        try:
            answer = await self._only_first(engine, ids, engine.perform_part)
        except ApiError as error:
            return ClientResponse(error)
        return ClientResponse(
            answer, f"{len(parts) - 1} of {len(parts)} writes came back as UnprocessedItems"
        )

    async def read(self, engine: Downstream) -> ClientResponse | None:
        """Return a part of a BatchGetItem that has succeeded. Raises `ApiError`."""
        parts = engine.request.accesses
        ids = [
            ("read", part.table, id_of(await self._schemas.of(engine, part), part.attributes))
            for part in parts
        ]
        if not self._may_hold(ids):
            return None
        answer = await self._only_first(engine, ids, partial(engine.ask, "BatchGetItem"))
        return ClientResponse(answer, f"{len(parts) - 1} of {len(parts)} keys came back as UnprocessedKeys")

    async def _only_first(
        self, engine: Downstream, ids: Sequence[Hashable], send: Callable[[Tree], Awaitable[Tree]]
    ) -> bytes:
        first = engine.request.accesses[0].name, 0
        answer = await perform_in_part(engine.request, lambda table, at: (table, at) != first, send)
        self._held.add(*ids[1:])
        return answer

    def _may_hold(self, ids: Sequence[Hashable]) -> bool:
        repeated = [each for each in ids if self._held.take(each)]
        return len(ids) > 1 and not repeated


def _has_valid_keys(write: Access, schema: TableSchema) -> bool:
    """Whether the keys of the table and of its indexes are certainly valid."""
    item = write.attributes
    if item is None or (write.action is Action.DELETE and len(item) != len(schema.key)):
        return False
    keys = ((item[name] or {}).get(kind) for name, kind in schema.types.items() if name in item)
    return all(isinstance(value, str) and 0 < len(value.encode()) <= _KEY_SIZE_MAX for value in keys)
