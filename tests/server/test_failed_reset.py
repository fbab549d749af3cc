"""A reset that fails removes nothing."""

import pytest
import trio

from server import runs
from trinamo.access.aliases import Alias
from trinamo.cluster.catalog import Catalog
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.testing import cluster as started
from trinamo.triggers import mapping_of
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


async def fail_at_the_removal(user, monkeypatch, **scope):
    """Let a reset lose the majority just before it removes the tables, and then bring the nodes back."""
    remove = Catalog.reset

    async def crash_first(*arguments):
        for node in user.cluster.nodes[:2]:
            node.crash()
        return await remove(*arguments)

    with monkeypatch.context() as patch:
        patch.setattr(Catalog, "reset", crash_first)
        with pytest.raises(BadControlRequest, match="the reset failed"):
            await user.cluster.reset(**scope)
    for node in "n1", "n2":
        await user.cluster.faults.restart(node)
    await trio.sleep(10)
    assert (await user.ListTables())["TableNames"] == ["tab"]


async def test_a_late_failure_keeps_a_trigger_and_repeats_its_interrupted_call(autojump_clock, monkeypatch):
    calls = []

    async def function(event):
        calls.append([record["dynamodb"]["Keys"]["pk"]["S"] for record in event["Records"]])
        if len(calls) == 1:
            await trio.sleep_forever()

    async with runs.running(nodes=3) as (user, _):
        await user.CreateTable(**runs.table(StreamSpecification=STREAM))
        await user.cluster.triggers.add("tab", function, mapping_of()).wait_positioned()
        await user.write(a="x")
        await trio.sleep(1)
        await fail_at_the_removal(user, monkeypatch)
        await user.write(b="x")
        await trio.sleep(5)
        assert calls == [["a"], ["a"], ["b"]]


async def test_a_late_failure_keeps_the_records_of_exports(autojump_clock, monkeypatch, tmp_path):
    (tmp_path / "bucket").mkdir()
    async with runs.running(nodes=3, s3=tmp_path) as (user, _):
        await user.CreateTable(**runs.table())
        recovery = {"PointInTimeRecoveryEnabled": True}
        await user.UpdateContinuousBackups(TableName="tab", PointInTimeRecoverySpecification=recovery)
        await user.ExportTableToPointInTime(TableArn=await user.described("TableArn"), S3Bucket="bucket")
        await trio.sleep(5)
        await fail_at_the_removal(user, monkeypatch)
        assert len((await user.ListExports())["ExportSummaries"]) == 1


async def test_a_late_failure_keeps_the_aliases_of_a_region(autojump_clock, monkeypatch):
    async with runs.running(nodes=3, aliases=(Alias("tab", "eu-west-1", "tab"),)) as (user, _):
        await user.cluster.ask("CreateTable", runs.table(), "eu-west-1")
        await fail_at_the_removal(user, monkeypatch, region="us-east-1")
