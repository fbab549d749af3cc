"""Requests wait out a short pause of a node, and go to another node during a long one."""

import pytest
import trio

from cluster.clusters import node, running, until
from supervisor.splits import contents, create, fill
from trinamo.server.control.live_cluster import live_node

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("after_s", [0, 0.5, 5])
async def test_requests_pass_a_paused_first_node(autojump_clock, after_s):
    async with running() as cluster:
        await create(cluster)
        cluster.faults.add("pause", node="n1", seconds=8)
        await trio.sleep(after_s)
        with trio.fail_after(0.1 if after_s > 1 else 1.5):
            await fill(cluster, ["a"])
        assert live_node(cluster).id == "n2"
        await until(cluster, lambda: node(cluster, "n1").has_quorum_contact)
        assert await contents(cluster) == [("a", "old")]


@pytest.mark.parametrize(("nodes", "seconds"), [(3, 0.2), (1, 4)])
async def test_a_request_waits_if_the_pause_is_short_or_no_other_node_runs(autojump_clock, nodes, seconds):
    async with running(nodes=nodes) as cluster:
        await create(cluster)
        begin = trio.current_time()
        cluster.faults.add("pause", node="n1", seconds=seconds)
        await fill(cluster, ["a"])
        assert seconds <= trio.current_time() - begin < seconds + 0.5
