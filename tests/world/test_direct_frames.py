"""The part of the channel contract that wakes no task: `send_nowait` and `intercept`."""

import socket

import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from trinamo.base import LinkDown, WireError
from trinamo.wire import decode_frame
from trinamo.world import TcpNetwork, TcpPort
from trinamo.world.stream import CAN_FEED, TcpStream
from trinamo.world.tcp import TcpChannel
from world.sockets import poller, tcp_pair  # noqa: F401 - a fixture
from world.test_network import LIMIT_S, N1, frame, neighbourhood, pair, received, refuses_to_receive  # noqa: F401 - fixtures

# ruff: noqa: F811 - tests name the imported fixtures
without_tls = pytest.mark.parametrize("neighbourhood", ["memory", "tcp"], indirect=True)
needs_poller = pytest.mark.skipif(not CAN_FEED, reason="on Windows a task receives")
LARGE = frame(1, size=4 << 20)  # more than the buffers of `connected`


class Receiver:
    """Records the frames of channels, how each arrived, and the blocks of its batch."""

    def __init__(self, declined=()):
        self.declined, self.events, self.frames, self.error = declined, [], [], None

    def __enter__(self):
        self.events.append("begin")

    def __exit__(self, *_):
        self.events.append("end")

    def consume(self, one):
        decode_frame(one)
        if one not in self.declined:
            self.frames.append(one)
            self.events.append("direct")
        return one not in self.declined

    async def run(self, channel):
        channel.intercept(self.consume, self)
        try:
            while True:
                self.frames.append(await channel.receive())
                self.events.append("task")
        except (LinkDown, WireError) as error:
            self.error = type(error)

    async def start(self, nursery, *channels):
        for channel in channels:
            nursery.start_soon(self.run, channel)
        await wait_all_tasks_blocked()
        return self

    async def wait(self, count=None):
        """Wait for so many frames, or for the end."""
        with trio.fail_after(LIMIT_S):
            while len(self.frames) != count and self.error is None:
                await wait_all_tasks_blocked()
        return self.frames


@pytest.fixture
async def connected(poller):
    """Returns a function that makes a TCP connection: the first end's socket and channel, and the second end's channel."""
    network, opened = TcpNetwork(N1, TcpPort({}, b"")), []

    def connect():
        ends = tcp_pair()
        ends[0].setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 16)
        opened.extend(TcpChannel(network, TcpStream(each)) for each in ends)
        return ends[0], *opened[-2:]

    yield connect
    for channel in opened:
        channel.abort()


async def test_frames_keep_their_order_however_they_are_sent_and_received(pair, nursery):
    frames = [frame(number, size=(8, 30_000, 200_000)[number % 3]) for number in range(30)]
    receiver = await Receiver(declined=frames[::4]).start(nursery, pair.far)
    for number, one in enumerate(frames):
        if number % 5 == 0 or not pair.near.send_nowait(one):
            await pair.near.send(one)
        if number % 2:
            await receiver.wait(number + 1)
    assert receiver.frames == frames


@needs_poller
@without_tls
async def test_a_frame_wakes_no_task(pair, nursery):
    await pair.near.send(frame(0))
    await received(pair.far)
    receiver = await Receiver().start(nursery, pair.far)
    assert pair.near.send_nowait(frame(1))
    assert await receiver.wait(1) == [frame(1)]
    assert "task" not in receiver.events


@without_tls
async def test_a_full_channel_takes_no_part_of_a_further_frame(pair, nursery):
    count = next(number for number in range(10_000) if not pair.near.send_nowait(frame(number, 10_000)))
    assert count > 0
    nursery.start_soon(pair.near.send, frame(0))
    receiver = await Receiver().start(nursery, pair.far)
    assert await receiver.wait(count + 1) == [*(frame(number, 10_000) for number in range(count)), frame(0)]
    assert pair.near.send_nowait(frame(0))


async def test_a_closed_channel_takes_no_frame(pair):
    await pair.near.aclose()
    assert not pair.near.send_nowait(frame(1))


@needs_poller
async def test_no_frame_overtakes_the_rest_of_a_partial_send(connected, nursery):
    _, near, far = connected()
    assert near.send_nowait(LARGE)
    assert not near.send_nowait(frame(2))
    receiver = Receiver()
    nursery.start_soon(receiver.run, far)
    await near.send(frame(3))
    assert await receiver.wait(2) == [LARGE, frame(3)]


@needs_poller
@pytest.mark.parametrize("rest_has_begun", [False, True])
async def test_a_close_in_the_middle_of_a_frame_delivers_no_part_of_it(connected, nursery, rest_has_begun):
    _, near, far = connected()
    assert near.send_nowait(frame(0))
    assert near.send_nowait(LARGE)
    if rest_has_begun:
        await wait_all_tasks_blocked()
    await near.aclose()
    receiver = await Receiver().start(nursery, far)
    assert (await receiver.wait(), receiver.error) == ([frame(0)], LinkDown)


@needs_poller
async def test_a_peer_that_closes_in_the_middle_of_a_frame_ends_the_waiting_senders(connected):
    _, near, far = connected()
    assert near.send_nowait(LARGE)
    await far.aclose()
    with trio.fail_after(LIMIT_S), pytest.raises(LinkDown):
        await near.send(frame(2))
    await refuses_to_receive(near)


async def test_a_frame_may_arrive_byte_by_byte_and_a_corrupt_one_ends_the_channel(connected, nursery):
    raw, _, far = connected()
    receiver = await Receiver().start(nursery, far)
    for byte in frame(1):
        raw.send(bytes([byte]))
        await wait_all_tasks_blocked()
    await receiver.wait(1)
    raw.send(frame(2)[:-1] + b"x" + frame(3))
    assert (await receiver.wait(), receiver.error) == ([frame(1)], WireError)


@needs_poller
async def test_frames_that_arrive_together_on_several_channels_share_one_batch(connected, nursery):
    _, senders, ends = zip(connected(), connected(), strict=True)
    receiver = await Receiver().start(nursery, *ends)
    assert all(each.send_nowait(frame(1)) for each in senders * 2)
    await receiver.wait(4)
    assert receiver.events == ["begin", *["direct"] * 4, "end"]


@needs_poller
@pytest.mark.parametrize("how", ["closed", "cancelled"])
async def test_no_frame_is_offered_after_one_has_ended_the_receivers(connected, how):
    _, senders, ends = zip(connected(), connected(), strict=True)
    receiver = Receiver()

    def end_all(one):
        receiver.frames.append(one)
        for end in [each.abort for each in ends] if how == "closed" else [receiving.cancel_scope.cancel]:
            end()
        return True

    receiver.consume = end_all
    async with trio.open_nursery() as receiving:
        await receiver.start(receiving, *ends)
        assert all(each.send_nowait(frame(1)) for each in senders * 2)
    assert receiver.frames == [frame(1)]
