"""An event about one partition causes the same work in a table of 64 partitions as in a small one. Work is counted, not timed."""

from collections import Counter
from contextlib import asynccontextmanager

import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from cluster.clusters import leads, running, until
from supervisor.splits import BY_G, STREAM, create, record
from trinamo.actor import ActorSystem
from trinamo.cluster.index_backlogs import ReadBacklog
from trinamo.partition import Replica
from trinamo.partition.messages.feed import AdvanceCursors
from trinamo.partition.messages.indexes import ApplyIndexChanges, WaitForIndex
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.loop.worker_set import Worker

pytestmark = pytest.mark.slow

TRADES = 10
ATTRIBUTES = [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "g")]


@asynccontextmanager
async def trading(partitions):
    """Run a cluster with a table that has a GSI and a stream."""
    async with running(partitions=partitions) as cluster:
        await create(
            cluster,
            AttributeDefinitions=ATTRIBUTES,
            GlobalSecondaryIndexes=[BY_G],
            StreamSpecification=STREAM,
        )
        await query(cluster, "the first read asks all partitions")
        await trio.sleep(1)
        yield cluster


async def trade(cluster, number):
    await cluster.ask(
        "PutItem", {"TableName": "tab", "Item": {"pk": {"S": f"k{number}"}, "g": {"S": f"g{number}"}}}
    )


async def query(cluster, g):
    condition = {"KeyConditionExpression": "g = :g", "ExpressionAttributeValues": {":g": {"S": g}}}
    return (await cluster.ask("Query", {"TableName": "tab", "IndexName": "by-g", **condition}))["Count"]


def log_entries(cluster):
    replicas = cluster.nodes[0].host.replicas
    return sum(replicas[route.partition].core.last_index for route in record(cluster).all_partitions)


def count_calls(patch, cluster, counts, owner, name, key):
    """Count the calls of a method in the tasks of this test. Other tests leave clusters in threads."""
    method, token = getattr(owner, name), trio.lowlevel.current_trio_token()

    def counted(*arguments):
        if trio.lowlevel.current_trio_token() is token:
            counts[key(*arguments)] += 1
        return method(*arguments)

    patch.setattr(owner, name, counted)


def count_requests(patch, cluster):
    """Count the requests by their type, whether they are messages or calls of a leader on the same node."""
    counts = Counter()
    count_calls(patch, cluster, counts, ActorSystem, "send_request", lambda *arguments: type(arguments[3]))
    count_calls(patch, cluster, counts, Replica, "answer_now", lambda _, request: type(request))
    return counts


@pytest.mark.parametrize("partitions", [2, 64])
async def test_a_trade_and_a_read_of_the_index_cost_a_few_entries_and_requests(
    autojump_clock, monkeypatch, partitions
):
    async with trading(partitions) as cluster:
        requests, entries = count_requests(monkeypatch, cluster), log_entries(cluster)
        for number in range(TRADES):
            await trade(cluster, number)
            assert await query(cluster, f"g{number}") == 1
        assert log_entries(cluster) - entries == 2 * TRADES, "one in the table, and one in the index"
        assert requests[ApplyIndexChanges] == TRADES
        assert requests[WaitForIndex] <= 3 * TRADES
        assert requests[ReadBacklog] <= 2 * TRADES, "one for each other node"
        assert requests.total() <= 8 * TRADES
        await trio.sleep(1)
        assert 0 < requests[AdvanceCursors] <= TRADES
        assert log_entries(cluster) - entries <= 3 * TRADES


async def test_a_read_of_an_index_leaves_the_partitions_of_its_table_asleep(autojump_clock):
    async with trading(64) as cluster:
        replicas = [cluster.nodes[0].host.replicas[route.partition] for route in record(cluster).partitions]
        await until(cluster, lambda: all(each.core.hibernating for each in replicas))
        await trio.sleep(5)  # longer than a lease
        assert await query(cluster, "g") == 0
        await trade(cluster, 0)
        assert await query(cluster, "g0") == 1
        assert sum(not each.core.hibernating for each in replicas) == 1


async def test_an_election_makes_the_control_loops_visit_only_its_partition(autojump_clock, monkeypatch):
    async with trading(64) as cluster:
        elected = record(cluster).partitions[40].partition
        await trio.sleep(1.1 - cluster.clock.monotonic() % 1)  # between two intervals of the loops
        visited, woken = Counter(), Counter()
        count_calls(monkeypatch, cluster, visited, ControlContext, "leads", lambda _, partition: partition)
        count_calls(monkeypatch, cluster, woken, Worker, "notify", lambda worker: worker.key.partition)
        cluster.nodes[0].host.replicas[elected].transfer(cluster.nodes[1].id)
        await until(cluster, lambda: leads(cluster, "n2", elected))
        await wait_all_tasks_blocked()
        of_table = {route.partition for route in record(cluster).all_partitions}
        assert visited.keys() & of_table == {elected}
        assert woken.keys() == {elected}
