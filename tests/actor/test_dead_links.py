"""A connection that carries nothing is replaced, unless its peer is only stopped or slow."""

import pytest
import trio

from actor.simulated import Change, simulated
from actor.systems import Pong
from trinamo.sim.world.network import SimulatedChannel

pytestmark = pytest.mark.slow


def swallow_frames(network, monkeypatch, *ways):
    """Let the open connections deliver nothing in these directions, not even their ends. Returns their receiving ends."""
    dead = [each for each in network.hub._channels if (each.peer.local, each.local) in ways]
    arrive, arrive_end = SimulatedChannel.arrive, network.hub._arrive_end
    monkeypatch.setattr(SimulatedChannel, "arrive", lambda end, frame: end in dead or arrive(end, frame))
    monkeypatch.setattr(network.hub, "_arrive_end", lambda end, pipe: end in dead or arrive_end(end, pipe))
    return dead


@pytest.mark.parametrize("ways", [[("n1", "n2")], [("n1", "n2"), ("n2", "n1")]])
@simulated
async def test_dead_connections_are_replaced_and_none_is_left_open(network, monkeypatch, ways):
    await network.start()
    count = len(network.hub._channels)
    dead = swallow_frames(network, monkeypatch, *ways)
    await trio.sleep(8)
    assert all(each.ended for each in dead)
    assert len(network.hub._channels) == count
    assert await network.call(Change(1)) is Pong


@simulated
async def test_the_links_to_a_peer_that_accepts_no_connection_stay(network):
    await network.start()
    before = list(network.hub._channels)
    network.hub.partition(["n1"], ["n2"])
    await trio.sleep(10)
    network.hub.heal()
    await trio.sleep(5)
    assert list(network.hub._channels) == before


@simulated
async def test_a_link_stays_while_parts_of_a_large_frame_arrive(network, monkeypatch):
    await network.start()
    slow = swallow_frames(network, monkeypatch, ("n1", "n2"))
    monkeypatch.setattr(SimulatedChannel, "partial_size", lambda _: int(trio.current_time()))
    await trio.sleep(10)
    assert not any(each.ended for each in slow)


@simulated
async def test_a_peer_that_has_just_continued_may_lose_its_first_report(network, monkeypatch):
    await network.start()
    continued, connect = trio.Event(), network.hub.connect

    async def connect_when_continued(*arguments):
        await continued.wait()
        return await connect(*arguments)

    monkeypatch.setattr(network.hub, "connect", connect_when_continued)
    with monkeypatch.context() as patch:
        quiet = swallow_frames(network, patch, ("n1", "n2"))
        await trio.sleep_until(int(trio.current_time()) + 8.95)  # just before a check of n2
        continued.set()
        await trio.sleep(1.1)
    await trio.sleep(3)
    assert not any(each.ended for each in quiet)
