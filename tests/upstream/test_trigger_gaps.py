"""A trigger says when it may have skipped records of an upstream's stream."""

import pytest
import trio

from testing.test_triggers import Recorder, table
from trinamo.triggers import EventSourceMapping, StartingPosition
from upstream.engines import front, key
from upstream.relay import relayed


async def start(cluster, position):
    recorder = Recorder()
    mapping = EventSourceMapping(starting_position=StartingPosition[position])
    trigger = cluster._cluster.triggers.add("orders", recorder, mapping, name="totals")
    await trigger.wait_positioned()
    return trigger, recorder


@pytest.mark.slow
@pytest.mark.parametrize(
    ("position", "first", "hours", "taken", "gaps"),
    [
        ("LATEST", "", 1, "c", 1),
        ("LATEST", "a", 1, "abc", 0),
        ("TRIM_HORIZON", "", 1, "bc", 0),
        ("TRIM_HORIZON", "a", 48, "ac", 1),
    ],
)
async def test_records_that_are_skipped_while_the_machine_sleeps_count_as_a_gap(
    autojump_clock, tmp_path, position, first, hours, taken, gaps
):
    async def put(ids):
        for each in ids:
            await relay.ask("PutItem", {"TableName": "orders", "Item": key(each)})

    async def read_much_later(request):
        await put("b")
        await relay.engine.wall_clock.advance(hours * 3600)
        return await relay.ask("GetRecords", request)

    async with relayed() as relay, front(relay.url, tmp_path) as cluster:
        await relay.ask("CreateTable", table())
        trigger, recorder = await start(cluster, position)
        await put(first)
        await trigger.caught_up()
        relay.on("GetRecords", read_much_later, times=1)
        await trio.sleep(5)
        await put("c")
        await trigger.caught_up()
        assert (recorder.taken, trigger.show()["gaps"]) == (list(taken), gaps)


@pytest.mark.parametrize(("temporary", "count"), [(False, 1), (True, 0)])
async def test_the_end_of_a_run_says_that_positions_are_not_kept(autojump_clock, tmp_path, temporary, count):
    async with relayed() as relay, front(relay.url, tmp_path, temporary=temporary) as cluster:
        await cluster.request("CreateTable", table())
        await start(cluster, "LATEST")
        assert sum("LATEST skips" in line for line in await cluster._cluster.engine.finish()) == count
