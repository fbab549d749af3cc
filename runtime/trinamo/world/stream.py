"""The bytes of a TCP connection.

`TcpStream` has the interface of trio's streams and is made for many short exchanges:

1. `send_all` tries first, and waits only when the peer does not keep up.
2. All sockets are registered once with one epoll, whose readiness is what trio waits for. `trio.lowlevel.wait_readable` would
   register a socket again for each request, which takes as long as receiving it.
3. This epoll is edge-triggered: it reports a socket again only when more has arrived. So a stream remembers that there may
   be more until a read returns less than it asked for. When the peer has finished nothing more is reported, and reads
   never wait again.
4. With `feed`, the task of the epoll reads the bytes and passes them to a function. To wake a task takes as long as to parse
   a request.
5. That task works in stages: it reads all ready sockets, then calls the function of each, then the functions that were
   passed to `defer` meanwhile. The same code runs many times in a row and stays in the processor's caches, which saves a
   sixth of the time of a small request.

One task may receive and one may send. Systems without epoll use `wait_readable`.
"""

import select
import socket
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, Protocol, TypeVar, runtime_checkable

import trio
from trio.lowlevel import Abort, RunVar, Task

T = TypeVar("T")

_HAS_EPOLL: Final = hasattr(select, "epoll")
FEED_SIZE: Final = 65_536  # bytes that `feed` reads at once
READY_MAX: Final = 32
"""The sockets that are served before other tasks run. A global index must keep up with so many writes in each pass of the event
loop (`trinamo.supervisor.feed.indexer.CHANGES_AT_ONCE`)."""


class ByteStream(Protocol):
    """The bytes of a connection: `TcpStream`, or `trinamo.world.tls.TlsStream`."""

    async def receive_some(self, max_bytes: int) -> bytes: ...

    async def send_all(self, data: bytes) -> None: ...

    def close(self) -> None: ...


@runtime_checkable
class FeedingStream(Protocol):
    """A connection that can be served by callbacks. `TcpStream` describes the methods."""

    async def feed(self, consume: Callable[[bytes], None]) -> None: ...

    def defer(self, function: Callable[[T], None], argument: T) -> None: ...

    def fail_feed(self, error: Exception) -> None: ...

    def wake_receiver(self) -> None: ...

    def send_nowait(self, data: bytes) -> int: ...

    async def send_all(self, data: bytes) -> None: ...


