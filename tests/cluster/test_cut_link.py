"""Two nodes that do not reach each other send their requests through a third node."""

from contextlib import asynccontextmanager
from itertools import combinations

import orjson
import pytest
import trio

from cluster.clusters import HERE, leads, node, running, until
from trinamo.actor import Actor
from trinamo.base import OperatingError, OutcomeUnknown
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.cluster.catalog import CATALOG_FOLLOWER
from trinamo.cluster.records import TopologyRequest
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.partition.messages.requests import Get
from trinamo.server.service.control_api import routes_of

pytestmark = pytest.mark.slow

TABLE = {
    "TableName": "tab",
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "group")],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "groups",
            "KeySchema": [{"AttributeName": "group", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
}


def items(prefix):
    return [{"pk": {"S": f"{prefix}{number}"}, "group": {"S": f"g{number}"}} for number in range(12)]


async def ask(gateway, operation, **parameters):
    """Perform a request on one node, which cannot pass it to another node's gateway."""
    request = ApiRequest(operation, DYNAMODB, parameters, HERE.account, HERE.region)
    return orjson.loads(await gateway.handle(request))


async def drop(cluster, *directions):
    for source, target in directions:
        await routes_of(cluster).perform("POST", "faults", {"verb": "drop", "from": source, "to": target})
    await trio.sleep(3)


@asynccontextmanager
async def spread(nodes=3):
    """Run a cluster in which each node leads a partition of the table."""
    async with running(nodes=nodes, partitions=2 * nodes, spread_leaders=True) as cluster:
        while True:
            await cluster.ask("CreateTable", TABLE)
            routes = cluster.nodes[0].view.tables[HERE].partitions
            if len({route.replicas[0] for route in routes}) == nodes:  # the placement is random
                break
            await cluster.ask("DeleteTable", {"TableName": "tab"})
        await until(cluster, lambda: all(leads(cluster, each.replicas[0], each.partition) for each in routes))
        yield cluster


@pytest.mark.parametrize(("nodes", "cut"), [*((3, cut) for cut in combinations("123", 2)), (5, ("4", "5"))])
async def test_each_node_serves_all_partitions_while_one_link_is_cut(autojump_clock, nodes, cut):
    one, other = (f"n{number}" for number in cut)
    async with spread(nodes) as cluster:
        await drop(cluster, (one, other), (other, one))
        for turn, gateway in enumerate([node(cluster, one), node(cluster, other)], 1):
            puts = [{"PutRequest": {"Item": item}} for item in items(f"batch of {gateway.id}")]
            written = await ask(gateway, "BatchWriteItem", RequestItems={"tab": puts})
            assert written["UnprocessedItems"] == {}
            puts = [{"Put": {"TableName": "tab", "Item": item}} for item in items(f"all of {gateway.id}")]
            await ask(gateway, "TransactWriteItems", TransactItems=puts)
            for item in items(f"put of {gateway.id}"):
                new = {"ConditionExpression": "attribute_not_exists(pk)"}
                await ask(gateway, "PutItem", TableName="tab", Item=item, **new)
            assert (await ask(gateway, "Scan", TableName="tab", ConsistentRead=True))["Count"] == 36 * turn
            assert (await ask(gateway, "Scan", TableName="tab", IndexName="groups"))["Count"] == 36 * turn
        assert await routes_of(cluster).perform("GET", "health") == {"status": "ok", "nodes": nodes}


async def test_a_node_that_reads_the_catalog_through_another_misses_no_change(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", TABLE)
        assert node(cluster, "n1").router.leader(SYSTEM_PARTITION) == "n1"
        await drop(cluster, ("n1", "n2"), ("n2", "n1"))
        await ask(node(cluster, "n2"), "Scan", TableName="tab")
        await ask(node(cluster, "n1"), "DeleteTable", TableName="tab")
        with pytest.raises(ApiError, match="not found"):
            await ask(node(cluster, "n2"), "Scan", TableName="tab")


async def test_a_relayed_read_confirms_no_catalog_although_the_leader_is_heard_again(autojump_clock):
    async with running() as cluster:
        routes, gateway = routes_of(cluster), node(cluster, "n2")
        cut = await routes.perform("POST", "faults", {"verb": "drop", "from": "n1", "to": "n2"})
        await drop(cluster, ("n2", "n1"))
        await routes.perform("POST", "faults", {"verb": "delay", "ms": 400, "from": "n3", "to": "n2"})
        confirmed_at = gateway.view.confirmed_at
        async with trio.open_nursery() as nursery:
            nursery.start_soon(gateway.catalog.confirm)
            await trio.sleep(0.05)
            await routes.perform("DELETE", f"faults/{cut['id']}")
        assert not gateway.system.is_silent("n1")
        assert (
            gateway.view.confirmed_at == confirmed_at
        )  # n1 does not hear n2, and so announces nothing to it


async def test_a_single_attempt_is_not_sent_to_a_silent_leader(autojump_clock):
    """The fast path and the commit of a transaction would otherwise wait for a response, and not use a relay."""
    async with running() as cluster:
        await cluster.ask("CreateTable", TABLE)
        await drop(cluster, ("n1", "n2"), ("n2", "n1"))
        gateway, answers = node(cluster, "n2"), []
        await ask(gateway, "Scan", TableName="tab")
        [route] = gateway.view.tables[HERE].partitions
        assert gateway.router.leader(route.partition) == "n1"
        gateway.router.call_once(route, Get(route.epoch, ()), answers.append)
        await until(cluster, lambda: bool(answers))
        assert answers[0].retryable


class Mute(Actor):
    """Counts requests, and never responds."""

    received = 0

    def receive(self, batch):
        self.received += len(batch)


async def test_a_relayed_request_with_an_unknown_outcome_is_not_sent_again(autojump_clock):
    async with running(nodes=4) as cluster, trio.open_nursery() as nursery:
        await drop(cluster, ("n1", "n2"), ("n2", "n1"))
        mute = Mute("mute")
        node(cluster, "n1").system.register(mute)
        nursery.start_soon(mute.run)
        with pytest.raises(OutcomeUnknown):
            await node(cluster, "n2").system.call(
                "n1", "mute", TopologyRequest(), cluster.clock.monotonic() + 1
            )
        await trio.sleep(1)
        assert mute.received == 1
        nursery.cancel_scope.cancel()


async def test_a_request_passes_at_most_one_other_node(autojump_clock):
    async with running(nodes=4) as cluster:
        cuts = [("n1", "n3"), ("n1", "n4"), ("n2", "n4")]  # the nodes form a chain
        await drop(cluster, *cuts, *(cut[::-1] for cut in cuts))
        system = node(cluster, "n1").system
        deadline = cluster.clock.monotonic() + 5
        assert await system.call("n3", CATALOG_FOLLOWER, TopologyRequest(), deadline)
        with pytest.raises(OperatingError):
            await system.call("n4", CATALOG_FOLLOWER, TopologyRequest(), deadline)


async def test_health_names_a_leader_that_requests_do_not_reach(autojump_clock):
    """In the first second of a cut, no request is relayed."""

    async def scan_fails():
        with pytest.raises(ApiError):
            await ask(node(cluster, "n1"), "Scan", TableName="tab")

    async with spread() as cluster, trio.open_nursery() as nursery:
        await routes_of(cluster).perform("POST", "faults", {"verb": "drop", "from": "n1", "to": "n3"})
        nursery.start_soon(scan_fails)
        health = await routes_of(cluster).perform("GET", "health")
        assert health["problems"] == ["n1 does not reach n3, which leads partitions"]


async def test_a_relay_repairs_a_link_that_has_lost_one_direction(autojump_clock):
    async with spread() as cluster:
        await drop(cluster, ("n1", "n3"))
        for item in items("put"):
            await ask(node(cluster, "n1"), "PutItem", TableName="tab", Item=item)
        assert (await ask(node(cluster, "n1"), "Scan", TableName="tab"))["Count"] == 12
        assert await routes_of(cluster).perform("GET", "health") == {"status": "ok", "nodes": 3}
