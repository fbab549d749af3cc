"""`TcpStream.feed` and `TcpStream.defer`: received bytes are passed to functions, while the receiving task sleeps."""

import socket
from collections.abc import AsyncIterator, Callable
from contextlib import ExitStack
from functools import partial

import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from trinamo.world.stream import FEED_SIZE, READY_MAX, TcpStream
from world.sockets import RESET_AT_CLOSE, needs_epoll, poller, tcp_pair  # noqa: F401 - a fixture

pytestmark = pytest.mark.usefixtures("poller")
Connect = Callable[[], tuple[socket.socket, TcpStream]]


@pytest.fixture
async def connect() -> AsyncIterator[Connect]:
    def connect() -> tuple[socket.socket, TcpStream]:
        peer, accepted = tcp_pair()
        stream = TcpStream(accepted)
        stack.callback(stream.close)
        return stack.enter_context(peer), stream

    with ExitStack() as stack, trio.fail_after(10):
        yield connect


async def test_bytes_are_fed_until_the_receiver_is_woken(connect: Connect) -> None:
    peer, stream = connect()
    fed: list[bytes] = []
    async with trio.open_nursery() as nursery:
        nursery.start_soon(stream.feed, fed.append)
        for part in b"one", b"two":
            peer.sendall(part)
            await wait_all_tasks_blocked()
        stream.wake_receiver()
        peer.sendall(b"three")
    assert await stream.receive_some(10) == b"three"
    assert fed == [b"one", b"two"]


async def test_the_rest_of_many_bytes_is_left_to_the_receiver(connect: Connect) -> None:
    peer, stream = connect()
    fed: list[bytes] = []
    peer.sendall(bytes(FEED_SIZE) + b"rest")
    await stream.feed(fed.append)
    await stream.feed(fed.append)
    assert fed == [bytes(FEED_SIZE)]
    assert await stream.receive_some(10) == b"rest"


@pytest.mark.parametrize("poller", ["selectors"], indirect=True)
async def test_a_selector_feeds_the_last_bytes_and_leaves_the_end_to_the_receiver(connect: Connect) -> None:
    peer, stream = connect()
    fed: list[bytes] = []
    peer.sendall(b"last")
    peer.shutdown(socket.SHUT_WR)
    await stream.feed(fed.append)
    assert (fed, await stream.receive_some(10), await stream.receive_some(10)) == ([b"last"], b"", b"")


async def test_bytes_that_nobody_waits_for_let_the_loop_sleep(connect: Connect) -> None:
    peer, stream = connect()
    for part in b"one", b"two":
        peer.sendall(part)
        await wait_all_tasks_blocked()
        assert await stream.receive_some(10) == part
    async with trio.open_nursery() as nursery:
        nursery.start_soon(stream.feed, lambda _: stream.wake_receiver())
        await wait_all_tasks_blocked()
        peer.sendall(b"three")


@pytest.mark.parametrize("poller", [pytest.param("epoll", marks=needs_epoll)], indirect=True)
async def test_the_last_bytes_and_the_end_are_left_to_the_receiver(connect: Connect) -> None:
    peer, stream = connect()
    fed: list[bytes] = []
    peer.sendall(b"last")
    peer.shutdown(socket.SHUT_WR)
    await stream.feed(fed.append)
    assert [await stream.receive_some(10), await stream.receive_some(10)] == [b"last", b""]
    assert not fed


async def test_a_reset_ends_the_feed(connect: Connect) -> None:
    peer, stream = connect()
    peer.setsockopt(*RESET_AT_CLOSE)
    peer.close()
    await stream.feed(lambda _: None)
    with pytest.raises(trio.BrokenResourceError):
        await stream.receive_some(10)


async def test_an_exception_ends_only_its_own_feed(connect: Connect) -> None:
    def fail(_: bytes) -> None:
        raise ValueError("planted")

    peer, stream = connect()
    peer.sendall(b"one")
    with pytest.raises(ValueError, match="planted"):
        await stream.feed(partial(stream.defer, fail))
    peer.sendall(b"two")
    await stream.feed(lambda _: stream.wake_receiver())


async def test_deferred_calls_follow_those_for_a_limited_number_of_sockets(connect: Connect) -> None:
    calls: list[str] = []

    def consume(stream: TcpStream, _: bytes) -> None:
        stream.defer(calls.append, "deferred")
        calls.append("consumed")
        stream.wake_receiver()

    pairs = [connect() for _ in range(READY_MAX + 1)]
    async with trio.open_nursery() as nursery:
        for _, stream in pairs:
            nursery.start_soon(stream.feed, partial(consume, stream))
        await wait_all_tasks_blocked()
        for peer, _ in pairs:
            peer.sendall(b"x")
    pairs[0][1].defer(calls.append, "at once")
    assert calls == ["consumed"] * READY_MAX + ["deferred"] * READY_MAX + ["consumed", "deferred", "at once"]


async def test_other_tasks_run_although_a_socket_is_always_ready(
    connect: Connect, nursery: trio.Nursery
) -> None:
    peer, stream = connect()
    fed: list[bytes] = []
    began = trio.Event()

    def consume(received: bytes) -> None:
        began.set()
        fed.append(received)
        if len(fed) < 100:
            peer.sendall(b"x")

    nursery.start_soon(stream.feed, consume)
    peer.sendall(b"x")
    await began.wait()
    stream.wake_receiver()
    assert len(fed) <= 2
