"""The environment of the HTTP client that forwards: Trio without anyio, and for plain HTTP the World's streams.

Each forwarded request would otherwise take two more passes of the event loop.
"""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager

import anyio
import trio

from trinamo.client.environment import ByteStream, SystemEnvironment
from trinamo.client.network.scheduler import Scheduler
from trinamo.server.remote import Remote
from trinamo.world.stream import TcpStream
from trinamo.world.tcp import connect_to


class ForwardingEnvironment(SystemEnvironment):
    def __init__(self, remote: Remote) -> None:
        super().__init__()
        self._wall: Callable[[], float] = remote.wall or super().wall
        self._is_plain = remote.target.startswith("http://")  # otherwise a stream may be given to anyio's TLS

    def monotonic(self) -> float:
        return trio.lowlevel.current_clock().current_time()

    def wall(self) -> float:
        return self._wall()

    async def connect(self, host: str, port: int, tls: bool = False) -> ByteStream:
        if tls or not self._is_plain:
            return await super().connect(host, port, tls)
        connected = await connect_to(host, port)
        return _Stream(TcpStream(connected), connected)


class TrioScheduler(Scheduler):
    def limit(self, seconds: float) -> AbstractContextManager[object]:
        return _limit(seconds)


@contextmanager
def _limit(seconds: float) -> Iterator[None]:
    with trio.move_on_after(seconds) as scope:
        yield
    if scope.cancelled_caught:
        raise TimeoutError


class _Stream:
    """A `ByteStream` of the client. That asks `socket` whether the peer has closed an idle connection."""

    def __init__(self, stream: TcpStream, socket: object) -> None:
        self._stream = stream
        self.socket = socket

    async def receive(self, max_bytes: int = 65_536, /) -> bytes:
        try:
            received = await self._stream.receive_some(max_bytes)
        except trio.BrokenResourceError as error:
            raise OSError(str(error.__cause__)) from error
        if not received:
            raise anyio.EndOfStream
        return received

    async def send(self, item: bytes, /) -> None:
        try:
            await self._stream.send_all(item)
        except trio.BrokenResourceError as error:
            raise OSError(str(error.__cause__)) from error

    async def aclose(self) -> None:
        self._stream.close()
