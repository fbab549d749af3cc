"""Lets a request's body arrive before its view begins, if uvicorn serves a Starlette or FastAPI application.

The server's event loop stands still while chaos repeats a view. A repeat would therefore wait in vain for the rest of the body.
"""

import asyncio
import sys
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any, Final

BYTES_MAX: Final = 16 << 20
WAIT_MAX_S: Final = 2.0  # a test may withhold the body until it has a response

Receive = Callable[[], Awaitable[dict[str, Any]]]


@contextmanager
def bodies_before_views() -> Iterator[None]:
    """In this block, wrap Starlette's ASGI entry point, so that it reads a small body ahead and then passes it on unchanged."""
    starlette = getattr(sys.modules.get("starlette.applications"), "Starlette", None)
    if starlette is None or "uvicorn" not in sys.modules:
        yield
        return
    original = starlette.__call__

    async def call(application: Any, scope: dict[str, Any], receive: Receive, send: Any) -> None:
        is_of_uvicorn = str(getattr(receive, "__module__", "")).startswith("uvicorn.")
        if is_of_uvicorn and _has_small_body(scope):
            receive = await _read_ahead(receive)
        await original(application, scope, receive, send)

    starlette.__call__ = call
    try:
        yield
    finally:
        starlette.__call__ = original


def _has_small_body(scope: dict[str, Any]) -> bool:
    """A body without a length may be a stream that never ends."""
    if scope["type"] != "http":
        return False
    length = dict(scope["headers"]).get(b"content-length", b"")
    return bool(length.isdigit()) and 0 < int(length) <= BYTES_MAX


async def _read_ahead(receive: Receive) -> Receive:
    """Receive the body, and return a function that yields its messages first."""
    messages: deque[dict[str, Any]] = deque()
    with suppress(TimeoutError):
        async with asyncio.timeout(WAIT_MAX_S):
            while not messages or messages[-1].get("more_body"):
                messages.append(await receive())

    async def receive_again() -> dict[str, Any]:
        return messages.popleft() if messages else await receive()

    return receive_again
