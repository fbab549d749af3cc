"""The requests of one query or scan: each reads one page of one segment."""

import re
from collections.abc import Iterable
from typing import Any, Literal

import attrs

from trinamo.client.calls.caller import Caller
from trinamo.client.results import Portion


@attrs.frozen
class ItemReads:
    """Sends the requests of a query or scan.

    `counted` is `request` without a projection, which DynamoDB does not allow when it only counts.
    """

    client: Caller
    operation: Literal["Query", "Scan"]
    request: dict[str, Any]
    counted: dict[str, Any]
    segments: int

    async def fetch(
        self, at: dict[str, Any] | None, segment: int, limit: int | None, wanted: int | None
    ) -> Portion:
        """Read up to `limit` items after a position, and return at most `wanted`."""
        if wanted is None or (limit is not None and limit <= wanted):
            return await self._send(dict(self.request), at, segment, limit)
        if at is not None:  # it has the names of the key attributes, so DescribeTable is not needed
            request, added = _with_attributes(self.request, at)
            portion = await self._send(request, at, segment, limit)
            items = portion.items[:wanted]
            # The service's position may be the key of an item that the filter hides, and a token would show it.
            is_cut = len(portion.items) > wanted or (len(items) == wanted and portion.at is not True)
            if not is_cut or at.keys() <= items[-1].keys():
                position = {name: items[-1][name] for name in at} if is_cut else portion.at
                if added:
                    items = [{name: item[name] for name in item if name not in added} for item in items]
                return Portion(items, position, len(items), portion.scanned)
        # The position after an item cannot be built, so the service has to stop there.
        return await self._send(dict(self.request), at, segment, wanted)

    async def count(
        self, at: dict[str, Any] | None, segment: int, limit: int | None, wanted: int | None
    ) -> Portion:
        """Count the items after a position."""
        return await self._send({**self.counted, "Select": "COUNT"}, at, segment, limit)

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


def _with_attributes(request: dict[str, Any], names: Iterable[str]) -> tuple[dict[str, Any], set[str]]:
    """Return a request whose projection includes these attributes, and the attributes that were added to it."""
    projection = request.get("ProjectionExpression")
    if projection is None:
        return dict(request), set()
    placeholders = request.get("ExpressionAttributeNames", {})
    roots = [re.split(r"[.\[]", path)[0].strip() for path in projection.split(",")]
    projected = {placeholders.get(root, root) for root in roots}
    added = {f"#position_{number}": name for number, name in enumerate(names) if name not in projected}
    if not added:
        return dict(request), set()
    return {
        **request,
        "ProjectionExpression": ", ".join([projection, *added]),
        "ExpressionAttributeNames": placeholders | added,
    }, set(added.values())
