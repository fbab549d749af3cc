"""Lets a client work in other event loops than its own, as when chaos repeats a coroutine in another thread."""

import contextvars
from collections.abc import Callable, Coroutine, Mapping
from contextlib import AbstractAsyncContextManager, suppress
from typing import Any

from anyio.lowlevel import RunVar

from trinamo.client.network.threads import running_trio
from trinamo.client.network.transport import Transport

_loop: RunVar[object] = RunVar("loop")


class EventLoop:
    """The event loop in which this object was made. Any thread may use the object."""

    def __init__(self) -> None:
        self._mark = _loop.get(object())
        _loop.set(self._mark)
        self._tasks: list[object] = []  # asyncio holds its tasks only weakly
        trio = running_trio()
        if trio is not None:
            self._call_soon = trio.lowlevel.current_trio_token().run_sync_soon
            self._spawn = trio.lowlevel.spawn_system_task
        else:
            import asyncio

            self._call_soon = asyncio.get_running_loop().call_soon_threadsafe
            self._spawn = lambda function: self._tasks.append(asyncio.create_task(function()))

    @property
    def is_current(self) -> bool:
        return _loop.get(None) is self._mark

    def call_soon(self, function: Callable[[], None]) -> None:
        """Call a function in the loop, unless the loop has ended."""
        with suppress(RuntimeError):  # the caller's context may name another async library
            contextvars.Context().run(self._call_soon, function)

    def start_soon(self, function: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Start a task in the loop, unless the loop has ended."""

        def start() -> None:
            with suppress(RuntimeError):
                self._spawn(function)

        self.call_soon(start)


class LoopBoundTransport:
    """Connections and semaphores belong to one event loop. So an attempt in another loop opens its own transport."""

    def __init__(self, own: Transport, reopen: Callable[[], AbstractAsyncContextManager[Transport]]) -> None:
        self._own = own
        self._reopen = reopen
        self._loop = EventLoop()

    def __repr__(self) -> str:
        return repr(self._own)

    async def call(self, operation: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
        if self._loop.is_current:
            return await self._own.call(operation, parameters)
        async with self._reopen() as transport:
            return await transport.call(operation, parameters)
