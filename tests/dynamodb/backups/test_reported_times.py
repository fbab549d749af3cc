"""A reported time names the state that was used, and a full export and its increment add up to the table."""

import json
from contextlib import asynccontextmanager
from itertools import count

import pytest
import time_machine
import trio
from trio.testing import MockClock

from dynamodb.support.jobs import KEYS, item, items, with_bucket
from trinamo.cluster.present import close_time
from trinamo.gateway.clustered import backups

pytestmark = pytest.mark.slow
PAST = 1_714_564_800
FRACTIONS = pytest.mark.parametrize("fraction", [0, 0.123, 0.1233, 0.1237])


@asynccontextmanager
async def with_table():
    async with with_bucket(partitions=2) as jobs:
        await jobs.ask("CreateTable", {"TableName": "tab", **KEYS})
        enabled = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
        await jobs.ask("UpdateContinuousBackups", {"TableName": "tab", **enabled})
        yield jobs


async def latest(jobs):
    found = (await jobs.ask("DescribeContinuousBackups", {"TableName": "tab"}))[
        "ContinuousBackupsDescription"
    ]
    return found["PointInTimeRecoveryDescription"]["LatestRestorableDateTime"]


async def state_at(jobs, time):
    return jobs.exported(await jobs.export(ExportTime=time))


async def delete(jobs, *numbers):
    for number in numbers:
        await jobs.ask("DeleteItem", {"TableName": "tab", "Key": item(number)})


async def changes(jobs, begin, **more):
    """Return the new images of an incremental export by number, with None for a deletion."""
    period = {"ExportFromTime": begin, **more}
    done = await jobs.export(ExportType="INCREMENTAL_EXPORT", IncrementalExportSpecification=period)
    return {int(each["Keys"]["sk"]["N"]): each.get("NewImage") for each in map(json.loads, jobs.lines(done))}


async def test_reported_times_name_their_states(loop_clock):
    async def write():
        for number in count(1):
            await jobs.put(item(number))

    async with with_table() as jobs:
        for _ in range(20):
            await jobs.put(item(0, v="before"))
            time = await latest(jobs)
            await jobs.put(item(0, v="after"))
            assert await state_at(jobs, time) == [item(0, v="before")]
        async with trio.open_nursery() as nursery:
            nursery.start_soon(write)
            full = await jobs.begin_export()
            request = {"SourceTableName": "tab", "TargetTableName": "copy", "UseLatestRestorableTime": True}
            restore = (await jobs.ask("RestoreTableToPointInTime", request))["TableDescription"]
            nursery.cancel_scope.cancel()
        assert jobs.exported(await jobs.ended(full["ExportArn"])) == await state_at(jobs, full["ExportTime"])
        assert await jobs.scan("copy") == await state_at(jobs, restore["RestoreSummary"]["RestoreDateTime"])


@pytest.fixture(params=["real", "virtual"])
def loop_clock(request):
    return MockClock(autojump_threshold=0) if request.param == "virtual" else None


@FRACTIONS
async def test_each_frozen_export_and_its_increment_add_up_to_the_table(loop_clock, fraction):
    with time_machine.travel(PAST + fraction, tick=False) as clock:
        async with with_table() as jobs:
            clock.shift(60)
            await jobs.put(*items(3))
            first = await jobs.export()
            assert jobs.exported(first) == items(3) == await state_at(jobs, first["ExportTime"])
            await jobs.put(item(3), item(4))
            await delete(jobs, 0)
            second = await jobs.export(ExportTime=await latest(jobs))
            await jobs.put(item(5), item(6))
            clock.shift(60)
            await delete(jobs, 1, 3, 5)
            clock.shift(3600)
            for full in first, second:
                copy = {int(each["sk"]["N"]): each for each in jobs.exported(full)}
                copy |= await changes(jobs, full["ExportTime"])
                assert {number for number in copy if copy[number]} == {2, 4, 6}
                assert 5 not in copy


@FRACTIONS
async def test_a_frozen_instant_keeps_all_its_writes_after_it_was_reported(autojump_clock, fraction):
    with time_machine.travel(PAST + fraction, tick=False) as clock:
        async with with_table() as jobs:
            await jobs.put(item(0))
            await jobs.export()
            await jobs.put(item(1))
            clock.shift(3600)
            assert await state_at(jobs, PAST + fraction) == items(2)
            assert await changes(jobs, PAST + fraction) == dict(enumerate(items(2)))


@FRACTIONS
async def test_no_write_falls_between_two_frozen_increments(autojump_clock, fraction):
    with time_machine.travel(PAST + fraction, tick=False) as clock:
        async with with_table() as jobs:
            clock.shift(3600)
            await jobs.put(item(0))
            end = await latest(jobs)
            first = await changes(jobs, PAST, ExportToTime=end)
            await jobs.put(item(1))
            await latest(jobs)
            clock.shift(3600)
            assert sorted([*first, *await changes(jobs, end)]) == [0, 1]


async def test_a_time_that_is_reported_again_has_the_last_write_under_a_coarse_clock(monkeypatch):
    async def tick_and_close(*arguments):
        clock.shift(0.015)
        await close_time(*arguments)

    with time_machine.travel(PAST + 0.1233, tick=False) as clock:
        async with with_table() as jobs:
            await jobs.put(item(0))
            monkeypatch.setattr(backups, "close_time", tick_and_close)
            assert await state_at(jobs, await latest(jobs)) == [item(0)]


async def test_an_export_does_not_take_the_time_of_an_earlier_state(autojump_clock):
    with time_machine.travel(PAST + 0.1229, tick=False) as clock:
        async with with_table() as jobs:
            time = await latest(jobs)
            clock.shift(0.0003)
            await jobs.put(item(0))
            full = await jobs.export()
            assert (await state_at(jobs, time), await state_at(jobs, full["ExportTime"])) == ([], [item(0)])
