"""The writes of a forwarded request expire with it. A fault delays the request in the process that performs it."""

from contextlib import asynccontextmanager

import pytest
import trio

from cluster.clusters import running
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.lsm import MemoryStorage
from trinamo.model.requests.operations import service_of
from trinamo.partition.replica.bounds import PROCESS_BOUNDS
from trinamo.selfcheck.simulator.workloads.workload import declare
from trinamo.server.nodes.delegation import answer_in_first_process
from trinamo.server.rpc import Processes
from trinamo.world import MemoryHub, World

pytestmark = pytest.mark.slow

ITEMS = [{"k": {"S": str(number)}} for number in range(8)]  # on local and remote leaders
PUTS = [{"TableName": "orders", "Item": item} for item in ITEMS]
REQUESTS = {
    "PutItem": PUTS[0],
    "BatchWriteItem": {"RequestItems": {"orders": [{"PutRequest": {"Item": item}} for item in ITEMS]}},
    "TransactWriteItems": {"TransactItems": [{"Put": put} for put in PUTS]},
    "DeleteTable": {"TableName": "orders"},
}


@asynccontextmanager
async def forwarding(operation):
    """Yield a cluster, a function that sends it a request through a second process, and the network of that process."""
    hub = MemoryHub()
    async with (
        running(partitions=3, spread_leaders=True, bounds=PROCESS_BOUNDS) as cluster,
        trio.open_nursery() as nursery,
    ):
        for node in "n1", "n2":
            world = World(node, cluster.clock, hub.network(node), MemoryStorage(), cluster.random)
            process = Processes(world, cluster.functions)
            process.set_nodes(["n1", "n2"])
            nursery.start_soon(process.run)
        await cluster.ask("CreateTable", declare("orders", "k"))
        await trio.sleep(0.5)
        cluster.faults.delay(ms=2000, operation=operation)
        request = ApiRequest(
            operation, service_of(operation), REQUESTS[operation], DEFAULT_ACCOUNT, "us-east-1"
        )
        router = cluster.require_nodes().router
        yield cluster, lambda: answer_in_first_process(router, process, request), world.network
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("operation", REQUESTS)
async def test_a_request_writes_nothing_after_its_500(autojump_clock, nursery, operation):
    async with forwarding(operation) as (cluster, send, network):

        async def cut():
            await trio.sleep(0.1)
            network.sever()

        nursery.start_soon(cut)
        assert (await send()).status == 500
        await trio.sleep(2)
        assert (await cluster.ask("Scan", {"TableName": "orders"}))["Items"] == []


@pytest.mark.parametrize("operation", ["BatchWriteItem", "TransactWriteItems"])
async def test_a_request_that_is_still_awaited_outlasts_its_first_expiry(autojump_clock, operation):
    async with forwarding(operation) as (cluster, send, _):
        assert isinstance(await send(), bytes)
        assert (await cluster.ask("Scan", {"TableName": "orders"}))["Count"] == len(ITEMS)
