"""A busy process skips ticks, while its idle peers count all of theirs. It must still keep its leadership."""

import pytest
import trio

from cluster.clusters import node
from partition.test_replica import group
from trinamo.partition.replica.bounds import PROCESS_BOUNDS

TICK_LATE_S = 0.2  # with the wait for the next tick, this is the most that the clock of `--processes` allows


@pytest.mark.slow
@pytest.mark.parametrize("is_used", [True, False], ids=["awake", "hibernating"])
async def test_a_node_whose_ticks_are_late_is_never_missed(autojump_clock, monkeypatch, is_used):
    async with group(bounds=PROCESS_BOUNDS) as one:
        await trio.sleep(0 if is_used else 3)
        leader, clock = one.replica("n1"), node(one.cluster, "n1").clock
        term, sleep_until = leader.core.term, type(clock).sleep_until

        def sleep_longer(self, moment):
            return sleep_until(self, moment + (TICK_LATE_S if self is clock else 0))

        monkeypatch.setattr(type(clock), "sleep_until", sleep_longer)
        for _ in range(200):
            if is_used:
                leader.core.stay_awake()
            await trio.sleep(0.03)
            assert (one.replica("n2").core.leader, leader.core.term) == ("n1", term)
            assert not node(one.cluster, "n2").host.misses("n1")
