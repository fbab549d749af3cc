"""Without fsync, a power failure during a split takes neither old items nor later writes."""

import random
from contextlib import suppress

import orjson
import pytest
import trio

from trinamo.base import NodeId
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.model.requests.errors import ApiError
from trinamo.selfcheck.simulator.workloads.workload import declare
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.knobs import Knobs
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.sim.world.failpoints import FailpointPlan
from trinamo.sim.world.machine import Machine
from trinamo.sim.world.network import Hub
from trinamo.sim.world.trace import Trace
from trinamo.world import Durability

NODES = [NodeId(f"n{number}") for number in range(1, 8)]
KEYS = [str(number) for number in range(600)]
INDEX = {
    "IndexName": "all",
    "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}


async def until(holds):
    with trio.fail_after(60):
        while not holds():  # noqa: ASYNC110  # in virtual time
            await trio.sleep(0.0005)


class Scene:
    def __init__(self, seed):
        self.hub, self.plan = Hub(random.Random(seed), Trace()), FailpointPlan(seed)
        traits = {"durability": Durability.OS, "drift_max": 0.0, "failpoints": self.plan}
        machines = [Machine.built(node, seed, self.hub, **traits) for node in NODES]
        self.cluster = SimulatedCluster(machines, Knobs(partitions=1))
        self.written = set(KEYS)

    @property
    def table(self):
        [record] = self.cluster.catalog.tables.values()
        return record

    def replicas(self, route):
        return self.cluster.groups().get(route.partition, {})

    def leaders(self, route):
        return {node for node, replica in self.replicas(route).items() if replica.core.leads}

    async def ask(self, operation, **request):
        return orjson.loads(await self.cluster.perform(self.cluster.live[0], operation, request))

    async def fill(self, **options):
        await self.ask("CreateTable", **declare("meters", "k"), **options)
        for first in range(0, len(KEYS), 25):
            puts = [{"PutRequest": {"Item": {"k": {"S": key}}}} for key in KEYS[first : first + 25]]
            await self.ask("BatchWriteItem", RequestItems={"meters": puts})
        await trio.sleep(3)

    async def put(self, node, key):
        with suppress(ApiError):
            await self.cluster.perform(node, "PutItem", {"TableName": "meters", "Item": {"k": {"S": key}}})
            self.written.add(key)

    async def split(self):
        with suppress(BadControlRequest):
            await self.cluster.control("split", {"table": "meters"})

    async def cut_log(self, route, moment):
        """Let a replica that lagged and one that lost power elect the leader of a partition."""
        cluster, hub = self.cluster, self.hub
        [leader] = self.leaders(route)
        lagging, victim = sorted(set(route.replicas) - {leader})
        hub.partition([leader], [lagging])
        await until(lambda: moment in self.plan.reached)
        hub.isolate(leader, NODES)
        await cluster.crash(victim, machine=True)
        await cluster.restart(victim)
        await until(lambda: self.leaders(route) - {leader})
        async with trio.open_nursery() as nursery:
            for number in range(20):
                nursery.start_soon(self.put, lagging, f"later {number}")
        await trio.sleep(3)
        hub.heal()

    async def play(self, which, moment="split: range ended", *, indexed=False):
        cluster = self.cluster
        async with trio.open_nursery() as nursery:
            await nursery.start(cluster.run)
            await self.fill(**({"GlobalSecondaryIndexes": [INDEX]} if indexed else {}))
            cluster.spawn(self.split)
            await until(lambda: self.table.splits)
            old, new = self.table.partitions[0], self.table.splits[0].partition
            await until(lambda: sum(each.core.last_index > 0 for each in self.replicas(new).values()) == 3)
            await until(lambda: self.leaders(new))
            await self.cut_log(old if which == "old" else new, moment)
            await until(lambda: len(self.table.partitions) == 2)
            await trio.sleep(3)
            source = {"IndexName": "all"} if indexed else {"ConsistentRead": True}
            page = await self.ask("Scan", TableName="meters", **source)
            nursery.cancel_scope.cancel()
        return self.written - {item["k"]["S"] for item in page["Items"]}


@pytest.mark.soak_cases("c-old", "c-new", "e-old", "e-new")
@pytest.mark.slow
@pytest.mark.parametrize("which", ["old", "new"])
@pytest.mark.parametrize("seed", "bce")
def test_a_split_keeps_all_items_when_a_log_loses_its_end(which, seed):
    lost = run_deterministically(seed, lambda: Scene(seed).play(which))
    assert len(lost) == 0


@pytest.mark.soak_cases("g", "h")
@pytest.mark.slow
@pytest.mark.parametrize("seed", "dgh")
def test_a_new_partition_keeps_the_settings_that_feed_its_index(seed):
    lost = run_deterministically(
        seed, lambda: Scene(seed).play("new", "split: not in the catalog", indexed=True)
    )
    assert len(lost) == 0
