"""After ten times the work, a cluster has no more live objects."""

import gc
from collections import Counter

import pytest
import trio

from cluster.clusters import replica, running
from server.test_processes import TABLE
from trinamo.partition.replica.bounds import Bounds

pytestmark = pytest.mark.slow

SHORT_LOGS = Bounds(log_entries_max=24, log_entries_kept=8)  # which the first round of work fills
INDEXED = TABLE | {
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "owner")],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "owners",
            "KeySchema": [{"AttributeName": "owner", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
}


async def write(cluster, number):
    item = {"pk": {"S": str(number % 7)}, "owner": {"S": str(number % 5)}}
    await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
    await trio.sleep(0.005)


async def reset(cluster, number):
    await cluster.reset()
    await cluster.ask("CreateTable", INDEXED)
    await write(cluster, number)


def is_deadline(value):
    """Trio's heap of deadlines keeps up to a thousand scopes that have ended, each in a tuple and with its reason."""
    if type(value) is tuple and len(value) == 3:
        value = value[2]
    return type(value) is trio.CancelScope or type(value).__name__ == "CancelReason"


async def count_after(cluster, work, times):
    for number in range(times):
        await work(cluster, number)
    await trio.sleep(3)
    gc.collect()
    return Counter(type(each) for each in gc.get_objects() if not is_deadline(each))


@pytest.mark.parametrize(("work", "times"), [(write, 200), (reset, 30)])
async def test_no_object_is_kept_for_each_request(work, times, autojump_clock):
    async with running(bounds=SHORT_LOGS) as cluster:
        await cluster.ask("CreateTable", INDEXED)
        before = await count_after(cluster, work, times)
        grown = await count_after(cluster, work, 10 * times) - before
    assert {kind: count for kind, count in grown.items() if count > 7 * times} == {}


@pytest.mark.rocksdb
async def test_a_reset_frees_the_log_of_the_catalog_and_the_old_rows(autojump_clock, monkeypatch):
    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", "rocksdb")
    async with running(bounds=Bounds(log_entries_kept=8)) as cluster:
        for _ in range(20):
            await cluster.ask("CreateTable", TABLE)
            item = {"pk": {"S": "a"}, "text": {"S": "x" * 200_000}}
            await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
            await cluster.reset()
        assert len(replica(cluster, "n1").core.log) < 20
        assert cluster.nodes[0].store.engine._data.buffer_size() < 2 << 20


async def test_a_reset_of_a_small_table_pays_for_no_flush(autojump_clock):
    async with running() as cluster:
        for number in range(3):
            await reset(cluster, number)
        assert not cluster.nodes[0].store.engine.free_old_rows()
