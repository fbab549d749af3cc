"""An idle table rests until something is due, a write arrives, or the clock moves."""

import cProfile
from contextlib import asynccontextmanager

import pytest
import trio

import trinamo.testing
from trinamo.selfcheck.simulator.workloads.workload import declare

pytestmark = pytest.mark.slow

DAY_S = 24 * 3600
KEY = declare("", "id")["KeySchema"]
FEATURES = {
    "GlobalSecondaryIndexes": [
        {"IndexName": "again", "KeySchema": KEY, "Projection": {"ProjectionType": "ALL"}}
    ],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
}
RECOVERY = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": 2}


async def create(cluster, name):
    await cluster.request("CreateTable", declare(name, "id") | FEATURES)
    await cluster.request(
        "UpdateContinuousBackups", {"TableName": name, "PointInTimeRecoverySpecification": RECOVERY}
    )
    expiry = {"Enabled": True, "AttributeName": "expires"}
    await cluster.request("UpdateTimeToLive", {"TableName": name, "TimeToLiveSpecification": expiry})


async def write(cluster, name):
    for version in "12":
        await cluster.request("PutItem", {"TableName": name, "Item": {"id": {"S": "a"}, "v": {"N": version}}})


async def idle_calls():
    with cProfile.Profile() as profile:
        await trio.sleep(4)
    return sum(each.callcount for each in profile.getstats())


async def test_idle_tables_add_almost_no_work(autojump_clock):
    async with trinamo.testing.cluster(seed=1) as cluster:
        await trio.sleep(5)
        without = await idle_calls()
        for number in range(40):
            await create(cluster, f"table{number}")
            await write(cluster, f"table{number}")
        await trio.sleep(9)
        assert await idle_calls() < 1.1 * without


@asynccontextmanager
async def resting(monkeypatch):
    """Yield a cluster whose table was written during a rest, and now rests again. No periodic check of all tables helps."""
    monkeypatch.setattr("trinamo.supervisor.loop.control_loop.ALL_TABLES_S", 1e9)
    async with trinamo.testing.cluster(seed=1) as cluster:
        await create(cluster, "orders")
        await trio.sleep(8)
        await write(cluster, "orders")
        await trio.sleep(8)
        yield cluster


def kept(cluster):
    """Return whether the table has stream records, and whether it has old versions."""
    node = cluster._cluster.nodes[0]
    [table] = node.view.tables.values()
    state = node.host.replicas[table.partitions[0].partition].state
    return bool(state.feed.size), bool(state.history.totals.size)


@pytest.mark.parametrize("crashes", [False, True])
async def test_a_resting_table_follows_a_moved_clock_at_once(autojump_clock, monkeypatch, crashes):
    async with resting(monkeypatch) as cluster:
        if crashes:
            await cluster.faults.crash("n1")
            await cluster.faults.transfer("orders", "n2")
        for expected in (True, True), (False, True), (False, False):
            await trio.sleep(8)
            await cluster.clock.advance(0.9 * DAY_S)
            assert kept(cluster) == expected


async def test_a_resting_table_wakes_when_its_records_and_versions_are_due(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.partition.state.settings.HISTORY_MARGIN_S", 0)
    async with resting(monkeypatch) as cluster:
        for before, after in ((True, True), (False, True)), ((False, True), (False, False)):
            await cluster.clock.advance(DAY_S - 24)
            await trio.sleep(9)
            assert kept(cluster) == before
            await trio.sleep(15)
            assert kept(cluster) == after


async def test_a_read_of_a_gsi_asks_no_other_node_if_its_own_leads_all_partitions(autojump_clock):
    query = {
        "TableName": "orders",
        "IndexName": "again",
        "KeyConditionExpression": "id = :a",
        "ExpressionAttributeValues": {":a": {"S": "a"}},
    }
    async with trinamo.testing.cluster(seed=1, partitions=10) as cluster:
        await create(cluster, "orders")
        await write(cluster, "orders")
        assert (await cluster.request("Query", query))["Items"][0]["v"] == {"N": "2"}
        cluster.faults.delay_frames(ms=5)
        began = trio.current_time()
        assert (await cluster.request("Query", query))["Count"] == 1
        assert trio.current_time() == began
