"""Claims about the maintenance of a node's store."""

from itertools import pairwise

import pytest
import trio
from structlog.testing import capture_logs

from lsm.nodes import apply, create, data_rows, drop, simulated
from partition.test_hibernation import hibernating
from trinamo.base import NodeId, StorageError
from trinamo.lsm import GroupCommit, MemoryStorage, Store
from trinamo.lsm.garbage import STEP_ROWS
from trinamo.partition.host.maintenance import free_space, maintain
from trinamo.partition.replica.bounds import Bounds
from trinamo.world import NO_FAILPOINTS, Durability


def test_a_full_disk_delays_a_sweep_and_does_not_end_the_node() -> None:
    storage = simulated()
    store = Store.open(storage)
    create(store, 1)
    apply(store, 1, 1, {b"key": b"value"})
    drop(store, 1)
    commit = GroupCommit(storage, store)
    rows = storage.open().statistics().rows

    storage.faults.capacity = 0
    trio.run(maintain, NodeId("n1"), store, commit, Bounds(), NO_FAILPOINTS, [])
    assert storage.open().statistics().rows == rows

    storage.faults.capacity = None
    trio.run(maintain, NodeId("n1"), store, commit, Bounds(), NO_FAILPOINTS, [])
    assert storage.open().statistics().rows < rows


@pytest.mark.slow
async def test_a_replica_that_is_dropped_during_the_flush_is_left_alone(autojump_clock, monkeypatch):
    async with hibernating() as (cluster, partition):
        host = cluster.nodes[0].host
        runner = host._runners[partition]

        async def flush_and_drop(store):  # the runner's task has not resumed when this returns
            runner.stop()
            drop(store, partition)

        with monkeypatch.context() as patch, capture_logs() as logs:
            patch.setattr(host.store, "durability", Durability.OS)
            patch.setattr(Store, "flush", flush_and_drop)
            patch.setattr(type(runner.replica), "wants_flush", True)
            await maintain(host.node, host.store, host.commit, Bounds(), NO_FAILPOINTS, [runner])
        assert (host.store.find_record(partition), logs) == (None, [])


async def test_other_tasks_run_while_the_portable_engine_sweeps_a_large_table(monkeypatch):
    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", "portable")
    storage = MemoryStorage()
    store = Store.open(storage)
    for partition in 1, 2, 3:
        create(store, partition)
        apply(store, partition, 1, {b"%d" % row: b"" for row in range(5_000 if partition == 2 else 1)})
    drop(store, 2)
    seen = [data_rows(store)]
    async with trio.open_nursery() as nursery:
        commit = GroupCommit(storage, store)
        nursery.start_soon(maintain, NodeId("n1"), store, commit, Bounds(), NO_FAILPOINTS, [])
        while nursery.child_tasks:
            await trio.lowlevel.checkpoint()
            seen.append(data_rows(store))
    assert seen[-1] == 4
    assert max(before - after for before, after in pairwise(seen)) <= 2 * STEP_ROWS


async def test_space_is_freed_again_after_a_failure_and_not_after_a_success(monkeypatch):
    storage = simulated()
    monkeypatch.setattr(storage, "almost_full", lambda: True)
    store, attempts = Store.open(storage), []

    def compact(start, end):
        attempts.append((start, end))
        if len(attempts) == 1:
            raise StorageError("no space left on device")

    monkeypatch.setattr(store.engine, "compact", compact)
    for _ in range(3):
        await free_space(NodeId("n1"), store, GroupCommit(storage, store), [])
    assert len(attempts) == 2
