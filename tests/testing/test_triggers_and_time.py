"""A trigger gets every record or counts a gap, while the clock jumps or stands still."""

from contextlib import asynccontextmanager

import pytest
import time_machine
import trio

import trinamo.testing
from testing.test_triggers import Recorder, put, table
from trinamo.server.triggers.checkpoints import Checkpoints

ORDERS = {"TableName": "orders"}


@asynccontextmanager
async def with_trigger(recorder):
    async with trinamo.testing.cluster(nodes=1, seed=1) as cluster:
        await cluster.request("CreateTable", table())
        trigger = await cluster.trigger("orders", recorder)
        await trigger.caught_up()
        yield cluster, trigger


async def test_a_stopped_trigger_finishes_nothing_after_a_reset():
    checkpoints = Checkpoints()
    with trio.CancelScope() as scope:
        scope.cancel()
        checkpoints.clear()
        await checkpoints.finish("audit", "stream", trio.lowlevel.checkpoint)
    assert await checkpoints.read("audit", "stream") is None


@pytest.mark.slow
@pytest.mark.parametrize("steps", [["13h", "13h"], ["7h"] * 9, ["1m", "1439m", "1m"]])
async def test_a_day_in_several_steps_loses_no_record(autojump_clock, steps):
    async with with_trigger(recorder := Recorder()) as (cluster, trigger):
        for key in "ab":
            await put(cluster, key)
            for step in steps:
                await cluster.clock.advance(step)
        await trigger.caught_up()
        assert (recorder.taken, trigger.show()["gaps"]) == (["a", "b"], 0)


@pytest.mark.slow
@pytest.mark.parametrize("unread", ["nothing", "first record", "later record", "new shard"])
async def test_a_jump_of_the_machines_clock_is_a_gap_only_if_a_record_was_unread(autojump_clock, unread):
    with time_machine.travel(1_800_000_000, tick=False) as machine:
        async with with_trigger(recorder := Recorder()) as (cluster, trigger):
            if unread != "first record":
                await put(cluster, "read")
                await trigger.caught_up()
            await trio.sleep(0.33)  # into a pause of the trigger
            if unread == "new shard":
                await cluster.clock.advance("5h")
            if unread != "nothing":
                await put(cluster, "missed")
            machine.shift(25 * 3600)
            await cluster.clock.advance(0)
            await put(cluster, "late")
            await trigger.caught_up()
            assert [key for key in recorder.taken if key != "read"] == ["late"]
            assert bool(trigger.show()["gaps"]) == (unread != "nothing")


@pytest.mark.slow
async def test_a_stream_that_expires_while_the_function_fails_is_a_gap(autojump_clock):
    async with with_trigger(Recorder(lambda _: True)) as (cluster, trigger):
        await put(cluster, "a")
        await cluster.request("DeleteTable", ORDERS)
        await trio.sleep(1)
        await cluster.clock.advance("2d")
        await trio.sleep(5)
        assert trigger.show()["gaps"] == 1


async def recreate(cluster, trigger, snapshot):
    await cluster.request("DeleteTable", ORDERS)
    await cluster.request("CreateTable", table())


async def enable_again(cluster, trigger, snapshot):
    for setting in {"StreamEnabled": False}, {"StreamEnabled": True, "StreamViewType": "OLD_IMAGE"}:
        await cluster.request("UpdateTable", ORDERS | {"StreamSpecification": setting})


async def restore(cluster, trigger, snapshot):
    await cluster.restore(snapshot)


async def split(cluster, trigger, snapshot):
    for _ in range(2):
        await cluster.split("orders")


async def reset_region(cluster, trigger, snapshot):
    await cluster._cluster.reset(region="us-east-1")
    await cluster.request("CreateTable", table())


async def reset_region_slowly(cluster, trigger, snapshot):
    await cluster._cluster.reset(region="us-east-1")
    await trigger.caught_up()
    await cluster.request("CreateTable", table())


async def disable_and_reset_region(cluster, trigger, snapshot):
    await cluster.request("UpdateTable", ORDERS | {"StreamSpecification": {"StreamEnabled": False}})
    await trigger.caught_up()
    await reset_region(cluster, trigger, snapshot)


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [recreate, enable_again, restore, split, reset_region, reset_region_slowly, disable_and_reset_region],
)
async def test_a_trigger_follows_its_table_under_a_frozen_clock(change):
    with time_machine.travel(1_800_000_000, tick=False):
        async with with_trigger(recorder := Recorder()) as (cluster, trigger):
            snapshot, written, arns = await cluster.snapshot(), [], set()
            for turn in range(3):
                if turn:
                    await change(cluster, trigger, snapshot)
                keys = [f"{turn}.{number}" for number in range(8)]
                await put(cluster, *keys)
                written += keys
                await trigger.caught_up()
                assert (sorted(recorder.taken), trigger.show()["gaps"]) == (written, 0)
                arns.add(recorder.events[-1]["Records"][0]["eventSourceARN"])
            assert len(arns) == (3 if change in (recreate, enable_again, restore) else 1)


@pytest.mark.slow
async def test_a_trigger_that_reads_during_a_reset_follows_a_shard_with_the_same_id():
    async def keep_reading(trigger):
        while True:
            await trigger.caught_up()

    with time_machine.travel(1_800_000_000, tick=False):
        async with with_trigger(recorder := Recorder()) as (cluster, trigger):
            for key in "abcdefghijklmnopqrst":
                await cluster._cluster.reset(region="us-east-1")
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(keep_reading, trigger)
                    await cluster.request("CreateTable", table())
                    nursery.cancel_scope.cancel()
                await put(cluster, key)
                await trigger.caught_up()
                assert recorder.taken[-1:] == [key]
