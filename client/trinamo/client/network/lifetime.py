"""Closes the connections of a client that has no block: on request, or when their event loop ends."""

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack

import anyio

from trinamo.client.network.other_loops import EventLoop


class Lifetime:
    """Owns a stack of resources of the current event loop."""

    def __init__(self, resources: AsyncExitStack) -> None:
        self._resources = resources
        self._loop = EventLoop()
        self._closing = anyio.Lock()
        self._has_loop_ended = False
        self._watch = self._watch_loop()

    async def begin(self) -> None:
        await anext(self._watch)

    async def aclose(self) -> None:
        """Close the resources. A task of another event loop does not wait, because their loop may be paused."""
        if not self._loop.is_current:
            self._loop.start_soon(self.aclose)
            return
        with anyio.CancelScope(shield=True):
            async with self._closing:
                await self._resources.aclose()
        if not self._has_loop_ended:
            await anext(self._watch, None)

    async def _watch_loop(self) -> AsyncIterator[None]:
        """An event loop closes its unfinished generators before it ends."""
        try:
            yield
        except GeneratorExit:
            self._has_loop_ended = True
            await self.aclose()
