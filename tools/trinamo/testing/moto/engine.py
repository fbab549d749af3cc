"""Adapts the cluster's engine, which answers its requests, to tests for moto.

Chaos and the adviser are layers above the engine. This adapter is below them, so they see the same responses as the test.
"""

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
    """Pass a request to `engine`. Under moto's mock, have a Scan sorted by key. Emulate the indexes that have placeholders."""
    sorts = request.operation in ("Scan", "ExecuteStatement") and active_moto() is not None
    # The gateway reads this context variable, and then sorts that range of keys by value instead of by hash.
    token = sorted_segment.set(_segment_of(request) if sorts else None)
    try:
        if not has_placeholders():
            return await engine(request)
        from trinamo.testing.moto import untyped_indexes

        return await untyped_indexes.answer(engine, request)
    finally:
        sorted_segment.reset(token)


def _segment_of(request: ApiRequest) -> KeyRange:
    """Return the keys that a Scan covers. An invalid segment does not matter, because the engine rejects it before it reads."""
    match request.parameters:
        case {"Segment": int(segment), "TotalSegments": int(total)} if 0 <= segment < total:
            return segment_range(segment, total)
    return segment_range(0, 1)
