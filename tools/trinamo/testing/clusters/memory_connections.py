"""Connections to an HTTP server that take their requests from other threads instead of a socket.

To the server they are ordinary connections. So a request is parsed, admitted and counted like any other, meets the same limits and
faults, and may take the fast path, which answers it without waking a task. All of this runs in the server's thread.

1. A connection has at most one exchange at a time.
2. It is in the pool exactly while it has none and the server waits for its bytes. So no request is given to a connection that
   the server is closing.
"""

from collections.abc import Callable
from typing import Any

import trio
from trio.lowlevel import Abort, Task

from trinamo.gateway.http import HttpServer
from trinamo.gateway.http.responses import CONTINUE
from trinamo.testing.clusters.exchange import Exchange
from trinamo.world.stream import FEED_SIZE


class ConnectionPool:
    """Gives each exchange to an idle connection, or to a new one."""

    def __init__(self, server: HttpServer, nursery: trio.Nursery) -> None:
        self._server = server
        self._nursery = nursery
        self._idle: dict[_Connection, None] = {}  # an ordered set

    def begin(self, exchange: Exchange) -> None:
        if self._idle:
            connection, _ = self._idle.popitem()
        else:
            connection = _Connection(self._idle)
            self._nursery.start_soon(self._server.serve_connection, connection)
        connection.begin(exchange)


class _Connection:
    """One connection, as the server's `trinamo.gateway.connections.ByteStream` and `trinamo.world.stream.FeedingStream`.

    The server gets a request in one of two ways. It calls `receive_some`, as on a socket. Or it waits in `feed`, and
    `begin` passes the bytes to its `consume` function without waking the task.
    """

    def __init__(self, idle: dict[_Connection, None]) -> None:
        self._idle = idle
        self._exchange: Exchange | None = None
        self._unread = memoryview(b"")
        self._refused = False  # after `send_eof`, the server only reads what is left of the request
        self._receiver: Task | None = None  # the server's task, while it waits for bytes
        self._consume: Callable[[bytes], None] | None = None  # within `feed`
        self._consume_error: Exception | None = None

    def begin(self, exchange: Exchange) -> None:
        self._exchange = exchange
        # A request that is too large for one call of `consume` takes the way through `receive_some`.
        if self._consume is None or len(exchange.request) > FEED_SIZE:
            self._unread = memoryview(exchange.request)
            self.wake_receiver()
            return
        try:
            self._consume(exchange.request)
        except Exception as error:  # noqa: BLE001 - `feed` raises it
            self.fail_feed(error)

    async def receive_some(self, max_bytes: int, /) -> bytes:
        await trio.lowlevel.checkpoint()  # a large request does not hold up the nodes
        while not self._unread and not self._refused:
            await self._wait()
        received, self._unread = self._unread[:max_bytes], self._unread[max_bytes:] or memoryview(b"")
        return bytes(received)

    async def feed(self, consume: Callable[[bytes], None]) -> None:
        if self._unread:
            return
        self._consume, self._consume_error = consume, None
        try:
            await self._wait()
        finally:
            self._consume = None
        if self._consume_error is not None:
            raise self._consume_error

    def defer[T](self, function: Callable[[T], None], argument: T) -> None:
        """Call the function at once. A TCP connection may postpone this call, but the protocol does not require that."""
        function(argument)

    def fail_feed(self, error: Exception) -> None:
        self._consume_error = error
        self.wake_receiver()

    async def _wait(self) -> None:
        """Suspend the server's task until `wake_receiver`. Trio calls `_abort_wait` instead if the task is canceled."""
        self._receiver = trio.lowlevel.current_task()
        self._update_pool()
        await trio.lowlevel.wait_task_rescheduled(self._abort_wait)

    def _abort_wait(self, _: Any) -> Abort:
        self._receiver = None
        self._update_pool()
        return Abort.SUCCEEDED

    def wake_receiver(self) -> None:
        receiver, self._receiver = self._receiver, None
        self._update_pool()
        if receiver is not None:
            trio.lowlevel.reschedule(receiver)

    def _update_pool(self) -> None:
        if self._exchange is None and self._receiver is not None:
            self._idle[self] = None
        else:
            self._idle.pop(self, None)

    def send_nowait(self, data: bytes) -> int:
        """Take a whole response. The server never sends less, since there is no buffer that could be full."""
        if data != CONTINUE:  # "100 Continue" only precedes the response
            self._end_exchange(data)
        return len(data)

    async def send_all(self, data: bytes, /) -> None:
        self.send_nowait(data)

    async def send_eof(self) -> None:
        self._refused = True

    async def aclose(self) -> None:
        self._end_exchange(None)

    def _end_exchange(self, response: bytes | None) -> None:
        exchange, self._exchange = self._exchange, None
        self._update_pool()
        if exchange is not None:
            exchange.end(response)
