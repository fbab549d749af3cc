"""The logs of a node retain a bounded number of bytes, however many partitions it has."""

from functools import partial

import attrs
import pytest
import trio

from cluster.clusters import HERE, crash, replica, restart, running, spec, until
from partition.test_hibernation import hibernates
from trinamo.partition import Replica
from trinamo.partition.host import host
from trinamo.partition.replica.bounds import Bounds
from trinamo.partition.replica.log_budget import LogBudget
from trinamo.partition.replica.snapshot_transfer import SnapshotSender
from trinamo.raft import Append
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.world import Family

BUDGET = 200_000
BOUNDS = Bounds(node_log_bytes_max=BUDGET)


async def create(cluster):
    await cluster.nodes[0].database.tables.create(HERE, spec())
    await cluster.nodes[0].database.tables.get(HERE)


async def overwrite(cluster, keys, count):
    for number in range(count):
        item = {"pk": {"S": str(number % keys)}, "text": {"S": f"{number} {'x' * 5000}"}}
        await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
        await trio.sleep(0.01)


def retained(node):
    """Return the larger of the two copies of a node's logs: in the cores, and in the store."""
    logs = [replica.core.log for replica in node.host.replicas.values()]
    held = sum(
        len(entry.payload) for log in logs for entry in log.slice(log.truncated_index + 1, log.last_index + 1)
    )
    return max(held, sum(len(value) for _, value in node.store.engine.scan(Family.LOG, b"", b"\xff")))


@pytest.fixture
def snapshots(monkeypatch):
    begun, begin = [], SnapshotSender.begin
    monkeypatch.setattr(
        SnapshotSender, "begin", lambda *arguments: (begun.append(arguments), begin(*arguments))
    )
    return begun


@pytest.mark.slow
@pytest.mark.parametrize("partitions", [2, pytest.param(64, marks=pytest.mark.slow)])
async def test_the_logs_of_a_node_stay_within_its_budget(autojump_clock, snapshots, partitions):
    async with running(partitions=partitions, bounds=BOUNDS) as cluster:
        await create(cluster)
        await overwrite(cluster, 100, 200)
        await trio.sleep(0.2)
        assert max(map(retained, cluster.nodes)) <= BUDGET
        assert not snapshots


@pytest.mark.slow
async def test_the_logs_of_idle_partitions_are_truncated_first_and_do_not_wake_them(autojump_clock):
    async with running(partitions=4, bounds=BOUNDS) as cluster:
        await create(cluster)
        await overwrite(cluster, 20, 20)
        await until(cluster, lambda: hibernates(cluster))
        await overwrite(cluster, 1, 30)
        await trio.sleep(0.2)
        for node in cluster.nodes:
            cores = [node.host.replicas[route.partition].core for route in node.view.tables[HERE].partitions]
            [busy] = [each.core for each in node.host.in_use if each.core in cores]
            assert busy.log.truncated_index == 0
            assert [len(core.log) for core in cores if core is not busy].count(0) >= 2


@pytest.mark.slow
async def test_a_node_that_was_down_catches_up_although_the_logs_were_truncated(autojump_clock, snapshots):
    async with running(partitions=4, bounds=BOUNDS) as cluster:
        await create(cluster)
        await crash(cluster, "n3")
        await overwrite(cluster, 20, 200)
        await trio.sleep(0.2)
        assert max(map(retained, cluster.nodes)) <= BUDGET
        await restart(cluster, "n3")

        def applied(node):
            return {
                partition: replica.state.applied.index for partition, replica in node.host.replicas.items()
            }

        await until(
            cluster, lambda: all(applied(node) == applied(cluster.nodes[0]) for node in cluster.nodes)
        )
        assert snapshots


@pytest.mark.slow
async def test_a_slow_follower_needs_no_snapshot_while_the_logs_are_below_twice_the_budget(
    autojump_clock, snapshots
):
    async with running(bounds=BOUNDS) as cluster:
        await create(cluster)
        await overwrite(cluster, 1, 1)
        [route] = cluster.nodes[0].view.tables[HERE].partitions
        slow = replica(cluster, "n3", route.partition)
        slow.step = partial(step_without_appends, slow)
        await overwrite(cluster, 1, 60)
        assert retained(cluster.nodes[0]) > BUDGET
        del slow.step
        await until(cluster, lambda: slow.core.commit == replica(cluster, "n1", route.partition).core.commit)
        await until(cluster, lambda: retained(cluster.nodes[0]) <= BUDGET)
        assert not snapshots


def step_without_appends(slow, sender, message):
    if not isinstance(message, Append):
        Replica.step(slow, sender, message)


@pytest.mark.slow
async def test_the_entries_after_a_snapshot_are_kept_beyond_the_budget(autojump_clock, snapshots):
    """Otherwise the follower would need one snapshot after another, for as long as the writes continue."""
    async with running(bounds=attrs.evolve(BOUNDS, snapshot_chunk_size=50)) as cluster:
        await create(cluster)
        await crash(cluster, "n3")
        await overwrite(cluster, 40, 60)
        cluster.faults.delay_frames(ms=100, node="n3")
        await restart(cluster, "n3")
        [route] = cluster.nodes[0].view.tables[HERE].partitions
        leader = replica(cluster, "n1", route.partition)
        await until(cluster, lambda: leader._snapshot_sender.active)
        sent = leader.state.applied.index
        await overwrite(cluster, 1, 100)
        assert leader._snapshot_sender.active
        assert leader.core.log.truncated_index <= sent


@pytest.mark.slow
async def test_on_disk_the_budget_causes_a_flush_and_keeps_the_entries_after_it(tmp_path, monkeypatch):
    monkeypatch.setattr(host, "MAINTENANCE_S", 0.01)
    cluster = Cluster(Config(data=tmp_path, nodes=1), bounds=BOUNDS)
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        await create(cluster)
        [node] = cluster.nodes
        [route] = node.view.tables[HERE].partitions
        written = node.host.replicas[route.partition]
        await overwrite(cluster, 1, 8)
        written.shorten_log(keep_needed=False)
        assert written.core.log.truncated_index <= node.store.durable(route.partition) < 4
        await overwrite(cluster, 1, 35)
        await until(cluster, lambda: retained(node) <= BUDGET)
        nursery.cancel_scope.cancel()


@attrs.define
class Pinned:
    """A log whose entries a slow follower lacks."""

    log_memory: int
    hibernating: bool = False

    def shorten(self, keep_needed):
        self.log_memory = self.log_memory if keep_needed else 0


@pytest.mark.parametrize(("sizes", "left"), [([60, 140], [60, 140]), ([60, 141], [60, 0])])
def test_entries_for_slow_followers_are_kept_up_to_twice_the_budget(sizes, left):
    budget, logs = LogBudget(100), [Pinned(size) for size in sizes]
    budget.estimate = sum(sizes)
    assert budget.is_exceeded(logs)
    budget.reduce(logs, 0.95, Pinned.shorten)
    assert [log.log_memory for log in logs] == left
