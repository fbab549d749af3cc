"""A request that expires never arrives after its sender has given up, and a slow link does not fail it."""

from contextvars import copy_context

import pytest
import trio

from actor.simulated import TICK_S, Change, simulated
from actor.systems import Ping, Pong
from trinamo.actor import expiry
from trinamo.actor.expiry import LIFETIME_S, SLOW_FOR_S, PeerClock
from trinamo.actor.forwarding import current_origin, on_behalf_of
from trinamo.actor.reply import Reply
from trinamo.actor.request_window import WINDOW_BYTES
from trinamo.base import LinkDown, OutcomeUnknown


@pytest.fixture
def unnoticed_delay(monkeypatch):
    """No report shows that a link is slow, as if it had just become busy. So its requests need renewals."""
    monkeypatch.setattr(expiry, "SLOW_ROUND_TRIP_S", float("inf"))


async def break_link(network, after_s, *nodes):
    await trio.sleep(after_s)
    await network.hub.break_channels(*nodes)


async def use_relay(network):
    """Let n1 reach n2 only through n3."""
    network.hub.partition(["n1"], ["n2"])
    await trio.sleep(2)


@pytest.mark.slow
@pytest.mark.parametrize(("message", "arrived"), [(Change(1), []), (Ping(1), [1])])
@simulated
async def test_only_a_request_without_an_expiry_arrives_after_its_error(network, message, arrived):
    await network.start()
    network.hub.slow_down("n1", "n2", 2)
    assert await network.call(message) is OutcomeUnknown
    await trio.sleep(7)
    assert network.arrived() == arrived


@simulated
async def test_the_error_of_a_broken_link_waits_for_the_expiry(network):
    await network.start()
    network.hub.slow_down("n1", "n2", 0.7)
    network.nursery.start_soon(break_link, network, 0.1, "n1", "n2")
    with trio.fail_after(LIFETIME_S + TICK_S):
        assert await network.call(Change(1)) is OutcomeUnknown
    assert network.arrived() == [1]
    assert not network.systems["n1"]._peers._ended


@pytest.mark.slow
@pytest.mark.usefixtures("unnoticed_delay")
@simulated
async def test_the_error_of_a_broken_link_waits_for_a_renewed_expiry(network):
    await network.start()
    await network.slow_down("n1", "n2", 1)
    network.nursery.start_soon(break_link, network, 2.1, "n1", "n2")
    assert await network.call(Change(1)) is OutcomeUnknown
    assert network.arrived() == [1]


@pytest.mark.slow
@pytest.mark.parametrize("is_known_as_slow", [False, True])
@pytest.mark.usefixtures("unnoticed_delay")
@simulated
async def test_a_relay_passes_on_the_expiry(network, is_known_as_slow):
    await network.start()
    await use_relay(network)
    await network.slow_down("n3", "n2", 1.8)
    if is_known_as_slow:
        relay = network.systems["n3"]
        await relay.call("n2", "listener", Change(0), relay.world.clock.monotonic() + 5)
    network.nursery.start_soon(break_link, network, 0.1, "n1", "n3")
    assert await network.call(Change(1)) is OutcomeUnknown
    await trio.sleep(10)
    assert 1 not in network.arrived()


@pytest.mark.slow
@simulated
async def test_a_relay_drops_the_waiting_request_of_a_lost_sender(network):
    await network.start(expires=False)
    await use_relay(network)
    await network.slow_down("n3", "n2", 1)
    relay = network.systems["n3"]
    relay.ask("n2", "nobody", Change(0, WINDOW_BYTES), relay.world.clock.monotonic() + 5)
    network.nursery.start_soon(break_link, network, 0.1, "n1", "n3")
    assert await network.call(Change(1, WINDOW_BYTES)) is OutcomeUnknown
    await trio.sleep(8)
    assert network.arrived() == []


@pytest.mark.slow
@pytest.mark.parametrize("link", [("n1", "n2"), ("n1", "n3"), ("n3", "n2")])
@pytest.mark.parametrize(("delay_s", "limit_s"), [(2.35, 5), (4, 30)])
@pytest.mark.usefixtures("unnoticed_delay")
@simulated
async def test_a_round_trip_within_the_time_limit_fails_no_request(network, link, delay_s, limit_s):
    await network.start()
    if "n3" in link:
        await use_relay(network)
    await network.slow_down(*link, delay_s)
    assert await network.call(Change(1), seconds=limit_s) is Pong
    assert network.arrived() == [1]


@pytest.mark.slow
@simulated
async def test_a_request_outlasts_a_long_wait_in_its_relay(network):
    await network.start()
    await use_relay(network)
    await network.slow_down("n3", "n2", 1)
    relay = network.systems["n3"]
    for _ in range(4):  # eight seconds
        relay.ask("n2", "listener", Change(0, WINDOW_BYTES), relay.world.clock.monotonic() + 5)
    assert await network.call(Change(1, WINDOW_BYTES)) is Pong


@pytest.mark.slow
@simulated
async def test_a_new_link_sends_no_request_without_its_expiry(network):
    await network.start()
    network.hub.slow_down("n1", "n2", 0.3)
    await network.hub.break_channels("n1", "n2")
    await trio.sleep(0.1)
    assert network.systems["n1"].linked("n2")
    assert await network.call(Change(1)) is LinkDown
    await trio.sleep(0.6)
    assert await network.call(Change(2)) is Pong


def test_an_expiry_is_never_later_by_a_slower_clock():
    clock = PeerClock()
    clock.on_report(500.0, 20.0, 20.0)
    clock.on_report(501.0, 21.0, 24.0)  # this one was delayed
    assert 504.5 < clock.convert(25.0) <= 500 + 5 / 1.05


def test_the_lifetime_is_long_only_for_a_while_after_a_renewal():
    clock = PeerClock()
    clock.on_renewal(0.0)
    assert [clock.choose_expiry(now) - now for now in (1, SLOW_FOR_S)] == [5, 1]


def test_a_task_that_outlives_a_forwarded_request_does_not_keep_its_expiry():
    with on_behalf_of(origin := Reply(0.0)):
        task = copy_context()
        assert task.run(current_origin) is origin
    assert task.run(current_origin) is None


@pytest.mark.slow
@simulated
async def test_a_link_that_is_always_slow_needs_no_second_round_trip(network):
    await network.start()
    await network.slow_down("n1", "n2", 0.7)
    with trio.fail_after(1.5):
        assert await network.call(Change(1)) is Pong
