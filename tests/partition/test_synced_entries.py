"""Without fsync, only ordinary entries at the end of a log can be lost in a power failure."""

import pytest
import trio

from lsm.nodes import create, simulated
from trinamo.lsm import GroupCommit, Store
from trinamo.lsm.layout import entry_key
from trinamo.partition.replica.bounds import Bounds
from trinamo.partition.replica.log_budget import LogBudget
from trinamo.partition.replica.replica_log import ReplicaLog
from trinamo.raft import Entry, EntryKind, HardState
from trinamo.raft.storage import load
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.world import NO_FAILPOINTS, Durability, Family


@pytest.mark.parametrize(
    ("entry", "hard_state", "is_synced"),
    [
        (Entry(2, 1, EntryKind.DATA, b"item"), None, False),
        (Entry(2, 1, EntryKind.DATA, b"item"), HardState(2), True),
        (Entry(1, 2, EntryKind.DATA, b"it replaces the last entry"), None, True),
        (Entry(2, 1, EntryKind.DATA, b"it has the mark"), None, True),
        *((Entry(2, 2, kind, b""), None, True) for kind in EntryKind if kind is not EntryKind.DATA),
    ],
)
async def test_which_entries_are_synced(entry, hard_state, is_synced):
    storage = simulated(durability=Durability.OS)
    store = Store.open(storage)
    create(store, 1)
    commit, done = GroupCommit(storage, store), trio.Semaphore(0)
    parts = store, commit, Bounds(), LogBudget(1 << 20), NO_FAILPOINTS
    log = ReplicaLog(*parts, 1, load(store, 1), done.release, pytest.fail, b"mark")
    async with trio.open_nursery() as nursery:
        nursery.start_soon(commit.run)
        for each, state in (Entry(1, 1, EntryKind.DATA, b"first"), None), (entry, hard_state):
            log.append([each], state, [])
            await done.acquire()
        nursery.cancel_scope.cancel()
    assert (storage.open().get_durable(Family.LOG, entry_key(1, entry.index)) is not None) is is_synced


@pytest.mark.slow
async def test_each_change_of_the_catalog_is_synced(tmp_path):
    cluster = Cluster(Config(data=tmp_path, nodes=1))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        [node] = cluster.nodes
        for _ in range(5):
            before = node.commit.statistics().syncs
            await node.catalog.advance_clock(1)
            assert node.commit.statistics().syncs > before
        nursery.cancel_scope.cancel()
