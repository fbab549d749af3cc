"""A read visits only the partitions of its keys, and needs no task for a leader on its own node."""

import itertools

import pytest
import trio

from cluster.clusters import HERE, limit_sizes, running
from gateway.test_fast_path import ONE, create
from trinamo.gateway.clustered.routing import overlapping
from trinamo.gateway.database import KeyRange


class Spawns(trio.abc.Instrument):
    count = 0

    def task_spawned(self, task):
        self.count += 1


async def spawned_by(work):
    """Return the number of tasks that start during `work`, and its result."""
    spawns = Spawns()
    trio.lowlevel.add_instrument(spawns)
    try:
        result = await work
    finally:
        trio.lowlevel.remove_instrument(spawns)
    return spawns.count, result


KEYS = [{"pk": {"S": str(number)}, "sk": ONE} for number in range(25)]


async def test_bisection_finds_the_partitions_that_have_keys_of_a_range(autojump_clock):
    async with running(nodes=1, partitions=4) as cluster:
        await create(cluster)
        every = cluster.nodes[0].view.tables[HERE].partitions
    bounds = [each.start + more for each in every for more in (b"", b"\x00")]
    for start, end in itertools.product(bounds, [*bounds, None]):
        expected = [
            each for each in every if (end is None or each.start < end) and (not each.end or start < each.end)
        ]
        assert list(overlapping(every, KeyRange(start, end))) == expected


@pytest.mark.slow
async def test_a_batch_reads_local_leaders_without_tasks_and_the_others_too(autojump_clock):
    async with running(partitions=8) as cluster:
        await create(cluster)
        await cluster.ask(
            "BatchWriteItem", {"RequestItems": {"tab": [{"PutRequest": {"Item": key}} for key in KEYS]}}
        )
        await trio.sleep(0.5)
        batch = {"RequestItems": {"tab": {"Keys": KEYS}}}
        tasks, found = await spawned_by(cluster.ask("BatchGetItem", batch))
        assert (tasks, found["Responses"]["tab"]) == (0, KEYS)
        await cluster.faults.transfer("tab", "n2", KEYS[0])
        assert (await cluster.ask("BatchGetItem", batch))["Responses"]["tab"] == KEYS


async def test_a_batch_asks_again_for_the_keys_that_a_large_response_has_left_out(autojump_clock):
    async with running(nodes=1, partitions=2) as cluster:
        await create(cluster)
        await cluster.ask(
            "BatchWriteItem", {"RequestItems": {"tab": [{"PutRequest": {"Item": key}} for key in KEYS]}}
        )
        limit_sizes(cluster, answer_bytes_max=100)
        found = await cluster.ask("BatchGetItem", {"RequestItems": {"tab": {"Keys": KEYS}}})
        assert found["Responses"]["tab"] == KEYS


async def test_a_transaction_over_two_partitions_starts_no_task(autojump_clock):
    async with running(partitions=2) as cluster:
        await create(cluster)
        await trio.sleep(0.5)
        actions = {"TransactItems": [{"Put": {"TableName": "tab", "Item": key}} for key in KEYS]}
        assert await spawned_by(cluster.ask("TransactWriteItems", actions)) == (0, {})
        assert (await cluster.ask("Scan", {"TableName": "tab"}))["Count"] == len(KEYS)
