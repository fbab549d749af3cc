"""What the client needs of an event loop. `trinamo.client.network.blocking` provides the same without one."""

import contextvars
import ssl
import sys
from collections.abc import Callable, Coroutine
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from typing import Any, TypeVar, cast

import anyio

from trinamo.client.environment import ByteStream

T = TypeVar("T")


class Scheduler:
    """Time limits, semaphores, tasks, threads and TLS, of Trio or asyncio, whichever runs."""

    has_tasks = True
    """Whether `start_task` works."""

    def limit(self, seconds: float) -> AbstractContextManager[object]:
        """Return a block that raises `TimeoutError` if it takes longer."""
        return anyio.fail_after(seconds)

    def semaphore(self, tasks_max: int) -> AbstractAsyncContextManager[object]:
        """Return a block that at most `tasks_max` tasks are in."""
        return anyio.Semaphore(tasks_max, fast_acquire=True)

    def start_task(
        self, function: Callable[[], Coroutine[Any, Any, None]], on_end: Callable[[], None]
    ) -> object:
        """Run a function that does not raise, outside the caller's cancel scopes. Keep the result until `on_end` is called.

        A task group cannot do this, because programs enter and leave the block of `connect` in different tasks.
        """
        trio = sys.modules.get("trio")
        if trio is not None and anyio.get_cancelled_exc_class() is getattr(trio, "Cancelled", None):

            async def run() -> None:
                try:
                    await function()
                finally:
                    on_end()

            return trio.lowlevel.spawn_system_task(run, context=contextvars.copy_context())
        import asyncio

        task = asyncio.create_task(function())
        task.add_done_callback(lambda _: on_end())  # also if the task is canceled before its first step
        return task

    async def run_blocking(self, function: Callable[[], T]) -> T:
        """Call a function that blocks, without delaying other tasks. A cancelled caller does not wait for it."""
        from anyio import to_thread

        return await to_thread.run_sync(function, abandon_on_cancel=True)

    async def start_tls(self, stream: ByteStream, host: str, context: ssl.SSLContext) -> ByteStream:
        """Return a stream that speaks TLS with `host` over `stream`."""
        from anyio.streams.tls import TLSStream

        # Many servers close without TLS's closing alert. HTTP itself says where a response ends.
        return await TLSStream.wrap(
            cast(Any, stream), hostname=host, ssl_context=context, standard_compatible=False
        )

    async def close(self, stream: ByteStream) -> None:
        """Close a connection, even if the caller is cancelled."""
        with anyio.CancelScope(shield=True), anyio.move_on_after(1):
            await stream.aclose()
