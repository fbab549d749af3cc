"""Without fsync, only ordinary entries at the end of a log can be lost in a power failure."""

import pytest
import trio

from lsm.nodes import create, simulated
from trinamo.lsm import GroupCommit, Store
from trinamo.lsm.layout import entry_key
from trinamo.partition.evaluation.feed_commands import SYNC, SYNC_MARK
from trinamo.partition.evaluation.registry import encode_payload
from trinamo.partition.replica.bounds import Bounds
from trinamo.partition.replica.log_budget import LogBudget
from trinamo.partition.replica.replica_log import ReplicaLog
from trinamo.partition.state.item_commands import PutItem
from trinamo.partition.state.lock_commands import UnlockItem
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
    assert await survives(entry, hard_state, b"mark") is is_synced


# These are the bytes of the command itself, so no search of the payload can tell them from it.
IMITATION = encode_payload(1, [SYNC])
PUT = PutItem(b"key", len(IMITATION), IMITATION, 0)


@pytest.mark.parametrize(
    ("commands", "is_synced"),
    [
        pytest.param([PUT], False, id="in an item"),
        pytest.param([UnlockItem(IMITATION)], False, id="in a key that ends the payload"),
        pytest.param([PUT, SYNC], True, id="the last command"),
        pytest.param([SYNC, PUT], True, id="an earlier command"),
    ],
)
async def test_only_the_command_asks_for_a_sync(commands, is_synced):
    entry = Entry(2, 1, EntryKind.DATA, encode_payload(1, commands))
    assert await survives(entry, None, SYNC_MARK) is is_synced


async def survives(entry, hard_state, mark):
    """Append an entry to a log, and return whether a power failure would leave it."""
    storage = simulated(durability=Durability.OS)
    store = Store.open(storage)
    create(store, 1)
    commit, done = GroupCommit(storage, store), trio.Semaphore(0)
    parts = store, commit, Bounds(), LogBudget(1 << 20), NO_FAILPOINTS
    log = ReplicaLog(*parts, 1, load(store, 1), done.release, pytest.fail, mark)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(commit.run)
        for each, state in (Entry(1, 1, EntryKind.DATA, b"first"), None), (entry, hard_state):
            log.append([each], state, [])
            await done.acquire()
        nursery.cancel_scope.cancel()
    return storage.open().get_durable(Family.LOG, entry_key(1, entry.index)) is not None


@pytest.mark.slow
async def test_each_change_of_the_catalog_is_synced(tmp_path):
    cluster = Cluster(Config(data=tmp_path, nodes=1, durability=Durability.OS))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        [node] = cluster.nodes
        for _ in range(5):
            before = node.commit.statistics().syncs
            await node.catalog.advance_clock(1)
            assert node.commit.statistics().syncs > before
        nursery.cancel_scope.cancel()
