"""HTTP connections."""

import contextlib
import random

import pytest
import structlog.testing
import trio
import trio.testing

from gateway.http.raw_client import Client, Site, TrioClock, echo, post, running
from trinamo.gateway.connections import IDLE, SENDING, Accept
from trinamo.gateway.http import Admission, ApiRequest, HttpServer
from trinamo.gateway.http import server as server_module
from trinamo.gateway.http.connection import RECEIVING
from trinamo.gateway.http.requests import BODY_SIZE_MAX, RequestReader


async def say(request: ApiRequest) -> bytes:
    """Answer with the value of `say`, after `after` seconds."""
    await trio.sleep(request.parameters.get("after", 0))
    return str(request.parameters["say"]).encode()


def saying(word: str, after: float = 0, **how: object) -> bytes:
    body = b'{"say": "%b", "after": %f}' % (word.encode(), after)
    return post(body=body, **how)  # type: ignore[arg-type]  # keywords of post


class Gate:
    """A handler whose requests wait until `leave` is set."""

    def __init__(self) -> None:
        self.entered = trio.Event()
        self.leave = trio.Event()

    async def wait(self, _: ApiRequest) -> bytes:
        self.entered.set()
        await self.leave.wait()
        return b"done"


async def test_pipelined_requests_are_answered_in_order_in_one_send(autojump_clock: object) -> None:
    async with running(say) as site:
        client = site.connect()
        await client.send(saying("a", after=3), saying("b", after=1), saying("c"))
        received = await client.stream.receive_some(65_536)
        assert [part[-1:] for part in bytes(received).split(b"HTTP/1.1 200 OK")[1:]] == [b"a", b"b", b"c"]
    assert site.server.statistics().requests == 3


async def test_others_are_answered_between_pipelined_requests() -> None:
    performed: list[int] = []

    async def perform(request: ApiRequest) -> bytes:
        performed.append(len(request.parameters))
        return b"{}"

    async with running(perform) as site:
        first, second = site.connect(), site.connect()
        await first.send(post() * 100)
        await second.ask(post(body=b'{"a": 1}'))
        assert performed.index(1) < 50


async def test_answers_to_pipelined_requests_are_sent_in_bounded_pieces() -> None:
    async def long(_: ApiRequest) -> bytes:
        return b"x" * 100_000

    ours, theirs = trio.testing.lockstep_stream_pair()  # what is sent at once is received at once
    async with running(long) as site, trio.open_nursery() as nursery:
        nursery.start_soon(site.server.serve_connection, theirs)
        await ours.send_all(post() * 100)
        sizes: list[int] = []
        while sum(sizes) < 100 * 100_000:
            sizes.append(len(await ours.receive_some(BODY_SIZE_MAX)))
        assert max(sizes) < server_module.SEND_SIZE + 101_000
        assert len(sizes) < 50  # but more than one answer at a time
        await ours.aclose()


async def test_a_request_received_byte_by_byte_is_answered() -> None:
    async with running(say) as site:
        client = site.connect()
        for byte in saying("slow"):
            await client.send(bytes([byte]))
        assert (await client.read()).body == b"slow"


async def test_a_connection_stays_open_after_errors_of_the_api() -> None:
    async with running(say) as site:
        client = site.connect()
        for raw in (
            post(body=b"["),
            post("no.such"),
            post(authorization=None),
            post(url="/x"),
            post(body=b""),
        ):
            response = await client.ask(raw)
            assert response.status in (400, 404)
            assert response.headers["connection"] == "keep-alive"
        assert (await client.ask(saying("still here"))).body == b"still here"


async def test_an_exception_costs_its_request_a_500_and_is_logged_once() -> None:
    async def handle(request: ApiRequest) -> bytes:
        if not request.parameters:
            raise ZeroDivisionError("a bug")
        return await say(request)

    with structlog.testing.capture_logs() as logs:
        async with running(handle) as site:
            client = site.connect()
            response = await client.ask(post(body=b"{}"))
            assert (await client.ask(saying("next"))).body == b"next"
    assert response.status == 500
    assert response.json == {
        "__type": "com.amazonaws.dynamodb.v20120810#InternalServerError",
        "message": "The server encountered an internal error trying to fulfill the request.",
    }
    [entry] = logs
    assert (entry["event"], entry["log_level"], entry["exc_info"]) == ("request failed", "error", True)
    assert site.server.statistics().failures == 1


# Versions and closing


