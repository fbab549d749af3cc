"""Adapts the cluster's engine to tests for moto. This is below all layers, so chaos and the adviser see what the test sees."""

from collections.abc import Callable

from trinamo.gateway.clustered.key_order import sorted_segment
from trinamo.gateway.database import KeyRange
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.gateway.operations.queries.key_ranges import segment_range
from trinamo.model.requests.errors import ApiError
from trinamo.testing.patches.moto import active_moto


async def answer_like_moto(
    engine: Handle, has_placeholders: Callable[[], bool], request: ApiRequest
) -> bytes | ApiError:
    sorts = request.operation in ("Scan", "ExecuteStatement") and active_moto() is not None
    token = sorted_segment.set(_segment_of(request) if sorts else None)
    try:
        if not has_placeholders():
            return await engine(request)
        from trinamo.testing.moto import untyped_indexes

        return await untyped_indexes.answer(engine, request)
    finally:
        sorted_segment.reset(token)


def _segment_of(request: ApiRequest) -> KeyRange:
    """The engine rejects an invalid segment before it reads."""
    match request.parameters:
        case {"Segment": int(segment), "TotalSegments": int(total)} if 0 <= segment < total:
            return segment_range(segment, total)
    return segment_range(0, 1)
