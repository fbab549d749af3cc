"""The requests of one query or scan: each reads one page of one segment."""

from collections.abc import Awaitable, Callable
from typing import Any, Literal

import attrs

from trinamo.client.calls.caller import Caller
from trinamo.client.results import Portion, Position


@attrs.frozen
class ItemReads:
    """Sends the requests of a query or scan.

    `counted` is `request` without a projection, which DynamoDB does not allow when it only counts. `key_names` returns
    the names of the key attributes of the table and of an index.
    """

    client: Caller
    operation: Literal["Query", "Scan"]
    request: dict[str, Any]
    counted: dict[str, Any]
    segments: int
    key_names: Callable[[str | None], Awaitable[list[str]]]

    async def fetch(self, at: dict[str, Any] | None, segment: int, limit: int | None) -> Portion:
        """Read the items after a position."""
        return await self._send(dict(self.request), at, segment, limit)

    async def count(self, at: dict[str, Any] | None, segment: int, limit: int | None) -> Portion:
        """Count the items after a position."""
        return await self._send({**self.counted, "Select": "COUNT"}, at, segment, limit)

    async def key_of(self, item: dict[str, Any], at: Position) -> dict[str, Any]:
        """Return the position after an item. `at` is the position after its page, which has the names of the key attributes."""
        names = list(at) if isinstance(at, dict) else await self.key_names(self.request.get("IndexName"))
        return {name: item[name] for name in names}

    async def _send(
        self, request: dict[str, Any], at: dict[str, Any] | None, segment: int, limit: int | None
    ) -> Portion:
        if at is not None:
            request["ExclusiveStartKey"] = at
        if limit is not None:
            request["Limit"] = limit
        if self.segments > 1:
            request["Segment"], request["TotalSegments"] = segment, self.segments
        answer = await self.client.call(self.operation, request)
        return Portion(
            answer.get("Items", []),
            answer.get("LastEvaluatedKey", True),
            answer["Count"],
            answer["ScannedCount"],
        )
