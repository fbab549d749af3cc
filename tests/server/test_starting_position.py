"""LATEST means the moment at which a trigger first started, also after a restart or an expired iterator."""

from contextlib import asynccontextmanager

import pytest
import trio

from cluster.clusters import running
from testing.test_triggers import Recorder, table
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.control_api import routes_of
from trinamo.server.triggers.trigger import POSITION_MAX_S
from trinamo.triggers import EventSourceMapping, StartingPosition

LATEST = EventSourceMapping(starting_position=StartingPosition.LATEST)


@asynccontextmanager
async def opened(data):
    cluster = Cluster(Config(data=data, partitions=2))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        yield cluster
        nursery.cancel_scope.cancel()


async def put(cluster, ids):
    for each in ids:
        await cluster.ask("PutItem", {"TableName": "orders", "Item": {"id": {"S": each}}})


async def start(cluster):
    recorder = Recorder()
    trigger = cluster.triggers.add("orders", recorder, LATEST, name="totals")
    await trigger.wait_positioned()
    return trigger, recorder


async def replace_stream(cluster):
    for change in {"StreamEnabled": False}, {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}:
        await cluster.ask("UpdateTable", {"TableName": "orders", "StreamSpecification": change})


@pytest.mark.slow
@pytest.mark.parametrize("earlier", ["", "uvwxyz"])
async def test_a_restart_delivers_exactly_the_records_since_the_first_start(tmp_path, earlier):
    async with opened(tmp_path) as cluster:
        await cluster.ask("CreateTable", table())
        await put(cluster, earlier)
        trigger, _ = await start(cluster)
        trigger.stop()
        await put(cluster, "abc")
        await replace_stream(cluster)
        await put(cluster, "def")
    async with opened(tmp_path) as cluster:
        trigger, recorder = await start(cluster)
        await trigger.caught_up()
        assert sorted(recorder.taken) == list("abcdef")
        assert trigger.show()["gaps"] == 0


@pytest.mark.slow
@pytest.mark.parametrize("earlier", ["", "z"])
@pytest.mark.parametrize("hours", [1, 48])
async def test_an_expired_iterator_skips_no_record(autojump_clock, earlier, hours):
    async with running() as cluster:
        await cluster.ask("CreateTable", table())
        await put(cluster, earlier)
        trigger, recorder = await start(cluster)
        await trio.sleep(1)
        await cluster.wall_clock.advance(hours * 3600)
        await put(cluster, "a")
        await trigger.caught_up()
        assert (recorder.taken, trigger.show()["gaps"]) == (["a"], 0)


@pytest.mark.slow
async def test_earlier_streams_do_not_delay_the_starting_position(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", table())
        for each in "xyz":
            await replace_stream(cluster)
            await put(cluster, each)
        trigger, recorder = await start(cluster)
        await put(cluster, "a")
        await trigger.caught_up()
        assert recorder.taken == ["a"]


@pytest.mark.slow
async def test_all_records_of_the_last_log_entry_are_skipped(autojump_clock):
    async with running(partitions=1) as cluster:  # so that the batch is one log entry
        await cluster.ask("CreateTable", table())
        await put(cluster, "w")
        await trio.sleep(5)  # in a new table, the batch would not be the last log entry
        puts = [{"PutRequest": {"Item": {"id": {"S": each}}}} for each in "xyz"]
        await cluster.ask("BatchWriteItem", {"RequestItems": {"orders": puts}})
        trigger, recorder = await start(cluster)
        await put(cluster, "a")
        await trigger.caught_up()
        assert recorder.taken == ["a"]


@pytest.mark.slow
@pytest.mark.parametrize("operation", ["ListStreams", "DescribeStream", "GetShardIterator"])
@pytest.mark.parametrize(("seconds", "taken"), [(1, "a"), (POSITION_MAX_S + 5, "az")])
async def test_errors_at_the_start_skip_no_later_write(autojump_clock, operation, seconds, taken):
    async with running(nodes=1) as cluster:
        await cluster.ask("CreateTable", table())
        await put(cluster, "z")
        fault = {"verb": "fail_before", "operation": operation, "seconds": seconds}
        await routes_of(cluster).perform("POST", "faults", fault)
        trigger, recorder = await start(cluster)
        await put(cluster, "a")
        await trigger.caught_up()
        assert sorted(recorder.taken) == list(taken)


@pytest.mark.slow
async def test_a_restart_skips_nothing_of_a_stream_that_the_trigger_has_not_seen_yet(tmp_path):
    async with opened(tmp_path) as cluster:
        trigger, _ = await start(cluster)
        trigger.stop()
        await cluster.ask("CreateTable", table())
        await put(cluster, "a")
    async with opened(tmp_path) as cluster:
        trigger, recorder = await start(cluster)
        await trigger.caught_up()
        assert recorder.taken == ["a"]


@pytest.mark.slow
async def test_a_name_that_was_used_for_another_table_starts_anew(tmp_path):
    async with opened(tmp_path) as cluster:
        for name in "orders", "others":
            await cluster.ask("CreateTable", table(name))
        await put(cluster, "z")
        other = cluster.triggers.add("others", Recorder(), LATEST, name="totals")
        await other.wait_positioned()
        cluster.triggers.remove(other)
        trigger, recorder = await start(cluster)
        await put(cluster, "a")
        await trigger.caught_up()
        assert recorder.taken == ["a"]
