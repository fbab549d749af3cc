"""No request makes many calls without a turn of the event loop, and none leaves memory behind."""

import sys
from collections.abc import Iterator

import pytest

from dynamodb.fuzzing.loop_delays import Limit, send_drawn, send_found

pytestmark = pytest.mark.slow

CALLS_MAX = 1_000_000
"""Ten for each element of the largest list. One call for each element and each part of an expression would be 15 million."""


@pytest.fixture
def limit() -> Iterator[Limit]:
    """Count the calls of functions, also of those in C, in the thread of the event loop."""
    calls = 0

    def count(_frame: object, event: str, _argument: object) -> None:
        nonlocal calls
        calls += event in ("call", "c_call")

    sys.setprofile(count)
    yield Limit("calls", lambda: calls, lambda: CALLS_MAX)
    sys.setprofile(None)


async def test_requests_that_stopped_the_event_loop_for_seconds_no_longer_do(limit: Limit) -> None:
    await send_found(limit)


async def test_no_costly_request_holds_the_event_loop_or_leaves_memory(limit: Limit) -> None:
    await send_drawn(30, 100_000, limit)


@pytest.mark.soak
async def test_none_of_many_large_requests_holds_the_event_loop_or_leaves_memory(limit: Limit) -> None:
    await send_drawn(500, 4_000_000, limit)
