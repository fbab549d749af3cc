"""Lets a client work in other event loops than its own, as when chaos repeats a coroutine in another thread."""

from collections.abc import Callable, Mapping
from contextlib import AbstractAsyncContextManager
from typing import Any

from anyio.lowlevel import RunVar

from trinamo.client.network.transport import Transport

_loop: RunVar[object] = RunVar("loop")


class LoopBoundTransport:
    """Connections and semaphores belong to one event loop. So an attempt in another loop opens its own transport."""

    def __init__(self, own: Transport, reopen: Callable[[], AbstractAsyncContextManager[Transport]]) -> None:
        self._own = own
        self._reopen = reopen
        self._loop = _loop.get(object())
        _loop.set(self._loop)

    def __repr__(self) -> str:
        return repr(self._own)

    async def call(self, operation: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
        if _loop.get(None) is self._loop:
            return await self._own.call(operation, parameters)
        async with self._reopen() as transport:
            return await transport.call(operation, parameters)
