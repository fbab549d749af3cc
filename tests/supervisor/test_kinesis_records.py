"""The IDs and times by which consumers deduplicate and order Kinesis records."""

import hashlib
import json
import time

import attrs
import pytest
import trio

from cluster.clusters import running, until
from supervisor.splits import HeldRequests, create, fill, record
from trinamo.cluster.view import CatalogView
from trinamo.model.streams import kinesis_destinations
from trinamo.partition.messages.feed import ReadCursors
from trinamo.world import Timeline

pytestmark = pytest.mark.slow
DESTINATION = {"TableName": "tab", "StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/changes"}


class Sink:
    def __init__(self):
        self.records = []

    async def problem(self, stream_arn):
        return None

    async def put(self, stream_arn, records):
        self.records += (json.loads(each.data) for each in records)
        return ()


async def delivered_by(cluster):
    """Create a table with a destination, and return the list that receives its records."""
    sink = Sink()
    for node in cluster.nodes:
        for child in node.supervisor.children.values():
            child.context = attrs.evolve(child.context, sink=sink)
    await create(cluster)
    request = {
        **DESTINATION,
        "EnableKinesisStreamingConfiguration": {"ApproximateCreationDateTimePrecision": "MICROSECOND"},
    }
    await cluster.ask("EnableKinesisStreamingDestination", request)
    await until(cluster, lambda: not record(cluster).destinations_are_changing)
    return sink.records


async def test_a_new_cluster_repeats_no_event_id(autojump_clock):
    async def first_id():
        async with running(nodes=1) as cluster:
            records = await delivered_by(cluster)
            await fill(cluster, ["k"])
            await until(cluster, lambda: records)
        return records[0]["eventID"]

    assert await first_id() != await first_id()


async def test_a_destination_of_an_earlier_release_keeps_its_event_ids(autojump_clock, monkeypatch):
    async with running(nodes=1) as cluster:
        with monkeypatch.context() as patch:
            patch.setattr(kinesis_destinations, "FIRST_NUMBER", 1, raising=False)
            records = await delivered_by(cluster)
        await fill(cluster, ["k"])
        await until(cluster, lambda: records)
        arn = record(cluster).address.arn
    places = (f"{arn}/{partition}/{entry}/0" for partition in range(20) for entry in range(20))
    earlier = {hashlib.md5(each.encode()).hexdigest() for each in places}
    assert records[0]["eventID"].replace("-", "") in earlier


async def times_of_concurrent_changes(cluster, records):
    for wave in range(5):
        async with trio.open_nursery() as nursery:
            for number in range(20):
                nursery.start_soon(fill, cluster, ["k"], f"{wave}/{number}")
    await until(cluster, lambda: len(records) == 100)
    return [each["dynamodb"]["ApproximateCreationDateTime"] for each in records]


@pytest.mark.parametrize("tick_us", [0, 2, 1000])
async def test_the_times_of_an_item_never_go_back(autojump_clock, monkeypatch, tick_us):
    """The clock moves by `tick_us` at each reading. At 2, an entry has more changes than microseconds."""
    now = start = time.time_ns() // 1000

    def read_clock(_):
        nonlocal now
        now += tick_us
        return now

    monkeypatch.setattr(Timeline, "now", read_clock)
    async with running() as cluster:
        times = await times_of_concurrent_changes(cluster, await delivered_by(cluster))
    assert times == sorted(times)
    assert start <= times[0] <= times[-1] <= now
    if tick_us == 1000:
        assert len(set(times)) == 100


async def write_in_milliseconds(cluster):
    precision = {"ApproximateCreationDateTimePrecision": "MILLISECOND"}
    request = DESTINATION | {"UpdateKinesisStreamingConfiguration": precision}
    await cluster.ask("UpdateKinesisStreamingDestination", request)
    await fill(cluster, list("abcdefghij"))
    await trio.sleep(0.2)


async def test_a_worker_that_was_waiting_uses_the_new_precision(autojump_clock, monkeypatch):
    async with running() as cluster:
        held = HeldRequests(monkeypatch, ReadCursors)
        records = await delivered_by(cluster)
        await until(cluster, lambda: held.seen)
        await write_in_milliseconds(cluster)
        held.release()
        await until(cluster, lambda: len(records) == 10)
    assert {each["dynamodb"]["ApproximateCreationDateTimePrecision"] for each in records} == {"MILLISECOND"}


async def test_a_node_with_an_old_catalog_waits_for_the_new_precision(autojump_clock, monkeypatch):
    async with running(partitions=3, spread_leaders=True) as cluster:
        records = await delivered_by(cluster)
        stale, apply = cluster.nodes[2], CatalogView.apply
        await trio.sleep(1)
        with monkeypatch.context() as patch:
            patch.setattr(
                CatalogView, "apply", lambda view, change: view is stale.view or apply(view, change)
            )
            patch.setattr(stale.catalog, "refresh", trio.lowlevel.checkpoint)
            await write_in_milliseconds(cluster)
        await until(cluster, lambda: len(records) == 10)
    assert {each["dynamodb"]["ApproximateCreationDateTimePrecision"] for each in records} == {"MILLISECOND"}
