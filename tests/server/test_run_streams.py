"""Every test after a checkpoint finds the same stream, and no trigger gets a record twice."""

import pytest
import trio

from server.runs import STREAM, in_sandbox, item, running, table
from trinamo.server.checkpoints import stream_copies
from trinamo.server.init.source import Source
from trinamo.server.init.tables import InitialTable
from trinamo.server.triggers import triggers
from trinamo.server.triggers.triggers import TriggerSpec
from trinamo.triggers import mapping_of

INITIAL = InitialTable(Source("tab"), "tab", None, table(**STREAM), (), [item("i", "initial")])


async def state_of(user):
    await trio.sleep(3)  # for realistic mode
    return await user.described("LatestStreamArn"), await user.records(), await user.items()


async def check_four_tests(user, back):
    """The table is replaced after the second test."""
    first = await state_of(user)
    for number in range(4):
        await user.write(a="test", z="test")
        if number == 1:
            await user.UpdateTable(TableName="tab", DeletionProtectionEnabled=True)
        await back()
        assert await state_of(user) == first
    return first[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings", [{}, {"partitions": 3}, {"mode": "realistic", "nodes": 3}, {"throttling": True}], ids=str
)
async def test_a_return_restores_the_arn_and_the_records(autojump_clock, settings):
    async with running(**settings) as (user, run):
        await user.create()
        await trio.sleep(3)
        await user.write(a="early", b="early")
        await user.UpdateTable(TableName="tab", **STREAM)
        await trio.sleep(3)
        await user.write(a="x", b=None, c="x")
        await user.write(a="y")
        await run.take()
        records = await check_four_tests(user, run.back)
        assert records == [("a", "early", "x"), ("a", "x", "y"), ("b", "early", None), ("c", None, "x")]


@pytest.mark.slow
async def test_a_stream_of_keys_is_restored_after_a_split_in_frozen_time(autojump_clock, frozen_wall_clock):
    async with running() as (user, run):
        await user.create(StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        await user.write(**dict.fromkeys("abcdef", "x"))
        await user.control("POST", "split", table="tab")
        await user.write(**dict.fromkeys("abcdef", "y"))
        await run.take()
        assert len(await check_four_tests(user, run.back)) == 12


@pytest.mark.slow
@pytest.mark.parametrize("writes", [{}, {"a": "setup"}], ids=str)
@pytest.mark.parametrize("of_run", [True, False])
async def test_an_initial_table_of_a_sandbox_keeps_its_stream(autojump_clock, writes, of_run):
    async with running() as outside:
        user, run = await in_sandbox(*outside, INITIAL)
        await user.write(**writes)
        await (run.take() if of_run else user.do("checkpoint"))
        records = await check_four_tests(user, run.back if of_run else lambda: user.do("reset"))
        assert len(records) == 1 + len(writes)


async def test_a_trigger_of_a_sandbox_gets_no_restored_record(autojump_clock):
    async with running() as outside:
        user, _ = await in_sandbox(*outside)
        await user.create(**STREAM)
        await user.write(a="setup")
        name = (await user.do("triggers", Table="tab"))["name"]
        await user.do("checkpoint")
        await user.write(a="first")
        await user.do("reset")
        await user.write(a="second")
        [record] = (await user.do(f"triggers/{name}/next"))["event"]["Records"]
        assert record["dynamodb"]["NewImage"] == item("a", "second")


@pytest.mark.slow
async def test_the_repeated_writes_are_not_in_the_history_of_the_table(autojump_clock):
    recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    async with running() as (user, run):
        await user.create(**STREAM)
        for value in "xy":
            await user.write(a=value)
        await user.UpdateContinuousBackups(TableName="tab", **recovery)
        await run.take()
        await user.UpdateTable(TableName="tab", DeletionProtectionEnabled=True)
        await run.back()
        assert [each["history_bytes"] for each in (await user.control("GET", "cluster"))["tables"]] == [0]
        await user.RestoreTableToPointInTime(
            SourceTableName="tab", TargetTableName="copy", UseLatestRestorableTime=True
        )
        assert (await user.items("copy"), len(await user.records())) == ({"a": "y"}, 2)


async def test_a_stream_with_too_many_records_begins_again_if_its_table_is_replaced(
    autojump_clock, monkeypatch
):
    monkeypatch.setattr(stream_copies, "RECORDS_MAX", 1)
    async with running() as (user, run):
        await user.create(**STREAM)
        await user.write(a="x", b="x")
        await run.take()
        arn = await user.described("LatestStreamArn")
        await user.write(a="test")
        await run.back()
        assert len(await user.records()) == 2
        await user.UpdateTable(TableName="tab", DeletionProtectionEnabled=True)
        await run.back()
        assert (await user.records(), await user.items()) == ([], {"a": "x", "b": "x"})
        assert await user.described("LatestStreamArn") != arn


@pytest.mark.slow
async def test_a_trigger_of_the_server_gets_no_record_twice(autojump_clock, monkeypatch):
    async def function(event, _):
        seen.extend(each["dynamodb"]["NewImage"]["v"]["S"] for each in event["Records"])

    seen = []
    monkeypatch.setattr(triggers, "url_function", lambda _: function)
    mapping = mapping_of(starting_position="TRIM_HORIZON")
    specs = tuple(TriggerSpec(name, "http://127.0.0.1:9", mapping) for name in ("tab", "unused"))
    async with running(triggers=specs) as (user, run):
        for name in "tab", "unused":
            await user.create(name, **STREAM)
            await user.write(name, a=f"{name} a", b=f"{name} b")
        await user.UpdateTable(TableName="unused", StreamSpecification={"StreamEnabled": False})
        await user.UpdateTable(TableName="unused", **STREAM)
        await user.write("unused", e="unused e")
        await user.control("POST", "split", table="unused")
        await user.write("unused", c="unused c")
        await trio.sleep(5)
        await run.take()
        for number in range(3):
            await user.write(a=f"test {number}")
            await trio.sleep(5)
            await run.back()
            await trio.sleep(5)
        await user.control("POST", "split", table="unused")
        await user.write("unused", d="unused d")
        await trio.sleep(5)
        assert len(seen) == len({*seen}) == 10
