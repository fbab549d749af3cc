"""How a connection passes between the fast path and its task, over real sockets. The tests decide when a result arrives."""

import gzip
import random
import socket
from collections.abc import AsyncIterator, Iterable

import pytest
import trio
from trio.testing import MockClock, wait_all_tasks_blocked

from gateway.http.raw_client import Client, TrioClock, post
from trinamo.gateway.connections import SENDING, STOP_GRACE_S, Accept
from trinamo.gateway.http import Admission, ApiRequest, HttpServer
from trinamo.gateway.http.connection import RECEIVING
from trinamo.gateway.http.protocol import Done
from trinamo.gateway.http.request_log import RequestLog
from trinamo.gateway.http.requests import HttpRequest
from trinamo.gateway.memory_budget import ITEM_MEMORY, SMALL_SIZE, MemoryBudget
from trinamo.model.requests.errors import ApiError, internal_server_error
from trinamo.world.stream import TcpStream
from world.sockets import RESET_AT_CLOSE, poller, tcp_pair  # noqa: F401 - a fixture

pytestmark = pytest.mark.usefixtures("poller")
PUT_ITEM = "DynamoDB_20120810.PutItem"
PUT = post(PUT_ITEM)
FAST, GENERAL = b'"fast"', b'"general"'
LONG = b"0123456789" * 50_000  # more than the buffers of the sockets hold


class Site:
    """A server with one connection."""

    def __init__(self, nursery: trio.Nursery) -> None:
        self.in_flight: list[Done] = []
        self.handled = 0  # requests on the general path
        clock = TrioClock()
        self.budget, self.log = MemoryBudget(clock, ITEM_MEMORY), RequestLog(clock)
        self.server = HttpServer(
            clock,
            random.Random(1),
            Admission(clock),
            self._handle,
            start_fast=self._start_fast,
            budget=self.budget,
            request_log=self.log,
        )
        self._socket, self._accepted = tcp_pair()
        self._accepted.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 65_536)
        self.stream = trio.SocketStream(trio.socket.from_stdlib_socket(self._socket))
        self.client = Client(self.stream)
        nursery.start_soon(self.server.serve, self)

    async def serve(self, accept: Accept) -> None:
        self._accept = accept
        accept(TcpStream(self._accepted))

    async def send_together(self, other: bytes, own: bytes) -> Client:
        """Send bytes on a new connection and then on the first one, so that the server reads both in one pass."""
        await wait_all_tasks_blocked()
        ours, accepted = tcp_pair()
        self._accept(TcpStream(accepted))
        await wait_all_tasks_blocked()
        ours.sendall(other)
        self._socket.sendall(own)
        return Client(trio.SocketStream(trio.socket.from_stdlib_socket(ours)))

    async def _handle(self, _: ApiRequest) -> bytes:
        self.handled += 1
        return GENERAL

    def _start_fast(self, requests: Iterable[tuple[ApiRequest, Done]]) -> None:
        for request, done in requests:
            if request.operation == "GetItem":
                done(FAST)
            else:
                self.in_flight.append(done)

    async def send(self, *parts: bytes) -> None:
        """Send each part when the server has processed the one before."""
        for part in parts:
            await self.client.send(part)
            await wait_all_tasks_blocked()

    def finish(self, result: bytes | ApiError | None = FAST) -> None:
        [done], self.in_flight = self.in_flight, []
        done(result)

    async def bodies(self, count: int = 1) -> list[bytes]:
        return [(await self.client.read()).body for _ in range(count)]

    async def is_open(self) -> bool:
        await wait_all_tasks_blocked()
        return self.server.statistics().connections == 1

    async def assert_fast_again(self) -> None:
        await wait_all_tasks_blocked()
        assert (await self.client.ask(post())).body == FAST


async def fail_when_stuck() -> None:
    await wait_all_tasks_blocked(cushion=5)
    pytest.fail("no task can continue")


@pytest.fixture
async def site(nursery: trio.Nursery) -> AsyncIterator[Site]:
    """At the end of each test, exactly the memory that was reserved must have been released."""
    site = Site(nursery)
    nursery.start_soon(fail_when_stuck)
    async with site.stream:
        yield site
        await wait_all_tasks_blocked()
        assert site.budget.acquire_nowait(ITEM_MEMORY)
        assert not site.budget.acquire_nowait(1)
        assert not site.in_flight
        assert site.server.statistics().failures == 0


async def test_both_paths_send_the_same_headers_and_are_counted_and_logged(
    mock_clock: MockClock, site: Site
) -> None:
    responses = []
    for result in GENERAL, None:
        await site.send(PUT)
        site.finish(result)
        responses.append(await site.client.read())
        del responses[-1].headers["x-amzn-requestid"]
    assert responses[0] == responses[1]
    assert (site.handled, site.server.statistics().requests) == (1, 2)
    assert [each["operation"] for each in site.log.show()["requests"]] == ["PutItem"] * 2
    await site.assert_fast_again()


