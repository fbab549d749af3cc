"""Claims about the nodes that lead partitions."""

import pytest
from trio.testing import MockClock

from cluster.clusters import HERE, crash, node, restart, running, spec, until
from trinamo.server.control.leader_transfer import STOP_MAX_S, transfer_all
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.placement import preferred_leaders

pytestmark = pytest.mark.slow


def led(cluster: Cluster, name: str) -> int:
    return sum(replica.core.leads for replica in node(cluster, name).host.replicas.values())


async def test_a_node_that_returns_leads_some_of_its_partitions_first_and_all_in_the_end(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It may be preferred for hundreds of partitions. If all were transferred together, requests would wait for seconds."""
    monkeypatch.setattr(preferred_leaders, "TRANSFERS_MAX", 5)
    async with running(partitions=50) as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.nodes[0].database.tables.get(HERE)
        every = len(node(cluster, "n1").host.replicas)
        await until(cluster, lambda: led(cluster, "n1") == every)
        await crash(cluster, "n1")
        await until(cluster, lambda: led(cluster, "n2") + led(cluster, "n3") == every)
        await restart(cluster, "n1")
        await until(cluster, lambda: led(cluster, "n1") > 0)
        await cluster.clock.sleep_until(cluster.clock.monotonic() + 0.3)
        assert led(cluster, "n1") < every / 2
        await until(cluster, lambda: led(cluster, "n1") == every)


async def test_a_node_that_stops_leaves_its_partitions_to_others_at_once(autojump_clock: MockClock) -> None:
    """An election would begin only when they have not heard from it for a while."""
    async with running(partitions=10) as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.nodes[0].database.tables.get(HERE)
        first = node(cluster, "n1")
        every = len(first.host.replicas)
        await until(cluster, lambda: led(cluster, "n1") == every)
        begin = cluster.clock.monotonic()
        await transfer_all(first)
        assert cluster.clock.monotonic() - begin < STOP_MAX_S
        assert led(cluster, "n1") == 0
        assert led(cluster, "n2") + led(cluster, "n3") == every
