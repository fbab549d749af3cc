"""Claims about the steps by which a leader gives its group the members that the catalog names."""

import attrs
import pytest
from trio.testing import MockClock

from cluster.clusters import replica, running, until
from trinamo.partition.host.membership_changes import next_membership
from trinamo.supervisor.placement.replica_assignment import assignment_of

pytestmark = pytest.mark.slow


async def test_a_leader_with_an_old_copy_of_the_catalog_does_not_undo_a_move(
    autojump_clock: MockClock,
) -> None:
    async with running() as cluster:
        before = cluster.nodes[0].view.topology
        await cluster.add_node()
        await cluster.remove_node("n3")
        core = replica(cluster, "n1").core
        await until(cluster, lambda: core.committed_in_term and core.membership_committed)
        old = assignment_of(before.system, before.version, b"", campaign=False)
        assert next_membership(core, old, lambda _: False) is None
        newer = attrs.evolve(old, version=core.membership.version + 1)
        assert next_membership(core, newer, lambda _: False) is not None
