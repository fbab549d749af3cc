"""A move that was cancelled stays so, even if the next leader and the new replica have seen only its beginning."""

import random
from collections.abc import Callable

import pytest
import trio

from trinamo.base import NodeId
from trinamo.cluster import SYSTEM_PARTITION, PartitionRecord
from trinamo.cluster.transitions import begin_move, cancel_move
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.sim.world.failpoints import FailpointPlan
from trinamo.sim.world.machine import Machine
from trinamo.sim.world.network import Hub
from trinamo.sim.world.trace import Trace
from trinamo.supervisor.placement.replica_assignment import LATE_ASSIGNMENTS
from trinamo.world import Durability

pytestmark = pytest.mark.slow

NODES = N1, N2, N3, N4 = NodeId("n1"), NodeId("n2"), NodeId("n3"), NodeId("n4")
LIMIT_S = 10.0  # of virtual time
MOVE_S = 2.0  # enough for a whole move


async def until(holds: Callable[[], bool]) -> None:
    with trio.fail_after(LIMIT_S):
        while True:
            if holds():
                return
            await trio.sleep(0.01)


@pytest.mark.parametrize("begun", [False, True], ids=["before the group knew it", "with a learner"])
def test_a_cancelled_move_is_not_continued(begun: bool) -> None:
    async def play() -> None:
        hub, plan = Hub(random.Random(1), Trace()), FailpointPlan("1")
        cluster = SimulatedCluster(
            [
                Machine.built(node, "1", hub, durability=Durability.OS, drift_max=0.0, failpoints=plan)
                for node in NODES
            ]
        )
        async with trio.open_nursery() as nursery:
            await nursery.start(cluster.run)
            first, *others = (cluster.node(node) for node in NODES)
            await until(lambda: cluster.leader() == N1 and all(each.view.version >= 0 for each in others))

            async def change(transition: Callable[[PartitionRecord], PartitionRecord]) -> None:
                route = first.view.topology.system
                await first.catalog.replace_partitions({SYSTEM_PARTITION: (route, transition(route))})

            hub.cut(N4, N1)  # so the move cannot be completed
            plan.forced[LATE_ASSIGNMENTS] = [] if begun else [N1]
            await change(lambda route: begin_move(route, (N1, N2, N4)))
            await until(lambda: all(N4 in each.host.members(SYSTEM_PARTITION) for each in others[:2]))
            await until(lambda: SYSTEM_PARTITION in others[2].host.assigned)
            await until(
                lambda: begun == (N4 in first.host.replicas[SYSTEM_PARTITION].core.membership.learners)
            )

            plan.forced[LATE_ASSIGNMENTS] = NODES
            await change(cancel_move)
            plan.forced[LATE_ASSIGNMENTS] = [N2, N3, N4]
            await until(lambda: first.view.topology.system.move is None)

            await cluster.crash(N1, machine=False)
            await until(lambda: cluster.leader() is not None)
            core = others[0].host.replicas[SYSTEM_PARTITION].core
            with trio.move_on_after(MOVE_S):
                await until(lambda: N3 not in core.membership.voters)
            assert core.membership.members == (N1, N2, N3)
            nursery.cancel_scope.cancel()

    run_deterministically("1", play)
