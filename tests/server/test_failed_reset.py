"""A reset that fails removes nothing."""

import pytest
import trio

from trinamo.gateway.control_errors import BadControlRequest
from trinamo.testing import cluster as started
from upstream.engines import table

pytestmark = pytest.mark.slow
STREAM = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}


async def test_without_a_majority_faults_snapshots_and_triggers_stay(autojump_clock):
    async with started(nodes=3) as cluster:
        await cluster.request("CreateTable", table("orders", StreamSpecification=STREAM))
        await cluster.trigger("orders", lambda *_: None)
        snapshot = await cluster.snapshot()
        fault = cluster.faults.throttle(operation="GetItem")
        for node in "n1", "n2":
            await cluster.faults.crash(node)
        with pytest.raises(BadControlRequest, match="the reset failed"):
            await cluster.reset()
        for node in "n1", "n2":
            await cluster.faults.restart(node)
        await trio.sleep(5)
        assert cluster.faults.active == [fault]
        assert len(cluster._cluster.triggers.show()) == 1
        await cluster.restore(snapshot)


async def test_a_reset_ends_the_faults_that_would_make_it_fail(autojump_clock):
    async with started(nodes=3) as cluster:
        await cluster.request("CreateTable", table("orders"))
        for node in "n1", "n2":
            cluster.faults.isolate(node)
        await trio.sleep(10)
        await cluster.reset()
        assert cluster.faults.active == []
        assert (await cluster.request("ListTables", {}))["TableNames"] == []
