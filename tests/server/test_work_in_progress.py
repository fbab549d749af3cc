"""Resets, restores, snapshots and advances account for open requests and running functions (docs/reference/resets.md)."""

import pytest
import trio

from server.runs import STREAM, in_sandbox, running
from trinamo.model.requests.errors import ApiError
from trinamo.triggers import mapping_of

pytestmark = pytest.mark.slow

DAY_S = 86_400
REPLACEMENTS = ["checkpoint", "restore", "reset"]


async def saved(user, run, how):
    """Save the tables, and return a function that goes back to them."""
    if how == "checkpoint":
        await run.take()
        return run.back
    id_ = await user.cluster.snapshots.take()
    return lambda: (
        user.cluster.snapshots.restore(id_) if how == "restore" else user.cluster.reset(snapshot=id_)
    )


async def copying(user, source="tab", target="copies", **settings):
    """Add a slow trigger that copies keys. Like one of the command line, it survives resets."""

    async def copy(event):
        await trio.sleep(0.3)
        keys = [each["dynamodb"]["Keys"]["pk"]["S"] for each in event["Records"]]
        assert "bad" not in keys
        await user.write(target, **dict.fromkeys(keys, "copy"))

    for name in sorted({source, target} - set(await user.tables())):
        await user.create(name, **STREAM)
    trigger = user.cluster.triggers.add(source, copy, mapping_of(**settings))
    user.cluster.triggers._permanent.add(trigger.name)
    await trigger.caught_up()
    return trigger


@pytest.mark.parametrize("how", REPLACEMENTS)
async def test_delayed_requests_succeed_before_the_tables_are_replaced(autojump_clock, how):
    async with running(nodes=1) as (user, run):
        await user.create()
        await user.write(seed="1")
        back = await saved(user, run, how)
        for _ in range(2):
            user.cluster.faults.delay(ms=20_000, count=2)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(lambda: user.write(seed=None))
            nursery.start_soon(user.items)
            await trio.sleep(0.1)
            with trio.fail_after(1):
                await back()
        user.cluster.faults.clear()
        assert await user.items() == {"seed": "1"}


async def test_a_reset_leaves_the_delays_of_other_accounts(autojump_clock):
    async with running(nodes=1) as (user, run):
        other = user.at("222222222222")
        await other.create()
        user.cluster.faults.delay(ms=5_000, count=1)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(lambda: other.write(a="1"))
            await trio.sleep(0.1)
            await run.back()
            assert await other.items() == {}
        assert await other.items() == {"a": "1"}


async def test_a_write_that_cannot_finish_is_canceled(autojump_clock):
    async def write():
        with pytest.raises(ApiError, match="may or may not"):
            await user.write(a="1")

    async with running(nodes=1) as (user, run):
        await user.create()
        await user.create("unused")
        unused = await user.described("TableId", "unused")  # this waits until the table is active
        await run.take()
        async with trio.open_nursery() as nursery, user.cluster.barrier.closed():
            nursery.start_soon(write)
            await trio.sleep(0.1)
            await run.back()
        assert (await user.items(), await user.described("TableId", "unused")) == ({}, unused)


async def test_the_reset_of_a_sandbox_fails_no_delayed_read(autojump_clock):
    async with running(nodes=1) as outside:
        user, run = await in_sandbox(*outside)
        await user.create()
        user.cluster.faults.delay(ms=20_000, count=1)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(user.items)
            await trio.sleep(0.1)
            await run.back()


@pytest.mark.parametrize("how", REPLACEMENTS)
async def test_no_old_record_has_an_effect_on_the_new_tables(autojump_clock, how):
    async with running(nodes=1) as (user, run):
        trigger = await copying(user, batch_size=1)
        back = await saved(user, run, how)
        await user.write(a="1", b="1", c="1")
        await trio.sleep(0.25)
        await back()
        await user.write(later="1")
        await trio.sleep(3)
        assert (await user.items("copies"), trigger.show()["gaps"]) == ({"later": "copy"}, 0)


