"""Writes that share a message fit into a frame, and so do their results. Frames are smaller than usual here."""

import json
from functools import partial

import pytest
import trio

from cluster.clusters import running
from gateway.test_fast_path import KEY, assert_nothing_in_flight, put, request, response

pytestmark = pytest.mark.slow

COUNT, SIZE = 12, 300_000
KEYS = [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}]
TABLE = {
    "TableName": "tab",
    "BillingMode": "PAY_PER_REQUEST",
    "KeySchema": KEYS,
    "AttributeDefinitions": [
        {"AttributeName": name, "AttributeType": code}
        for name, code in (("pk", "S"), ("sk", "N"), ("g", "S"))
    ],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by-g",
            "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "KEYS_ONLY"},
        }
    ],
}


@pytest.fixture(autouse=True)
def small_frames(monkeypatch):
    monkeypatch.setattr("trinamo.actor.link.FRAME_SIZE_MAX", 8 * SIZE)
    monkeypatch.setattr("trinamo.partition.evaluation.writes.OLD_ITEMS_SIZE_MAX", 2 * SIZE)


async def create(cluster, old_size):
    """Create a table with a GSI, so that puts return their old items. Return a node that does not lead it."""
    await cluster.ask("CreateTable", TABLE)
    for key in range(COUNT):
        await cluster.ask("PutItem", put(key, old_size).parameters)
    await trio.sleep(1)
    return cluster.nodes[1]


async def sizes(cluster):
    keys = [{"TableName": "tab", "Key": {**KEY, "sk": {"N": str(key)}}} for key in range(COUNT)]
    return [len((await cluster.ask("GetItem", key))["Item"]["note"]["S"]) for key in keys]


@pytest.mark.parametrize(("old_size", "new_size"), [(SIZE, 1), (1, SIZE)])
async def test_puts_that_arrive_together_succeed(autojump_clock, old_size, new_size):
    async with running() as cluster:
        gateway = await create(cluster, old_size)
        results = {}
        cluster.start_fast(
            [(put(key, new_size), partial(results.__setitem__, key)) for key in range(COUNT)], gateway
        )
        await trio.sleep(6)
        await assert_nothing_in_flight(cluster)
        rejected = [key for key in range(COUNT) if results[key] is None]
        assert {response(results[key])[0] for key in range(COUNT) if key not in rejected} == {200}
        assert bool(rejected) == (old_size == SIZE)
        # The general path repeats those, so they must have had no effect.
        assert await sizes(cluster) == [old_size if key in rejected else new_size for key in range(COUNT)]


async def test_a_batch_replaces_items_that_are_larger_than_a_frame_together(autojump_clock):
    async with running() as cluster:
        gateway = await create(cluster, SIZE)
        writes = [{"PutRequest": {"Item": put(key, 1).parameters["Item"]}} for key in range(COUNT)]
        batch = request(
            "BatchWriteItem", {"RequestItems": {"tab": writes}, "ReturnConsumedCapacity": "TOTAL"}
        )
        status, body = response(await cluster.own_nodes.router.answer(batch, gateway))
        assert status == 200
        answer = json.loads(body)
        assert answer["UnprocessedItems"] == {}
        assert answer["ConsumedCapacity"][0]["CapacityUnits"] == COUNT * 293
        assert await sizes(cluster) == [1] * COUNT