async def test_a_connection_is_closed_when_the_client_asks_for_it() -> None:
    async with running(say) as site:
        for how in ({"headers": ("Connection: close",)}, {"version": "1.0"}):
            client = site.connect()
            response = await client.ask(saying("bye", **how))
            assert (response.body, response.headers["connection"]) == (b"bye", "close")
            assert await client.is_closed()


async def test_http_1_0_may_keep_the_connection() -> None:
    async with running(say) as site:
        client = site.connect()
        for word in ("one", "two"):
            response = await client.ask(saying(word, version="1.0", headers=("Connection: keep-alive",)))
            assert (response.body, response.headers["connection"]) == (word.encode(), "keep-alive")


async def test_requests_before_malformed_http_are_answered_then_400_closes() -> None:
    async with running(say) as site:
        client = site.connect()
        await client.send(saying("good"), b"bad\r\n\r\n")
        assert (await client.read()).body == b"good"
        refusal = await client.read()
        assert (refusal.status, refusal.headers["connection"], refusal.body) == (400, "close", b"")
        assert await client.is_closed()
    assert site.server.statistics().refusals == 1


@pytest.mark.slow
async def test_an_oversized_body_is_refused_with_413_while_the_client_still_sends() -> None:
    async with running(say) as site:
        client = site.connect()
        body = b"x" * (BODY_SIZE_MAX + 1)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(client.send, post(body=body))
            response = await client.read()
        assert (response.status, response.body) == (413, b"")
        assert response.headers["connection"] == "close"
        assert await client.is_closed()


async def test_an_endless_head_is_refused_with_431() -> None:
    async with running(say) as site:
        client = site.connect()
        await client.send(b"GET / HTTP/1.1\r\nX: " + b"x" * 1_000_000)
        assert (await client.read()).status == 431


async def test_chunked_bodies_are_accepted() -> None:
    raw = (
        saying("x").partition(b"\r\n\r\n")[0].rpartition(b"\r\n")[0]
        + b"\r\nTransfer-Encoding: chunked\r\n\r\n"
    )
    async with running(say) as site:
        client = site.connect()
        for _ in range(2):
            await client.send(raw + b'8\r\n{"say": \r\n')
            await client.send(b'7\r\n"whole"\r\n1\r\n}\r\n0\r\n\r\n')
            assert (await client.read()).body == b"whole"


async def test_a_client_that_expects_100_gets_it_before_its_body() -> None:
    head, _, body = saying("polite", headers=("Expect: 100-continue",)).partition(b"\r\n\r\n")
    async with running(say) as site:
        client = site.connect()
        await client.send(saying("before"), head, b"\r\n\r\n")
        assert (await client.read()).body == b"before"
        assert (await client.read()).status == 100
        await client.send(body)
        assert (await client.read()).body == b"polite"


async def test_a_disconnected_client_ends_only_its_connection() -> None:
    gate = Gate()
    async with running(gate.wait) as site:
        leaver, stayer = site.connect(), site.connect()
        await leaver.send(post())
        await gate.entered.wait()
        await leaver.stream.aclose()
        gate.leave.set()
        assert (await stayer.ask(post())).body == b"done"
        await trio.testing.wait_all_tasks_blocked()
        assert site.server.statistics().connections == 1


# Time limits


async def closing_time(client: Client) -> float:
    start = trio.current_time()
    assert await client.is_closed()
    return trio.current_time() - start


async def test_an_idle_connection_is_closed_after_its_limit(autojump_clock: object) -> None:
    async with running(say) as site:
        client = site.connect()
        await client.ask(saying("hello"))
        assert IDLE.limit_s <= await closing_time(client) <= IDLE.limit_s + 2
    assert site.server.statistics().reaped == 1


async def test_a_request_must_be_complete_within_its_limit(autojump_clock: object) -> None:
    async def trickle(client: Client) -> None:
        with contextlib.suppress(trio.BrokenResourceError):
            while True:
                await client.send(b"x")
                await trio.sleep(1)

    async with running(say) as site:
        client = site.connect()
        await client.send(b"POST / HTTP/1.1\r\nContent-Length: 100000\r\n\r\n")
        async with trio.open_nursery() as nursery:
            nursery.start_soon(trickle, client)
            assert RECEIVING.limit_s <= await closing_time(client) <= RECEIVING.limit_s + 2


