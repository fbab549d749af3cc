"""Claims about the replica that has lost its log. `test_membership_guards.py` has the leader's side."""

import pytest
import trio

from cluster.clusters import HERE, crash, node, running, spec, until
from partition.test_takeover import group
from trinamo.partition.host.rejoining import RejoinAccepted, RejoinClient

pytestmark = pytest.mark.slow


async def test_an_answer_to_an_earlier_loss_does_not_start_the_replica(autojump_clock):
    async with group() as one:
        await crash(one.cluster, "n1")  # n2 alone accepts nobody, so the test answers
        await one.lose("n3")
        await trio.sleep(1)
        number = node(one.cluster, "n3").host.store.record(one.partition).rejoining
        for answered in number - 1, number:
            answer = RejoinAccepted(one.partition, answered, 9, ("n1", "n2"), ("n3",))
            node(one.cluster, "n2").host.tell("n3", one.partition, answer)
            await trio.sleep(1)
            assert one.runs("n3") == (answered == number)
        assert one.core("n3").term == 9


async def test_a_lost_replica_asks_the_other_members(autojump_clock):
    async with group() as one:
        await one.lose("n3")
        await until(one.cluster, lambda: one.runs("n3"))


@pytest.mark.parametrize(("nodes", "waits"), [(2, False), (3, True)])
async def test_a_lost_replica_waits_only_for_a_group_that_can_accept_it(autojump_clock, nodes, waits):
    async with running(nodes=nodes) as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await trio.sleep(1)
        host, (partition,) = node(cluster, "n2").host, cluster.nodes[0].view.partitions
        assert RejoinClient(host, partition + 1).problem is None
        client = RejoinClient(host, partition)
        assert client.problem is None
        await client.begin()
        assert (client.problem is not None) == waits