async def test_a_snapshot_has_the_effects_of_a_chain_of_functions_and_waits_for_no_window(autojump_clock):
    async with running(nodes=1) as (user, run):
        await copying(user, "copies", "last", batching_window=60)
        await copying(user, batching_window=60)
        await user.write(a="1")
        with trio.fail_after(2):
            back = await saved(user, run, "restore")
        await back()
        assert await user.items("last") == {"a": "copy"}


async def test_a_failing_function_delays_no_snapshot_and_its_error_ends_with_its_stream(autojump_clock):
    async with running(nodes=1) as (user, run):
        trigger = await copying(user)
        await user.write(bad="1")
        await trio.sleep(5)
        with trio.fail_after(0.5):
            back = await saved(user, run, "restore")
        await back()
        await user.write(a="1")
        await trigger.caught_up()
        assert await user.items("copies") == {"a": "copy"}


async def test_an_advance_ends_a_window_only_for_records_that_would_be_too_old(autojump_clock):
    async with running(nodes=1) as (user, _):
        trigger = await copying(user, record_age=3600, batching_window=60)
        await user.write(a="1")
        await user.cluster.wall_clock.advance(2000)
        assert trigger.statistics.calls == 0
        await user.cluster.wall_clock.advance(2000)
        assert (trigger.statistics.records, trigger.statistics.discarded) == (1, 0)


@pytest.mark.parametrize("expires", [True, False])
async def test_only_an_expiry_counts_as_a_gap(autojump_clock, expires):
    async with running(nodes=1) as (user, run):
        trigger = await copying(user)
        back = await saved(user, run, "restore")
        for operation in "GetRecords", "DescribeStream":
            user.cluster.faults.throttle(operation=operation)
        await user.write(a="1")
        if expires:
            await user.UpdateTable(TableName="tab", StreamSpecification={"StreamEnabled": False})
        await user.cluster.wall_clock.advance(2 * DAY_S)
        if not expires:
            await back()
        user.cluster.faults.clear()
        await trio.sleep(2)
        assert trigger.show()["gaps"] == expires


async def test_a_split_is_applied_to_other_data_and_survives_further_checkpoints(autojump_clock):
    async with running(nodes=1) as (user, run):
        await user.create(**STREAM)
        empty = await run.take()
        await run.perform("POST", "split", {"table": "tab", "key": {"pk": {"S": "m"}}})
        split = await run.take()
        await run.back(empty)
        await user.write(a="1")
        await run.apply(split, await run.take())
        await user.write(b="1")
        await run.take()
        await user.write(c="1")
        await run.back()
        [table] = [each for each in user.cluster.stored_tables().values() if each.is_visible]
        assert (len(table.partitions), await user.items()) == (2, {"a": "1", "b": "1"})


async def test_an_advance_waits_for_the_records_behind_a_batch_with_few_retries(autojump_clock):
    async def handler(event):
        assert event["Records"][0]["dynamodb"]["Keys"]["pk"]["S"] != "bad"

    async with running(nodes=1) as (user, _):
        await user.create(**STREAM)
        await user.write(bad="1")
        trigger = user.cluster.triggers.add("tab", handler, mapping_of(retries=4))
        await trio.sleep(0.02)
        await user.write(good="1")
        await user.cluster.wall_clock.advance(2 * DAY_S)
        await trigger.caught_up(allow_discards=True)
        assert (trigger.statistics.records, trigger.statistics.discarded) == (1, 1)


async def test_an_advance_ages_the_record_of_a_handler_that_has_failed_once(autojump_clock):
    async with running(nodes=1) as (user, _):
        trigger = await copying(user, record_age=60, retries=2)
        await user.write(bad="1")
        await user.cluster.wall_clock.advance(120)
        await trigger.caught_up(allow_discards=True)
        assert trigger.discarded[0].note["requestContext"]["condition"] == "RecordAgeExceeded"