async def test_a_request_that_failed_on_the_fast_path_is_not_repeated(
    mock_clock: MockClock, site: Site
) -> None:
    await site.send(PUT)
    site.finish(internal_server_error())
    assert (await site.client.read()).status == 500
    assert site.handled == 0
    await site.assert_fast_again()


async def test_the_body_may_follow_the_head(mock_clock: MockClock, site: Site) -> None:
    await site.send(PUT[:-2], b"{", b"}")
    site.finish()
    assert await site.bodies() == [FAST]


async def test_a_body_must_arrive_in_time(mock_clock: MockClock, site: Site) -> None:
    await site.send(PUT[:-2])
    assert await site.is_open()
    mock_clock.jump(RECEIVING.limit_s + 2)
    assert not await site.is_open()


async def test_a_client_that_expects_100_continue_gets_it(mock_clock: MockClock, site: Site) -> None:
    assert (await site.client.ask(post(headers=("Expect: 100-continue",))[:-2])).status == 100
    assert (await site.client.ask(b"{}")).body == GENERAL


UNUSUAL = {
    "another operation": (post("DynamoDB_20120810.ListTables"), 200),
    "last request": (post(PUT_ITEM, headers=("Connection: close",)), 200),
    "another type": (post(PUT_ITEM, content_type="application/json"), 200),
    "query": (post(PUT_ITEM, url="/?a"), 200),
    "compressed": (post(PUT_ITEM, gzip.compress(b"{}"), headers=("Content-Encoding: gzip",)), 200),
    "large": (post(PUT_ITEM, b"{}" + b" " * SMALL_SIZE), 200),
    "foreign page": (post(PUT_ITEM, headers=("Origin: https://example.com",)), 403),
    "unsigned": (post(PUT_ITEM, authorization=None), 400),
    "not JSON": (post(PUT_ITEM, b"{"), 400),
    "not HTTP": (b"?\r\n\r\n", 400),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", UNUSUAL)
async def test_an_unusual_request_is_left_to_the_task(mock_clock: MockClock, site: Site, name: str) -> None:
    request, status = UNUSUAL[name]
    await site.send(request)
    assert not site.in_flight
    assert (await site.client.read()).status == status


async def test_without_free_memory_a_request_waits(mock_clock: MockClock, site: Site) -> None:
    assert site.budget.acquire_nowait(ITEM_MEMORY)
    await site.send(PUT)
    assert (site.in_flight, site.handled) == ([], 0)
    site.budget.release(ITEM_MEMORY)
    assert await site.bodies() == [GENERAL]


async def test_a_long_result_is_compressed_if_the_client_accepts_it(
    mock_clock: MockClock, site: Site
) -> None:
    await site.send(post(PUT_ITEM, headers=("Accept-Encoding: gzip",)))
    site.finish(LONG[:2_000])
    assert gzip.decompress((await site.client.read()).body) == LONG[:2_000]


# Requests of several connections that arrive together


async def test_a_request_for_the_task_does_not_hold_back_the_others(
    mock_clock: MockClock, site: Site
) -> None:
    other = await site.send_together(post("DynamoDB_20120810.ListTables"), post())
    async with other.stream:
        assert (await other.read()).body == GENERAL
        assert await site.bodies() == [FAST]


async def test_an_exception_in_the_admission_of_a_request_ends_only_its_connection(
    mock_clock: MockClock, nursery: trio.Nursery, monkeypatch: pytest.MonkeyPatch
) -> None:
    admit = Admission.admit

    def admit_or_fail(self: Admission, request: HttpRequest, content_type: bytes) -> object:
        return 1 / 0 if request.body == b"planted" else admit(self, request, content_type)

    monkeypatch.setattr(Admission, "admit", admit_or_fail)
    site = Site(nursery)
    nursery.start_soon(fail_when_stuck)
    other = await site.send_together(post(body=b"planted"), post())
    async with site.stream, other.stream:
        assert await other.is_closed()
        assert await site.bodies() == [FAST]
        assert site.server.statistics().failures == 1


async def test_an_exception_in_the_fast_path_ends_all_connections_that_it_was_given(
    mock_clock: MockClock, nursery: trio.Nursery, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise they would wait for ever for their results."""
    monkeypatch.setattr(Site, "_start_fast", lambda _, requests: len([*requests]) / 0)
    site = Site(nursery)
    nursery.start_soon(fail_when_stuck)
    other = await site.send_together(PUT, PUT)
    async with site.stream, other.stream:
        assert await other.is_closed()
        assert await site.client.is_closed()
        assert site.server.statistics().failures == 1
        assert site.budget.acquire_nowait(ITEM_MEMORY)


# More bytes while a request is in flight


async def pass_event_loop(times: int) -> None:
    for _ in range(times):
        await trio.lowlevel.checkpoint()


@pytest.mark.slow
@pytest.mark.parametrize("cut", [10, -1, None], ids=["in the head", "in the body", "whole"])
@pytest.mark.parametrize("result", [FAST, None])
async def test_pipelined_requests_are_performed_once_and_answered_in_order(
    mock_clock: MockClock, site: Site, result: bytes | None, cut: int | None
) -> None:
    """The result arrives before the next request is read, before the task has taken over, or after that.

    Trio runs the tasks of a pass in random order, so each number of passes is tried several times.
    """
    second = b"GET / HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}"
    for passes in [0, 1, 2, 3] * 8:
        site.handled = 0
        await site.send(PUT)
        await site.client.send(second[:cut])
        await pass_event_loop(passes)
        site.finish(result)
        await site.send(b"" if cut is None else second[cut:])
        assert await site.bodies(2) == [result or GENERAL, b"healthy: dynamodb.us-east-1.amazonaws.com "]
        assert site.handled == (result is None)


async def test_a_result_is_not_used_for_the_next_request(mock_clock: MockClock, site: Site) -> None:
    await site.send(PUT, PUT)
    assert site.handled == 0
    site.finish()
    assert await site.bodies(2) == [FAST, GENERAL]


async def test_an_empty_line_does_not_begin_a_request_again(mock_clock: MockClock, site: Site) -> None:
    await site.send(PUT, b"\r\n")
    site.finish()
    assert await site.bodies() == [FAST]


async def test_malformed_bytes_are_refused_after_the_answer(mock_clock: MockClock, site: Site) -> None:
    await site.send(PUT, b"?\r\n\r\n")
    site.finish()
    assert await site.bodies() == [FAST]
    assert (await site.client.read()).status == 400


async def test_a_response_does_not_wait_for_a_write_that_arrived_with_its_request(
    mock_clock: MockClock, site: Site
) -> None:
    site.budget.release(ITEM_MEMORY)  # for a second request
    other = await site.send_together(PUT, post())
    assert await site.bodies() == [FAST]
    site.finish()
    assert (await other.read()).body == FAST
    assert site.budget.acquire_nowait(ITEM_MEMORY)
    await other.stream.aclose()


# Clients that do not read


async def test_the_next_request_waits_for_the_rest_of_a_response(mock_clock: MockClock, site: Site) -> None:
    await site.send(PUT)
    site.finish(LONG)
    await site.send(PUT)
    assert (site.in_flight, site.handled) == ([], 0)
    assert await site.bodies(2) == [LONG, GENERAL]
    await site.assert_fast_again()


async def test_an_unread_response_keeps_its_memory_for_a_limited_time(
    mock_clock: MockClock, site: Site
) -> None:
    await site.send(PUT)
    site.finish(LONG)
    assert not site.budget.acquire_nowait(ITEM_MEMORY)
    assert await site.is_open()
    mock_clock.jump(SENDING.limit_s + 2)
    assert not await site.is_open()


# The end of a connection


async def test_a_client_that_has_finished_sending_gets_its_answer(mock_clock: MockClock, site: Site) -> None:
    await site.send(PUT)
    await site.stream.send_eof()
    assert await site.is_open()
    site.finish()
    assert await site.bodies() == [FAST]
    assert await site.client.is_closed()


@pytest.mark.parametrize("passes", [0, 5])
async def test_a_reset_does_not_reach_the_sender_of_the_result(
    mock_clock: MockClock, site: Site, passes: int
) -> None:
    await site.send(PUT)
    site.stream.setsockopt(*RESET_AT_CLOSE)
    site.stream.socket.close()
    await pass_event_loop(passes)
    site.finish()
    assert not await site.is_open()
    assert site.handled == 0


async def test_a_server_that_stops_answers_the_request_in_flight(mock_clock: MockClock, site: Site) -> None:
    await site.send(PUT)
    site.server.stop()
    assert await site.is_open()
    site.finish()
    response = await site.client.read()
    assert (response.body, response.headers["connection"]) == (FAST, "close")
    assert await site.client.is_closed()


async def test_a_server_that_stops_closes_an_idle_connection_at_once(
    mock_clock: MockClock, site: Site
) -> None:
    await site.assert_fast_again()
    site.server.stop()
    assert not await site.is_open()


async def test_a_result_after_the_grace_period_is_dropped(mock_clock: MockClock, site: Site) -> None:
    await site.send(PUT)
    site.server.stop()
    assert await site.is_open()
    mock_clock.jump(STOP_GRACE_S)
    assert not await site.is_open()
    site.finish()
    assert await site.client.is_closed()
