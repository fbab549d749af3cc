"""The start of a server on simulated machines, where the clock of a crashed node stops."""

import random

import pytest
import trio

from trinamo.base import NodeId
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.sim.world.machine import Machine
from trinamo.sim.world.network import Hub
from trinamo.sim.world.trace import Trace
from trinamo.world import Durability

pytestmark = pytest.mark.slow

NODES = [NodeId(name) for name in ("n1", "n2", "n3")]


def three_nodes():
    hub = Hub(random.Random(0), Trace(None))
    return SimulatedCluster(
        [Machine.built(node, "start", hub, durability=Durability.OS, drift_max=0.0) for node in NODES]
    )


def test_a_start_continues_if_its_first_node_ends():
    """A node also ends during a start if it turns out to be removed."""
    run_deterministically("start", start_without_the_first_node)


async def start_without_the_first_node():
    cluster = three_nodes()

    async def crash_before_the_election():
        await trio.sleep(0.1)
        await cluster.crash(NODES[0], machine=False)

    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        for node in NODES:
            await cluster.crash(node, machine=False)
        nursery.start_soon(crash_before_the_election)
        await cluster.start_again()
        assert cluster.live == NODES[1:]
        assert cluster.node(NODES[1]).has_quorum_contact
        nursery.cancel_scope.cancel()


def test_a_server_that_stops_while_it_adds_a_node_starts_with_that_node():
    run_deterministically("start", stop_while_a_node_starts)


async def stop_while_a_node_starts():
    cluster = three_nodes()
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        await cluster.add_node()
        while cluster.catalog.topology.find(NodeId("n4")) is None:
            await cluster.catalog.wait_change()
        await cluster.stop(lambda: False)
        await cluster.start_again()
        assert cluster.live == [*NODES, "n4"]
        nursery.cancel_scope.cancel()
