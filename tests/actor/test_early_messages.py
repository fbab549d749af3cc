"""Messages wait only briefly for a peer's first link. An old heartbeat would make a stale replica serve reads."""

import pytest
import trio

from actor.simulated import simulated
from actor.systems import N1, N2, Listener, Word
from trinamo.actor import ActorSystem


@pytest.mark.parametrize("recent", [[], [Word("recent")]])
@simulated
async def test_a_peer_that_starts_late_gets_only_recent_messages(network, recent):
    sender, late = (ActorSystem(network.world(node), (N1, N2), "test") for node in (N1, N2))
    network.nursery.start_soon(sender.run)
    sender.tell(N2, "listener", Word("old"))
    await trio.sleep(1)
    for message in recent:
        sender.tell(N2, "listener", message)
    await trio.sleep(0.5)

    listener = Listener()
    late.register(listener)
    network.nursery.start_soon(listener.run)
    network.nursery.start_soon(late.run)
    await trio.sleep(1)
    assert sender.linked(N2)
    assert [each.message for each in listener.heard] == recent