async def test_a_client_that_does_not_read_is_disconnected(autojump_clock: object) -> None:
    ours, theirs = trio.testing.lockstep_stream_pair()  # sending waits for the reader
    async with running(say) as site, trio.open_nursery() as nursery:
        start = trio.current_time()
        nursery.start_soon(ours.send_all, saying("unheard"))
        await site.server.serve_connection(theirs)
        assert SENDING.limit_s <= trio.current_time() - start <= SENDING.limit_s + 2


async def test_an_operation_has_no_time_limit(autojump_clock: object) -> None:
    async with running(say) as site:
        assert (await site.connect().ask(saying("at last", after=1_000))).body == b"at last"


@pytest.mark.slow
async def test_a_busy_connection_is_not_idle(autojump_clock: object) -> None:
    async with running(say) as site:
        client = site.connect()
        for _ in range(10):
            await trio.sleep(IDLE.limit_s - 10)
            assert (await client.ask(saying("here"))).body == b"here"


async def test_beyond_the_limit_a_connection_replaces_the_one_that_was_idle_for_longest(
    autojump_clock: object,
) -> None:
    gate = Gate()
    clock = TrioClock()
    server = HttpServer(clock, random.Random(1), Admission(clock), gate.wait, connections_max=3)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(server.serve)

        def connect() -> Client:
            ours, theirs = trio.testing.memory_stream_pair()
            nursery.start_soon(server.serve_connection, theirs)
            return Client(ours)

        busy, idle, partial = connect(), connect(), connect()
        await busy.send(post())
        await partial.send(post()[:20])
        await gate.entered.wait()
        await trio.sleep(10)
        fresh = connect()
        assert await idle.is_closed()
        await fresh.send(post())
        await trio.testing.wait_all_tasks_blocked()
        other = connect()
        assert await partial.is_closed()
        await other.send(post())
        await trio.testing.wait_all_tasks_blocked()
        assert await connect().is_closed()  # all others are busy
        gate.leave.set()
        assert [(await client.read()).body for client in (busy, fresh, other)] == [b"done"] * 3
        assert (server.statistics().reaped, server.statistics().turned_away) == (2, 1)
        nursery.cancel_scope.cancel()


# Stopping


def make_server(gate: Gate) -> HttpServer:
    clock = TrioClock()
    return HttpServer(clock, random.Random(1), Admission(clock), gate.wait)


async def test_stopping_answers_requests_in_flight_and_closes_idle_connections(
    autojump_clock: object,
) -> None:
    gate = Gate()
    server = make_server(gate)
    async with trio.open_nursery() as outer, trio.open_nursery() as nursery:
        nursery.start_soon(server.serve)
        site = Site(server, outer)
        idle, busy = site.connect(), site.connect()
        await busy.send(post(), post())
        await gate.entered.wait()
        server.stop(grace_s=60)
        assert await idle.is_closed()
        await trio.sleep(50)
        gate.leave.set()
        first, second = await busy.read(), await busy.read()
        assert (first.body, first.headers["connection"]) == (b"done", "keep-alive")
        assert (second.body, second.headers["connection"]) == (b"done", "close")
        assert await busy.is_closed()
    assert trio.current_time() < 60


async def test_stopping_waits_no_longer_than_the_grace_period(autojump_clock: object) -> None:
    gate = Gate()

    class OneConnection:
        """A listener with one connection."""

        def __init__(self) -> None:
            ours, self._theirs = trio.testing.memory_stream_pair()
            self.client = Client(ours)

        async def serve(self, take: Accept) -> None:
            take(self._theirs)
            await trio.sleep_forever()

    listener = OneConnection()
    server = make_server(gate)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(server.serve, listener)
        await listener.client.send(post())
        await gate.entered.wait()
        server.stop(grace_s=2)
    assert trio.current_time() == pytest.approx(2)
    assert await listener.client.is_closed()


async def test_a_stopped_server_takes_no_request_from_a_new_connection() -> None:
    async with running(echo) as site:
        site.server.stop()
        await trio.testing.wait_all_tasks_blocked()
        client = site.connect()
        assert await client.is_closed()


async def test_an_unexpected_exception_ends_only_its_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(_: RequestReader, data: bytes) -> None:
        raise ZeroDivisionError

    async with running(echo) as site:
        broken, other = site.connect(), site.connect()
        with monkeypatch.context() as patch, structlog.testing.capture_logs() as logs:
            patch.setattr(RequestReader, "receive", fail)
            await broken.send(post())
            assert await broken.is_closed()
        assert [(log["event"], log["exc_info"]) for log in logs] == [("connection failed", True)]
        assert (await other.ask(post())).status == 200
        assert site.server.statistics().failures == 1
