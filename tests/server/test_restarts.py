"""A request that starts or crashes a node returns when the other nodes have noticed."""

import pytest
import trio

from cluster.clusters import node, running
from server.test_processes import KEY, TABLE

pytestmark = pytest.mark.slow


@pytest.mark.soak_cases("False")
@pytest.mark.parametrize("spread_leaders", [False, True])
async def test_no_write_fails_in_a_rolling_restart(spread_leaders, autojump_clock):
    async with running(spread_leaders=spread_leaders) as cluster:
        await cluster.ask("CreateTable", TABLE)
        for turn, name in enumerate(["n3", "n2", "n3", "n2", "n1"] * 2):
            await cluster.faults.crash(name)
            await cluster.ask("PutItem", {"TableName": "tab", "Item": KEY})
            await trio.sleep(turn * 0.13)
            await cluster.faults.restart(name)
            assert node(cluster, name).has_quorum_contact


async def test_an_added_node_has_its_links(autojump_clock):
    async with running() as cluster:
        added = await cluster.add_node()
        assert [each.id for each in cluster.nodes if each.host.hears(added)] == ["n1", "n2", "n3"]


@pytest.mark.parametrize("obstacle", ["isolate", "pause", "drop", "no majority"])
async def test_a_restart_does_not_wait_for_what_a_fault_prevents(obstacle, autojump_clock):
    async with running() as cluster:
        await cluster.faults.crash("n2")
        if obstacle == "no majority":
            await cluster.faults.crash("n1")
            await cluster.faults.crash("n3")
        else:
            cluster.faults.add(obstacle, node="n1")
        with trio.fail_after(1):
            await cluster.faults.restart("n2")
