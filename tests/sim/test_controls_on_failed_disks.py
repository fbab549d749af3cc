"""The error of a control names a failed disk, so that nobody looks for a fault in the network."""

import random

import pytest
import trio

from sim.test_stale_assignments import N1, N2, N3
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.service.control_api import routes_of
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.sim.world.failpoints import FailpointPlan
from trinamo.sim.world.machine import Machine
from trinamo.sim.world.network import Hub
from trinamo.sim.world.trace import Trace
from trinamo.world import Durability


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [(N1,), (N1, N2, N3)], ids=len)
@pytest.mark.parametrize(
    ("fault", "cause"),
    [
        ("capacity", "no space left"),
        ("write_error_rate", "could not write"),
        ("corrupt_read_rate", "checksum mismatch"),
    ],
)
def test_a_control_names_the_failure_of_a_disk(nodes, fault, cause):
    async def play():
        hub, plan = Hub(random.Random(1), Trace()), FailpointPlan("1")
        cluster = SimulatedCluster(
            [
                Machine.built(node, "1", hub, durability=Durability.OS, drift_max=0.0, failpoints=plan)
                for node in nodes
            ]
        )
        async with trio.open_nursery() as nursery:
            await nursery.start(cluster.run)
            await trio.sleep(1)
            for node in nodes:
                setattr(cluster.node(node).store.engine.faults, fault, 1)
            with pytest.raises(BadControlRequest, match=cause):
                await routes_of(cluster.service).perform("POST", "clock", {"advance": "1s"})
            nursery.cancel_scope.cancel()

    run_deterministically("1", play)
