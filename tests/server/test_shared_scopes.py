"""Snapshots and resets that name an account or a Region, on a server where all of them share their tables."""

import pytest
from structlog.testing import capture_logs

import trinamo.testing
from testing.test_triggers import put, table

pytestmark = pytest.mark.slow

SCOPES = [{"region": "eu-west-1"}, {"account": "111122223333"}]


@pytest.mark.parametrize("scope", SCOPES)
async def test_a_snapshot_has_the_tables_that_its_clients_see(autojump_clock, scope):
    async with trinamo.testing.cluster(shared=True) as cluster:
        await cluster.request("CreateTable", table())
        await put(cluster, "a")
        taken = await cluster._control_request("POST", "snapshot", scope)
        await put(cluster, "b")
        await cluster.restore(taken["id"])
        assert (await cluster.request("Scan", {"TableName": "orders"}))["Items"] == [{"id": {"S": "a"}}]


@pytest.mark.parametrize("scope", [*SCOPES, {"region": "us-east-1"}, {}])
async def test_a_reset_warns_if_it_keeps_the_shared_tables(autojump_clock, scope):
    async with trinamo.testing.cluster(shared=True) as cluster:
        await cluster.request("CreateTable", table())
        with capture_logs() as events:
            await cluster._control_request("POST", "reset", scope)
        kept = (await cluster.request("ListTables", {}))["TableNames"]
        warnings = [each for each in events if each["event"].startswith("reset kept")]
        assert len(kept) == len(warnings) == (scope in SCOPES)
