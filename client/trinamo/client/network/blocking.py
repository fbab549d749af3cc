"""The client without an event loop, for the command line and the benchmarks.

    machine = Blocking()
    http = HttpClient(machine, scheduler=machine)
    response = run(http.request(url, {}))

`Blocking` waits in system calls, so a coroutine that uses it never suspends, and `run` takes it to its end in one step. Commands
so have the client's HTTP, retries and credentials, and save the time that it takes to import an event loop.
"""

import math
import socket  # noqa: TID251 - the client belongs to no node, so it has no World
import ssl
import time  # noqa: TID251 - likewise
from collections.abc import Callable, Coroutine, Iterator
from contextlib import AbstractAsyncContextManager, contextmanager, nullcontext
from typing import Any

import anyio

from trinamo.client.environment import ByteStream, SystemEnvironment
from trinamo.client.errors import Unreachable
from trinamo.client.network.scheduler import Scheduler


def run[T](coroutine: Coroutine[Any, Any, T]) -> T:
    """Return the result of a coroutine that waits only through a `Blocking`."""
    try:
        coroutine.send(None)
    except StopIteration as stop:
        result: T = stop.value
        return result
    coroutine.close()
    raise AssertionError(f"{coroutine!r} needs an event loop")


class Blocking(SystemEnvironment, Scheduler):
    """The environment and the scheduler of a client that one thread uses."""

    has_tasks = False

    def __init__(self) -> None:
        super().__init__()
        self._deadline = math.inf

    def monotonic(self) -> float:
        return time.monotonic()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251 - there is no other task

    async def connect(self, host: str, port: int, tls: bool = False) -> ByteStream:
        connection = self.open_socket(host, port, tls)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        stream = _SocketStream(connection, self)
        return await self.start_tls(stream, host, self._tls_context()) if tls else stream

    def open_socket(self, host: str, port: int, tls: bool) -> socket.socket:
        return socket.create_connection((host, port), self.seconds_left())

    @contextmanager
    def limit(self, seconds: float) -> Iterator[None]:
        outer = self._deadline
        self._deadline = min(outer, self.monotonic() + seconds)
        try:
            yield
        finally:
            self._deadline = outer

    def seconds_left(self) -> float | None:
        """Return how long a system call may wait, None for any time. Raises `TimeoutError`."""
        left = self._deadline - self.monotonic()
        if left <= 0:
            raise TimeoutError
        return None if left == math.inf else left

    def semaphore(self, tasks_max: int) -> AbstractAsyncContextManager[object]:
        return nullcontext()

    async def run_blocking[T](self, function: Callable[[], T]) -> T:
        return function()

    async def start_tls(self, stream: ByteStream, host: str, context: ssl.SSLContext) -> ByteStream:
        assert isinstance(stream, _SocketStream)
        if isinstance(stream.socket, ssl.SSLSocket):  # such a socket cannot be wrapped again
            raise Unreachable(f"commands reach {host} only through a proxy whose URL begins with http://")
        stream.socket.settimeout(self.seconds_left())
        return _SocketStream(context.wrap_socket(stream.socket, server_hostname=host), self)

    async def close(self, stream: ByteStream) -> None:
        await stream.aclose()


class _SocketStream:
    """A blocking socket as a `ByteStream`."""

    def __init__(self, connection: socket.socket, machine: Blocking) -> None:
        self.socket = connection
        self._machine = machine

    async def receive(self, max_bytes: int = 65_536) -> bytes:
        self.socket.settimeout(self._machine.seconds_left())
        received = self.socket.recv(max_bytes)
        if not received:
            raise anyio.EndOfStream
        return received

    async def send(self, item: bytes) -> None:
        self.socket.settimeout(self._machine.seconds_left())
        self.socket.sendall(item)

    async def aclose(self) -> None:
        self.socket.close()
