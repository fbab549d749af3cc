"""What a return to a checkpoint loses is logged when it matters, and not before."""

from contextlib import suppress

import pytest
import trio
from structlog.testing import capture_logs

from server.runs import STREAM, Run, in_sandbox, running
from trinamo.model.requests.errors import ApiError
from trinamo.server.checkpoints import stream_copies


def warnings_in(logs):
    return [each for each in logs if each["log_level"] == "warning"]


async def force_replacement(user, name="tab"):
    await user.UpdateTable(TableName=name, DeletionProtectionEnabled=True)


@pytest.mark.slow
@pytest.mark.parametrize("is_sandbox", [False, True])
async def test_the_reader_of_an_emptied_stream_is_told_once(autojump_clock, monkeypatch, is_sandbox):
    monkeypatch.setattr(stream_copies, "RECORDS_MAX", 1)
    async with running() as outside:
        user, run = await in_sandbox(*outside) if is_sandbox else outside
        tables = {"long": "ab", "short": "a", "global": "a", "empty-global": ""}
        for name, keys in tables.items():
            await user.create(name, **STREAM)
            await user.write(name, **dict.fromkeys(keys, "setup"))
            if "global" in name:
                await user.UpdateTable(
                    TableName=name, ReplicaUpdates=[{"Create": {"RegionName": "eu-west-2"}}]
                )
        await run.take()
        with capture_logs() as logs:
            for name in tables:
                await user.write(name, a="test")
                await force_replacement(user, name)
            await run.back()
            assert not warnings_in(logs)
            assert [len(await user.records(name)) for name in [*tables] * 2] == [0, 1, 0, 0] * 2
        long, global_ = warnings_in(logs)
        assert (long["table"], global_["table"]) == ("long", "global")
        assert "over 1 records" in long["reason"]
        assert "is global" in global_["reason"]


async def test_a_reader_of_new_records_or_of_a_new_table_is_not_told(autojump_clock, monkeypatch):
    monkeypatch.setattr(stream_copies, "RECORDS_MAX", 1)
    async with running() as (user, run):
        await user.create(**STREAM)
        await user.write(a="setup", b="setup")
        await run.take()
        await force_replacement(user)
        await run.back()
        with capture_logs() as logs:
            stream = {"StreamArn": await user.described("LatestStreamArn")}
            shard = (await user.DescribeStream(**stream))["StreamDescription"]["Shards"][0]
            await user.GetShardIterator(**stream, ShardId=shard["ShardId"], ShardIteratorType="LATEST")
            await user.DeleteTable(TableName="tab")
            await user.create(**STREAM)
            assert await user.records() == []
        assert not warnings_in(logs)


@pytest.mark.slow
@pytest.mark.parametrize("stream", [{}, STREAM], ids=["plain", "stream"])
async def test_a_restore_to_a_time_of_the_setup_is_reported(autojump_clock, stream):
    recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    async with running() as (user, run):
        await user.create(**stream)
        await user.UpdateContinuousBackups(TableName="tab", **recovery)
        await user.write(a="old")
        await trio.sleep(5)
        shown = (await user.DescribeContinuousBackups(TableName="tab"))["ContinuousBackupsDescription"]
        time = shown["PointInTimeRecoveryDescription"]["EarliestRestorableDateTime"]
        await trio.sleep(5)
        await user.write(a="new")
        await run.take()
        await force_replacement(user)
        with capture_logs() as logs:
            await run.back()
            restore = user.RestoreTableToPointInTime
            await restore(SourceTableName="tab", TargetTableName="latest", UseLatestRestorableTime=True)
            await user.cluster.wall_clock.advance(600)
            later = user.cluster.nodes[0].world.clock.wall() - 400
            await restore(SourceTableName="tab", TargetTableName="later", RestoreDateTime=later)
            assert not warnings_in(logs)
            with suppress(ApiError):  # it succeeds if the reset was in the same second
                await restore(SourceTableName="tab", TargetTableName="copy", RestoreDateTime=time)
        [warning] = warnings_in(logs)
        assert ("PITR history" in warning["event"], warning["table"]) == (True, "tab")


async def test_runs_that_overlap_in_an_account_are_reported_but_not_a_killed_run(autojump_clock):
    async with running() as (user, killed):
        with capture_logs() as logs:
            run = await Run.begin(killed.perform)
            await Run.begin(run.perform, key="222222222222")
            await run.back()
            assert not warnings_in(logs)
            await Run.begin(run.perform)
            await run.back()
            await run.back()
        assert [each["account"] for each in warnings_in(logs)] == [user.cluster.account]
