"""Beyond `--history-bytes`, the oldest versions of all tables are removed first."""

import itertools
from contextlib import asynccontextmanager

import pytest
import trio

from cluster.clusters import until
from supervisor.splits import HeldRequests, create, fill, names
from supervisor.test_table_copies import back_up
from trinamo.partition.messages.history import Fill, TrimHistory
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster

pytestmark = pytest.mark.slow

BOUND = 60_000  # of each node
NUMBERS = itertools.count()  # a put that changes nothing leaves no version


@asynccontextmanager
async def running(**settings):
    cluster = Cluster(Config(**settings))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        yield cluster
        nursery.cancel_scope.cancel()


async def with_recovery(cluster, name):
    await create(cluster, name)
    setting = {"PointInTimeRecoveryEnabled": True}
    await cluster.ask(
        "UpdateContinuousBackups", {"TableName": name, "PointInTimeRecoverySpecification": setting}
    )


async def put(cluster, table, size):
    item = {"pk": {"S": "a"}, "x": {"S": "x" * size}, "n": {"N": str(next(NUMBERS))}}
    await cluster.ask("PutItem", {"TableName": table, "Item": item})


def versions(cluster, table):
    """Return the time and the bytes of the versions that the first node has of a table."""
    one = cluster.nodes[0]
    [record] = [each for each in one.view.tables.values() if each.spec.name == table and each.is_visible]
    histories = [one.host.replicas[route.partition].state.history for route in record.partitions]
    return sorted((time_us, size) for history in histories for _, time_us, size in history.oldest())


@pytest.mark.parametrize("spread", [False, True])
async def test_a_busy_table_displaces_only_older_versions_of_a_calm_one(autojump_clock, spread):
    async with running(history_bytes=3 * BOUND, spread_leaders=spread, partitions=2) as cluster:
        for name in ("busy", "calm"):
            await with_recovery(cluster, name)
        for table, count, size in (("calm", 2, 1), ("busy", 9, 5000), ("calm", 3, 1)):
            for _ in range(count):
                await put(cluster, table, size)
        await trio.sleep(2)
        calm = versions(cluster, "calm")
        assert len(calm) == 5
        for _ in range(7):
            await put(cluster, "busy", 5000)
            await trio.sleep(1.5)
        assert versions(cluster, "calm") == calm[2:]
        busy = versions(cluster, "busy")
        assert calm[1] < busy[0] < calm[2]
        assert 0.8 * BOUND < sum(size for _, size in busy + calm[2:]) <= BOUND


async def test_many_small_versions_are_removed_in_one_pass(autojump_clock):
    async with running(history_bytes=3 * 10_000, spread_leaders=True, partitions=3) as cluster:
        await with_recovery(cluster, "busy")
        for batch in range(40):
            items = [{"PutRequest": {"Item": {"pk": {"S": f"{batch}/{each}"}}}} for each in range(25)]
            await cluster.ask("BatchWriteItem", {"RequestItems": {"busy": items}})
        await trio.sleep(1.5)
        assert 7_500 < sum(size for _, size in versions(cluster, "busy")) <= 10_000


async def test_one_node_removes_a_small_excess_in_small_steps(autojump_clock, monkeypatch):
    async with running(history_bytes=3 * BOUND) as cluster:
        await with_recovery(cluster, "busy")
        await fill(cluster, names(1000), table="busy")
        requests = HeldRequests(monkeypatch, TrimHistory)
        requests.release()
        before = len(versions(cluster, "busy"))
        await trio.sleep(2.5)
        assert 0.8 * BOUND < sum(size for _, size in versions(cluster, "busy")) <= BOUND
        removed = before - len(versions(cluster, "busy"))
        assert removed > 200
        assert len({request.up_to_us for _, request in requests.seen}) == removed // 25  # one batch each
        assert len(requests.seen) <= removed // 25 + 1


async def test_held_versions_displace_no_others_and_stay_up_to_twice_the_bound(autojump_clock, monkeypatch):
    async with running(history_bytes=3 * BOUND) as cluster:
        for name in ("tab", "calm"):
            await with_recovery(cluster, name)
        await put(cluster, "tab", 5000)
        held = HeldRequests(monkeypatch, Fill)
        await back_up(cluster)
        await until(cluster, lambda: held.seen)
        for table, count, size in (("tab", 1, 5000), ("calm", 3, 1), ("tab", 17, 5000)):
            for _ in range(count):
                await put(cluster, table, size)
        await trio.sleep(3)
        assert (len(versions(cluster, "tab")), len(versions(cluster, "calm"))) == (18, 3)
        for _ in range(7):
            await put(cluster, "tab", 5000)
        await trio.sleep(1.5)
        assert sum(size for _, size in versions(cluster, "tab")) <= BOUND
