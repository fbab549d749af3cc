"""A timeout and a pool size for the transports that have none of their own."""

from collections.abc import Mapping
from typing import Any

import anyio

from trinamo.client.network.transport import TimedOut, Transport, seconds_text


class TimedTransport:
    """Cancels an attempt after `timeout_s`. The service may have received it by then."""

    def __init__(self, transport: Transport, timeout_s: float) -> None:
        self._transport = transport
        self._timeout_s = timeout_s

    def __repr__(self) -> str:
        return repr(self._transport)

    async def call(self, operation: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
        with anyio.move_on_after(self._timeout_s):
            return await self._transport.call(operation, parameters)
        raise TimedOut(f"no response within {seconds_text(self._timeout_s)}")


class PooledTransport:
    """Makes at most `size` attempts at a time. The others wait in the order of their arrival."""

    def __init__(self, transport: Transport, size: int) -> None:
        self._transport = transport
        self._free = anyio.Semaphore(size, fast_acquire=True)

    def __repr__(self) -> str:
        return repr(self._transport)

    async def call(self, operation: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
        async with self._free:
            return await self._transport.call(operation, parameters)
