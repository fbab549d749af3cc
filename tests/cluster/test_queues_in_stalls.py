"""A queue's time limit is in real time, like the timeouts of clients. Only one stall is left out."""

import pytest
import trio

from cluster.clusters import node
from partition.test_replica import group, put, refused
from trinamo.base import Overloaded
from trinamo.partition.messages.requests import Write
from trinamo.partition.replica.bounds import Bounds
from trinamo.server.service import cluster
from trinamo.world.stalls import ActiveClock


@pytest.mark.slow
@pytest.mark.parametrize("queue", ["leader", "link"])
@pytest.mark.parametrize(("stalls", "is_rejected"), [([600], False), ([4] * 4, True)])
async def test_only_the_longest_stall_does_not_count(autojump_clock, monkeypatch, queue, stalls, is_rejected):
    monkeypatch.setattr(cluster, "_active_clock", lambda machine, *_: ActiveClock.of_one_process(machine))
    async with group(bounds=Bounds(pipeline_bytes_max=1, link_window_bytes=1)) as one:
        await one.until_equal()
        for name in "n2", "n3":
            one.replica(name)._finish_write = lambda: None  # their disks hang
        sender = node(one.cluster, "n1" if queue == "leader" else "n2")
        for key in b"proposed", b"queued":
            write = Write(1, (put(key, None, "text"),))
            reply = sender.system.ask("n1", one.id, write, sender.clock.monotonic() + 5)
            await trio.sleep(0.6)
        for seconds in stalls:
            autojump_clock.jump(seconds)
            await trio.sleep(0.2)
        assert reply.done == is_rejected
        if is_rejected:
            assert type(await refused(reply)) is Overloaded
