"""Nodes join and leave while the cluster runs."""

from pathlib import Path

import attrs
import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, node, restart, running, spec, until
from trinamo.base import NodeId
from trinamo.cluster.records import NodeState
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.model.tables.specs import TableAddress
from trinamo.node.node import Node
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster

N4 = NodeId("n4")


def _is_active(one: Node, name: NodeId) -> bool:
    """Whether a node knows that another one is active."""
    record = one.view.topology.find(name)
    return record is not None and record.state is NodeState.ACTIVE


async def test_a_node_that_joins_is_known_everywhere_and_gets_replicas_of_new_tables(
    autojump_clock: MockClock,
) -> None:
    async with running() as cluster:
        assert await cluster.add_node() == N4
        await until(cluster, lambda: all(_is_active(one, N4) for one in cluster.nodes))
        for number in range(8):
            address = TableAddress(HERE.account, HERE.region, f"t{number}")
            await cluster.nodes[0].database.tables.create(address, spec(address.name))
        await until(cluster, lambda: len(node(cluster, "n4").host.replicas) > 0)
        assert (await node(cluster, "n4").database.tables.get(HERE._replace(name="t7"))).spec.name == "t7"


@pytest.mark.slow
async def test_a_cluster_with_a_data_directory_knows_its_nodes_after_a_restart(tmp_path: Path) -> None:
    for known in (3, 4):
        cluster = Cluster(Config(data=tmp_path))
        async with trio.open_nursery() as nursery:
            await nursery.start(cluster.run)
            assert len(cluster.nodes) == known
            if known == 3:
                await cluster.add_node()
            with trio.fail_after(60):
                for one in cluster.nodes:
                    while not _is_active(one, N4):
                        await one.view.wait_change()
            nursery.cancel_scope.cancel()


@pytest.mark.slow
async def test_a_node_that_joins_takes_over_its_share(autojump_clock: MockClock) -> None:
    async with running(partitions=20) as cluster:
        tables = cluster.nodes[0].database.tables
        await tables.create(HERE, spec())
        await tables.get(HERE)
        await cluster.add_node()
        await until(cluster, lambda: all(_is_active(one, N4) for one in cluster.nodes))
        held = {one.id: len(one.host.replicas) for one in cluster.nodes}
        assert held[N4] == 21 * 3 // 4
        await until(cluster, lambda: sum(len(one.host.replicas) for one in cluster.nodes) == 21 * 3)


@pytest.mark.slow
async def test_a_node_that_leaves_hands_its_replicas_over(autojump_clock: MockClock) -> None:
    """Also the first node, which leads all partitions and has the catalog."""
    async with running(partitions=5) as cluster:
        tables = cluster.nodes[0].database.tables
        await tables.create(HERE, spec())
        await tables.get(HERE)
        await cluster.add_node()
        await cluster.remove_node("n1")
        assert [one.id for one in cluster.nodes] == ["n2", "n3", "n4"]
        await until(cluster, lambda: all(len(one.host.replicas) == 6 for one in cluster.nodes))
        assert (await cluster.nodes[0].database.tables.get(HERE)).spec.name == HERE.name
        assert await cluster.add_node() == "n5", "names are not used again"


async def test_a_node_is_not_removed_if_too_few_would_be_left(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        with pytest.raises(
            BadControlRequest, match="a partition has 3 replicas, and 2 nodes would be left; add a node first"
        ):
            await cluster.remove_node("n3")
        with pytest.raises(BadControlRequest, match="there is no node n9; the nodes are n1, n2, n3"):
            await cluster.remove_node("n9")
    async with running(nodes=2) as cluster:
        with pytest.raises(BadControlRequest, match="and 1 node would be left; add 2 nodes first"):
            await cluster.remove_node("n2")


@pytest.mark.slow
async def test_a_cluster_of_one_node_grows_to_three_replicas(autojump_clock: MockClock) -> None:
    async with running(nodes=1) as cluster:
        tables = cluster.nodes[0].database.tables
        await tables.create(HERE, spec())
        await tables.get(HERE)
        await cluster.add_node()
        await cluster.add_node()
        await until(cluster, lambda: all(len(one.host.replicas) == 2 for one in cluster.nodes))


@pytest.mark.slow
async def test_replicas_of_a_node_that_stays_down_are_rebuilt_elsewhere(autojump_clock: MockClock) -> None:
    async with running(partitions=5, replace_after_s=10) as cluster:
        tables = cluster.nodes[0].database.tables
        await tables.create(HERE, spec())
        await tables.get(HERE)
        await cluster.add_node()
        await until(cluster, lambda: all(_is_active(one, N4) for one in cluster.nodes))
        await crash(cluster, "n2")
        crashed_at = trio.current_time()
        await until(cluster, lambda: all(len(one.host.replicas) == 6 for one in cluster.nodes))
        assert trio.current_time() > crashed_at + 10
        await restart(cluster, "n2")
        await until(cluster, lambda: all(_is_active(one, NodeId("n2")) for one in cluster.nodes))
        await until(cluster, lambda: sum(len(one.host.replicas) for one in cluster.nodes) == 18)
        assert len(node(cluster, "n2").host.replicas) == 18 // 4


async def test_a_node_learns_from_the_others_that_the_catalog_has_moved(autojump_clock: MockClock) -> None:
    async with running(nodes=4) as cluster:
        one, present = node(cluster, "n4"), cluster.nodes[0].view.topology
        former = attrs.evolve(present.system, replicas=(NodeId("n5"),))
        one.view.topology = attrs.evolve(present, system=former, version=-1)
        await one.catalog.find_topology(cluster.clock.monotonic() + 1)
        assert one.view.topology == present