class TcpStream:
    """One connection."""

    __slots__ = ("_consume", "_consume_error", "_epoll", "_finished", "_readable", "_receiver", "_socket")

    def __init__(self, connection: socket.socket) -> None:
        connection.setblocking(False)
        # Each answer is sent as a whole, so there is nothing to wait for.
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._socket = connection
        self._epoll: _Epoll | None = None
        self._readable = False  # whether a read may succeed
        self._finished = False  # whether the peer has finished, or the connection is broken
        self._receiver: Task | None = None  # waits until the stream is readable
        self._consume: Callable[[bytes], None] | None = None  # within `feed`
        self._consume_error: Exception | None = None

    def end_when_unacknowledged(self, seconds: float) -> None:
        """Break the connection when the peer's machine has acknowledged nothing for so long. 0 sets no limit.

        Only Linux can do this. Otherwise the kernel tries for minutes, and more rarely each time.
        """
        if hasattr(socket, "TCP_USER_TIMEOUT"):
            with suppress(OSError):  # it is broken already, which its next use reports
                self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, round(seconds * 1000))

    async def receive_some(self, max_bytes: int) -> bytes:
        """Wait for bytes and return them; `b""` when the peer has finished. Always a checkpoint.

        Raises `trio.BrokenResourceError`.
        """
        while True:
            if self._readable:
                await trio.lowlevel.checkpoint()
            else:
                await self._wait_readable()
            try:
                received = self._socket.recv(max_bytes)
            except BlockingIOError:  # a spurious wakeup
                self._readable = self._finished
                continue
            except OSError as error:
                if self._socket.fileno() == -1:
                    raise trio.ClosedResourceError("the stream was closed") from None
                raise trio.BrokenResourceError from error
            self._readable = self._finished or len(received) == max_bytes
            return received

    async def feed(self, consume: Callable[[bytes], None]) -> None:
        """Call `consume` with bytes as they arrive, in another task, until `wake_receiver`. Raises what `consume` raises.

        It returns earlier, perhaps at once, if there is something for `receive_some`: many bytes, the end, or an error.
        """
        if self._readable or not _HAS_EPOLL:
            return
        self._consume, self._consume_error = consume, None
        try:
            await self._wait_readable()
        finally:
            self._consume = None
        if self._consume_error is not None:
            raise self._consume_error

    def defer(self, function: Callable[[T], None], argument: T) -> None:
        """Call `function(argument)`, at once unless the caller runs in the task of the epoll, as `consume` does.

        There the call is made in the next stage (rule 5), before any other task runs, and `feed` raises its exception.
        """
        assert self._epoll is not None
        deferred = self._epoll.deferred
        if deferred is None:
            function(argument)
        else:
            deferred.append((self, function, argument))

    def fail_feed(self, error: Exception) -> None:
        """End `feed` with an exception."""
        self._consume_error = error
        self.wake_receiver()

    async def _wait_readable(self) -> None:
        if not _HAS_EPOLL:
            await trio.lowlevel.wait_readable(self._socket)
            return
        if self._epoll is None:
            self._epoll = _Epoll.of_this_run()
            self._epoll.add(self._socket.fileno(), self)
        assert self._receiver is None, "one task receives at a time"
        self._receiver = trio.lowlevel.current_task()
        await trio.lowlevel.wait_task_rescheduled(self._abort_wait)

    def _abort_wait(self, _: Any) -> Abort:
        self._receiver = None
        return Abort.SUCCEEDED

    def on_readable(self, finished: bool) -> None:
        """Called when bytes have arrived, or when the peer has `finished` and nothing more will be reported."""
        consume = self._consume
        if consume is not None and self._receiver is not None and not finished:
            try:
                received = self._socket.recv(FEED_SIZE)
            except BlockingIOError:  # a spurious wakeup
                return
            except OSError:
                received = b""
            if received:
                self.defer(consume, received)
                if len(received) < FEED_SIZE:
                    return
            finished = not received
        self._readable = True
        self._finished = self._finished or finished
        self.wake_receiver()

    def wake_receiver(self) -> None:
        """Wake the task that waits for bytes, which ends `feed`."""
        receiver = self._receiver
        if receiver is not None:
            self._receiver = None
            trio.lowlevel.reschedule(receiver)

    async def send_all(self, data: bytes) -> None:
        """Send all bytes, waiting only while the kernel's buffer is full. Raises `trio.BrokenResourceError`."""
        sent = self.send_nowait(data)
        if sent < len(data):
            await self._send_rest(memoryview(data)[sent:])

    async def _send_rest(self, rest: memoryview) -> None:
        while rest:
            await trio.lowlevel.wait_writable(self._socket)
            rest = rest[self.send_nowait(rest) :]

    def send_nowait(self, data: bytes | memoryview) -> int:
        """Send as many bytes as fit into the kernel's buffer, and return their number. Raises `trio.BrokenResourceError`."""
        try:
            return self._socket.send(data)
        except BlockingIOError:
            return 0
        except OSError as error:
            raise trio.BrokenResourceError from error

    async def send_eof(self) -> None:
        """Tell the peer that nothing follows. Receiving is still possible."""
        try:
            self._socket.shutdown(socket.SHUT_WR)
        except OSError as error:
            raise trio.BrokenResourceError from error

    async def aclose(self) -> None:
        """Close the connection. Safe to call twice; not a checkpoint."""
        self.close()

    def close(self) -> None:
        """Close the connection. Tasks that wait for it get `trio.ClosedResourceError`."""
        if self._socket.fileno() == -1:
            return
        if self._epoll is not None:
            self._epoll.remove(self._socket.fileno())
        trio.lowlevel.notify_closing(self._socket)
        self._socket.close()
        self._readable = True  # reading raises the error
        self.wake_receiver()


class _Epoll:
    """Reports to the streams of one event loop that they are readable."""

    def __init__(self) -> None:
        self._epoll = select.epoll()
        self._streams: dict[int, TcpStream] = {}  # by file descriptor
        self.deferred: list[tuple[TcpStream, Callable[[Any], None], Any]] | None = None
        """The calls of all stages, while ready sockets are served."""

    @staticmethod
    def of_this_run() -> "_Epoll":
        """Return the epoll of the running event loop."""
        found = _current.get()
        if found is None:
            found = _Epoll()
            _current.set(found)
            trio.lowlevel.spawn_system_task(found.run)
        return found

    def add(self, descriptor: int, stream: TcpStream) -> None:
        self._streams[descriptor] = stream
        self._epoll.register(descriptor, select.EPOLLIN | select.EPOLLRDHUP | select.EPOLLET)

    def remove(self, descriptor: int) -> None:
        del self._streams[descriptor]
        if not self._epoll.closed:
            self._epoll.unregister(descriptor)

    async def run(self) -> None:
        """Report until cancelled, at the end of the event loop."""
        with self._epoll:
            while True:
                await trio.lowlevel.wait_readable(self._epoll)
                while ready := self._epoll.poll(0, READY_MAX):
                    self._serve(ready)
                    await trio.lowlevel.checkpoint()  # under load, requests have arrived meanwhile

    def _serve(self, ready: list[tuple[int, int]]) -> None:
        self.deferred = []
        for descriptor, events in ready:
            self._streams[descriptor].on_readable(events != select.EPOLLIN)
        for stream, function, argument in self.deferred:  # it grows meanwhile
            try:
                function(argument)
            except Exception as error:  # noqa: BLE001 - `feed` raises it
                stream.fail_feed(error)
        self.deferred = None


_current: "RunVar[_Epoll | None]" = RunVar("epoll of TCP streams", default=None)
