"""The simulator takes the disk of a node only if the others certainly have all data."""

import random

import pytest
import trio

from cluster.clusters import HERE, spec
from sim.test_stale_assignments import N1, N2, N3, until
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.sim.world.failpoints import FailpointPlan
from trinamo.sim.world.machine import Machine
from trinamo.sim.world.network import Hub
from trinamo.sim.world.trace import Trace
from trinamo.supervisor.placement.replica_assignment import LATE_ASSIGNMENTS
from trinamo.world import Durability

pytestmark = pytest.mark.slow


def test_no_second_disk_is_lost_while_a_node_has_yet_to_learn_which_replicas_it_lacks() -> None:
    async def play() -> None:
        hub, plan = Hub(random.Random(1), Trace()), FailpointPlan("1")
        cluster = SimulatedCluster(
            [
                Machine.built(node, "1", hub, durability=Durability.OS, drift_max=0.0, failpoints=plan)
                for node in (N1, N2, N3)
            ]
        )
        async with trio.open_nursery() as nursery:
            await nursery.start(cluster.run)
            await cluster.node(N1).database.tables.create(HERE, spec())
            await trio.sleep(1)
            assert await cluster.lose_disk(N2)
            plan.forced[LATE_ASSIGNMENTS] = [N2]
            await cluster.restart(N2)
            await trio.sleep(3)
            assert list(cluster.node(N2).host.replicas) == [SYSTEM_PARTITION]
            assert not await cluster.lose_disk(N1)

            plan.forced[LATE_ASSIGNMENTS] = []
            await until(lambda: len(cluster.node(N2).host.replicas) > 1 and not cluster.differences())
            assert await cluster.lose_disk(N1)
            nursery.cancel_scope.cancel()

    run_deterministically("1", play)
