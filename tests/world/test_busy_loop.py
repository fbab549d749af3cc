"""On a busy node each pass of the event loop is long. So a heartbeat must reach its receiver within a few passes."""

from contextlib import ExitStack

import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from partition.test_batches import Passes
from trinamo.world.stream import CAN_FEED, TcpStream
from world.sockets import poller, tcp_pair  # noqa: F401 - a fixture
from world.test_network import frame, neighbourhood, pair, received  # noqa: F401 - fixtures

# ruff: noqa: F811 - tests name the imported fixtures
pytestmark = pytest.mark.parametrize("neighbourhood", ["tcp", "tls"], indirect=True)
CLIENTS = 60


@pytest.mark.skipif(not CAN_FEED, reason="on Windows every ready socket wakes its task at once")
@pytest.mark.parametrize("end", ["near", "far"])
async def test_a_link_does_not_wait_behind_the_sockets_of_clients(poller, pair, monkeypatch, end):
    monkeypatch.setattr("trinamo.world.stream.READY_MAX", 1)
    receiver, sender = (pair.near, pair.far) if end == "near" else (pair.far, pair.near)
    served, clients = [], []

    async def send_all():
        await wait_all_tasks_blocked()
        for client in clients:
            client.sendall(b"request")
        await sender.send(frame(1))

    with ExitStack() as stack:
        async with trio.open_nursery() as nursery:
            for _ in range(CLIENTS):
                client, accepted = tcp_pair()
                clients.append(stack.enter_context(client))
                stream = TcpStream(accepted)
                stack.callback(stream.close)
                nursery.start_soon(stream.feed, served.append)
            nursery.start_soon(send_all)
            assert await received(receiver) == frame(1)
            assert len(served) < CLIENTS / 2
            nursery.cancel_scope.cancel()


async def test_the_frames_that_have_arrived_are_read_together(pair):
    frames, passes = [frame(each) for each in range(100)], Passes()
    for each in frames:
        await pair.near.send(each)
    trio.lowlevel.add_instrument(passes)
    assert [await received(pair.far) for _ in frames] == frames
    assert passes.count < len(frames) / 4
