"""Claims about nodes that have no replica of the system partition, or do not reach its leader."""

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, leads, node, running, spec, until
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster

pytestmark = pytest.mark.slow


async def test_an_isolated_node_without_the_catalog_has_no_contact_to_a_quorum(
    autojump_clock: MockClock,
) -> None:
    async with running(nodes=5) as cluster:
        one = node(cluster, "n5")
        assert SYSTEM_PARTITION not in one.host.replicas
        await trio.sleep(1)
        assert one.has_quorum_contact
        cluster.faults.isolate("n5")
        await trio.sleep(1)
        assert [each.id for each in cluster.nodes if not each.has_quorum_contact] == ["n5"]
        cluster.faults.repair()
        await until(cluster, lambda: one.has_quorum_contact)


async def test_a_node_without_the_catalog_notices_that_it_has_no_quorum(autojump_clock: MockClock) -> None:
    async with running(nodes=4) as cluster:
        await until(cluster, lambda: node(cluster, "n4").has_quorum_contact)
        await crash(cluster, "n2")
        await crash(cluster, "n3")
        await trio.sleep(3)
        assert not node(cluster, "n4").has_quorum_contact


@pytest.mark.parametrize(("replicas", "name"), [(3, "n5"), (3, "n2"), (5, "n2")])
@pytest.mark.parametrize("both_ways", [True, False])
async def test_a_node_that_reaches_all_but_the_leader_of_the_catalog_has_no_contact_to_a_quorum(
    autojump_clock: MockClock, replicas: int, name: str, both_ways: bool
) -> None:
    async with running(nodes=5, replicas=replicas) as cluster:
        await until(cluster, lambda: all(one.has_quorum_contact for one in cluster.nodes))
        cluster.faults.drop(from_=name, to="n1")
        if both_ways:
            cluster.faults.drop(from_="n1", to=name)
        await trio.sleep(7)
        for _ in range(30):
            await trio.sleep(0.05)
            assert leads(cluster, "n1")
            assert [one.id for one in cluster.nodes if not one.has_quorum_contact] == [name]


async def test_feeds_are_bounded_on_a_node_whose_only_replica_is_that_of_a_table(
    autojump_clock: MockClock,
) -> None:
    limit = 20_000
    cluster = Cluster(Config(nodes=6, seed=3, spread_leaders=True, stream_bytes=6 * limit))
    table = {
        "TableName": "tab",
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
        "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
    }
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        view = cluster.nodes[0].view
        while not any(route.replicas[0] in ("n4", "n5", "n6") for route in view.partitions.values()):
            await cluster.reset()
            await cluster.ask("CreateTable", table)
        (route,) = view.partitions.values()
        for number in range(20):
            item = {"pk": {"S": str(number)}, "text": {"S": "x" * 5_000}}
            await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
        await trio.sleep(3)
        (held,) = node(cluster, route.replicas[0]).host.replicas.values()
        assert 0 < held.state.feed.size <= limit
        nursery.cancel_scope.cancel()


async def test_nodes_forget_the_partitions_of_deleted_tables(autojump_clock: MockClock) -> None:
    async with running(nodes=4, partitions=6, spread_leaders=True) as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.ask("Scan", {"TableName": "tab"})
        assert len(cluster.nodes[0].router._leaders) > 1
        await cluster.ask("DeleteTable", {"TableName": "tab"})
        await until(cluster, lambda: not any(one.view.partitions for one in cluster.nodes))
        await trio.sleep(1)
        for one in cluster.nodes:
            assert {*one.router._leaders, *one.supervisor._led} <= {SYSTEM_PARTITION}
