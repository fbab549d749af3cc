"""The HTTP client: reused connections, the end of bodies, and which failures mean `Lost`."""

import contextlib
import socket
import ssl
from collections.abc import AsyncIterator

import anyio
import anyio.abc
import anyio.lowlevel
import attrs
import pytest
import trio
import trio.testing

from client.memory import MemoryStream
from trinamo.client import Credentials, Policy, Unreachable, connect
from trinamo.client.environment import ByteStream, SystemEnvironment
from trinamo.client.network.http_client import (
    ANSWER_S_MAX,
    CONNECT_S_MAX,
    IDLE_S_MAX,
    HttpClient,
    Origin,
    Response,
    is_stale,
)
from trinamo.client.network.transport import Lost, Unsent

HERE = Origin("here", 80, False)
OK = b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}"


class Pairs(SystemEnvironment):
    """An environment whose connections lead to the test."""

    def __init__(self) -> None:
        super().__init__()
        self._send, self.accepted = trio.open_memory_channel[trio.abc.Stream](8)

    async def connect(self, host: str, port: int, tls: bool = False) -> ByteStream:
        ours, theirs = trio.testing.memory_stream_pair()
        await self._send.send(theirs)
        return MemoryStream(ours)


@attrs.define
class Asked:
    """A request in progress, and its result."""

    client: HttpClient
    outcome: object = None

    async def run(self) -> None:
        try:
            self.outcome = await self.client.exchange(HERE, {"host": "here"}, b"body")
        except (Unsent, Lost) as error:
            self.outcome = error


@attrs.define
class Bench:
    environment: Pairs
    client: HttpClient
    nursery: trio.Nursery

    def ask(self) -> Asked:
        asked = Asked(self.client)
        self.nursery.start_soon(asked.run)
        return asked


@contextlib.asynccontextmanager
async def bench() -> AsyncIterator[Bench]:
    environment = Pairs()
    client = HttpClient(environment)
    async with trio.open_nursery() as nursery:
        yield Bench(environment, client, nursery)
        await client.aclose()
        nursery.cancel_scope.cancel()


async def answer(stream: trio.abc.Stream, response: bytes, *, close: bool = False) -> bytes:
    """Receive a request, answer it, and return it."""
    request = b""
    while not request.endswith(b"body"):
        received = await stream.receive_some(4096)
        assert received
        request += received
    for start in range(0, len(response), 7):  # in small pieces, as from a network
        await stream.send_all(response[start : start + 7])
    if close:
        await stream.aclose()
    await trio.testing.wait_all_tasks_blocked()
    return request


async def test_a_request_has_host_and_length() -> None:
    async with bench() as table:
        table.ask()
        request = await answer(await table.environment.accepted.receive(), OK)
        assert request == b"POST / HTTP/1.1\r\nhost: here\r\ncontent-length: 4\r\n\r\nbody"


async def test_a_connection_is_reused() -> None:
    async with bench() as table:
        first = table.ask()
        stream = await table.environment.accepted.receive()
        await answer(stream, OK)
        second = table.ask()
        await answer(stream, OK)
        assert first.outcome == second.outcome == Response(200, {"content-length": "2"}, b"{}")


async def test_parallel_requests_use_different_connections() -> None:
    async with bench() as table:
        asked = [table.ask(), table.ask()]
        streams = [await table.environment.accepted.receive() for _ in asked]
        for stream in streams:
            await answer(stream, OK)
        assert all(isinstance(one.outcome, Response) for one in asked)


