"""The client's worker threads. It never waits for the program's pool, whose threads may all wait for the client."""

from collections.abc import Callable
from typing import Final, TypeVar

import anyio
from anyio import to_thread
from anyio.lowlevel import RunVar

T = TypeVar("T")

THREADS_MAX: Final = 40  # for each event loop, like anyio's default
_limiter: RunVar[anyio.CapacityLimiter] = RunVar("limiter")


async def in_thread(function: Callable[[], T]) -> T:
    """A canceled caller does not wait for the function."""
    if (limiter := _limiter.get(None)) is None:
        _limiter.set(limiter := anyio.CapacityLimiter(THREADS_MAX))
    return await to_thread.run_sync(function, abandon_on_cancel=True, limiter=limiter)