@pytest.mark.parametrize(
    ("response", "close"),
    [
        (b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 2\r\n\r\n{}", False),
        (b"HTTP/1.0 200 OK\r\ncontent-length: 2\r\n\r\n{}", False),
        (b"HTTP/1.1 200 OK\r\n\r\n{}", True),  # the body ends with the connection
    ],
)
async def test_a_connection_that_the_server_ends_is_not_reused(response: bytes, close: bool) -> None:
    async with bench() as table:
        first = table.ask()
        await answer(await table.environment.accepted.receive(), response, close=close)
        assert isinstance(first.outcome, Response)
        assert first.outcome.body == b"{}"
        second = table.ask()
        await answer(await table.environment.accepted.receive(), OK)
        assert isinstance(second.outcome, Response)


async def test_a_chunked_response_is_joined() -> None:
    chunked = b"HTTP/1.1 400 Bad\r\ntransfer-encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n"
    async with bench() as table:
        asked = table.ask()
        await answer(await table.environment.accepted.receive(), chunked)
        assert isinstance(asked.outcome, Response)
        assert (asked.outcome.status, asked.outcome.body) == (400, b"abcde")


@pytest.mark.parametrize(
    "response",
    [
        b"",
        b"HTTP/1.1 200",
        b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n{}",
        b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\nabc\r\n",
    ],
)
async def test_an_incomplete_response_is_lost(response: bytes) -> None:
    async with bench() as table:
        asked = table.ask()
        await answer(await table.environment.accepted.receive(), response, close=True)
        assert isinstance(asked.outcome, Lost)


async def test_a_response_that_is_not_http_is_lost() -> None:
    async with bench() as table:
        asked = table.ask()
        with contextlib.suppress(trio.BrokenResourceError):  # the client closes the connection before the end
            await answer(await table.environment.accepted.receive(), b"SSH-2.0-OpenSSH_9.2\r\n")
        await trio.testing.wait_all_tasks_blocked()
        assert isinstance(asked.outcome, Lost)


async def test_a_request_without_an_answer_in_a_minute_is_lost(autojump_clock: object) -> None:
    async with bench() as table:
        asked = table.ask()
        await trio.sleep(ANSWER_S_MAX + 1)
        assert isinstance(asked.outcome, Lost)


async def test_a_connection_that_was_idle_too_long_is_not_reused(autojump_clock: object) -> None:
    async with bench() as table:
        table.ask()
        old = await table.environment.accepted.receive()
        await answer(old, OK)
        await trio.sleep(IDLE_S_MAX + 1)
        asked = table.ask()
        await answer(await table.environment.accepted.receive(), OK)
        assert isinstance(asked.outcome, Response)
        assert await old.receive_some(1) == b""


async def test_a_connection_that_takes_too_long_means_unsent(autojump_clock: object) -> None:
    class Silent(Pairs):
        async def connect(self, host: str, port: int, tls: bool = False) -> ByteStream:
            await trio.sleep(CONNECT_S_MAX + 1)
            raise AssertionError("the client has given up")

    asked = Asked(HttpClient(Silent()))
    await asked.run()
    assert isinstance(asked.outcome, Unsent)


class CountedConnections(SystemEnvironment):
    """The machine's network. It counts attempts to connect, and pauses between them take no time."""

    attempts = 0

    async def sleep(self, seconds: float) -> None:
        pass

    async def connect(self, host: str, port: int, tls: bool = False) -> ByteStream:
        self.attempts += 1
        return await super().connect(host, port, tls)


@pytest.mark.slow
@pytest.mark.parametrize("backend", ["trio", "asyncio"])
@pytest.mark.parametrize("scheme", ["http", "tcp"])
@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_an_address_where_no_server_runs_is_tried_once(backend: str, scheme: str, host: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        target = f"{scheme}://{host}:{probe.getsockname()[1]}"
    environment = CountedConnections()

    async def main() -> None:
        async with connect(target, environment=environment) as db:
            with pytest.raises(Unreachable, match=f"no server is running at {host}"):
                await db.list_tables()
            assert environment.attempts == 1
        async with connect(target, environment=environment, retries=Policy(3, wait_for_service=True)) as db:
            with pytest.raises(Unreachable):
                await db.list_tables()
            assert environment.attempts == 4

    anyio.run(main, backend=backend)


async def test_a_server_that_was_reached_before_is_waited_for() -> None:
    class Restarting(Pairs):
        attempts = 0

        async def connect(self, host: str, port: int, tls: bool = False) -> ByteStream:
            self.attempts += 1
            if self.attempts in (2, 3):
                raise ConnectionRefusedError
            return await super().connect(host, port, tls)

        async def sleep(self, seconds: float) -> None:
            pass

    environment = Restarting()

    async def serve() -> None:
        for _ in range(2):
            async with await environment.accepted.receive() as stream:
                assert await stream.receive_some(4096)
                await stream.send_all(OK)

    async with trio.open_nursery() as nursery, connect("http://here", environment=environment) as db:
        nursery.start_soon(serve)
        for _ in range(2):
            assert await db.list_tables() == {}
    assert environment.attempts == 4


@pytest.mark.parametrize("backend", ["trio", "asyncio"])
def test_a_connection_that_was_closed_while_idle_is_not_reused(backend: str) -> None:
    """Servers close idle connections. The next request uses a new one, so it is not lost."""

    async def main() -> None:
        served: list[int] = []

        async def serve(stream: anyio.abc.SocketStream) -> None:
            async with stream:
                await stream.receive()
                await stream.send(OK)
                served.append(1)

        listener = await anyio.create_tcp_listener(local_host="127.0.0.1")
        origin = Origin("127.0.0.1", listener.extra(anyio.abc.SocketAttribute.local_port), False)
        client = HttpClient(SystemEnvironment())
        async with listener, anyio.create_task_group() as tasks:
            tasks.start_soon(listener.serve, serve)
            for _ in range(3):
                assert (await client.exchange(origin, {"host": "here"}, b"body")).status == 200
                with anyio.fail_after(5):
                    while not _idle_ended(client, origin):  # until the client's end knows
                        await anyio.lowlevel.checkpoint()
            tasks.cancel_scope.cancel()
        await client.aclose()
        assert len(served) == 3

    anyio.run(main, backend=backend)


def _idle_ended(client: HttpClient, origin: Origin) -> bool:
    return all(is_stale(one.stream) for one in client._idle[origin])


async def test_a_line_break_in_a_header_is_an_error() -> None:
    with pytest.raises(ValueError, match="line break in a header"):
        await HttpClient(Pairs()).exchange(HERE, {"host": "here\r\nx: y"})


def test_an_invalid_certificate_is_not_retried() -> None:
    class Impostor(SystemEnvironment):
        dials = 0

        async def connect(self, host: str, port: int, tls: bool = False) -> ByteStream:
            self.dials += 1
            raise ssl.SSLCertVerificationError("self-signed")

    impostor = Impostor()

    async def main() -> None:
        async with connect("https://here", credentials=Credentials("a", "b"), environment=impostor) as db:
            await db.list_tables()

    with pytest.raises(Unreachable, match="here has no valid certificate"):
        anyio.run(main, backend="asyncio")
    assert impostor.dials == 1


@pytest.mark.parametrize(
    ("url", "origin", "host"),
    [
        ("http://h", Origin("h", 80, False), "h"),
        ("https://h:443/", Origin("h", 443, True), "h"),
        ("http://h:8000", Origin("h", 8000, False), "h:8000"),
        ("http://[::1]:8000", Origin("::1", 8000, False), "[::1]:8000"),
    ],
)
def test_an_origin_is_host_and_port(url: str, origin: Origin, host: str) -> None:
    assert Origin.of(url) == origin
    assert str(origin) == host


@pytest.mark.parametrize("url", ["ftp://h", "http://", "h:8000"])
def test_an_invalid_url_is_an_error(url: str) -> None:
    with pytest.raises(ValueError):
        Origin.of(url)


async def open_connections(table, count):
    for _ in range(count):
        table.ask()
    return [await table.environment.accepted.receive() for _ in range(count)]


@pytest.mark.parametrize("fault", ["reset", "closed", "silent"])
async def test_a_dead_connection_ends_the_other_idle_ones(autojump_clock, fault):
    async with bench() as table:
        streams = await open_connections(table, 3)
        for stream in streams:
            await answer(stream, OK)
        if fault == "reset":
            await streams[-1].aclose()
        elif fault == "closed":
            await streams[-1].send_eof()
        with pytest.raises(Lost):
            await table.client.exchange(HERE, {"host": "here"}, b"body", seconds_max=1)
        asked = table.ask()
        with trio.fail_after(1):
            await answer(await table.environment.accepted.receive(), OK)
            assert [await stream.receive_some(1) for stream in streams[:2]] == [b"", b""]
        assert isinstance(asked.outcome, Response)


async def test_a_connection_that_responded_during_a_failed_exchange_is_kept(autojump_clock):
    async with bench() as table:
        failing, healthy = await open_connections(table, 2)
        await answer(failing, OK)
        table.ask()
        await trio.sleep(1)
        await answer(healthy, OK)
        await answer(failing, b"", close=True)
        asked = table.ask()
        await answer(healthy, OK)
        assert isinstance(asked.outcome, Response)
