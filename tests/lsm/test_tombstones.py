"""Runs of deleted items are compacted away. The tests count what RocksDB skips, and measure no time."""

import random

import pytest

from lsm.nodes import create, drop, items, state
from trinamo.lsm import DirectoryStorage, Kind, MemoryStorage, Store, rocks, tombstones
from trinamo.lsm.memory import rocksdb_of

pytestmark = pytest.mark.rocksdb

JOBS = [b"job%05d" % number for number in range(2000)]


@pytest.fixture(autouse=True)
def without_threads(monkeypatch):
    monkeypatch.setattr(rocks, "start_thread", lambda work: work())


@pytest.fixture(params=["memory", "directory"])
def storage(request, tmp_path):
    storage = MemoryStorage() if request.param == "memory" else DirectoryStorage(tmp_path)
    yield storage
    storage.open().close()


@pytest.fixture
def store(storage):
    store = Store.open(storage)
    create(store, 1)
    return store


def write(store, put=(), delete=(), kind=Kind.ITEM):
    batch = store.keyspace(1).batch()
    for key in put:
        batch.put(kind, key, b"waiting")
    for key in delete:
        batch.delete(kind, key)
    batch.commit(state(1))


def skips_rows(store):
    """Return whether a scan of the whole store skips more than a few entries in a row."""
    options = rocks.rocksdict.ReadOptions()
    options.set_max_skippable_internal_keys(16)
    iterator = rocksdb_of(store.engine)._data.iter(options)
    iterator.seek_to_first()
    while iterator.valid():
        iterator.next()
    try:
        iterator.status()
    except Exception as error:  # noqa: BLE001 - the binding raises no subclass
        return "Too many internal keys skipped" in str(error)
    return False


@pytest.mark.slow
@pytest.mark.parametrize("kind", [Kind.ITEM, Kind.LSI_5])
@pytest.mark.parametrize(
    "done",
    [JOBS[:-1], JOBS[:0:-1], random.Random(0).sample(JOBS, 1990)],
    ids=["oldest first", "newest first", "shuffled"],
)
async def test_deleted_items_are_dropped_before_any_query(store, kind, done):
    write(store, JOBS, done, kind)
    assert skips_rows(store)
    await store.compact()
    assert not skips_rows(store)
    assert {key[-8:] for key, _ in store.keyspace(1).scan(kind)} == set(JOBS) - set(done)


@pytest.mark.slow
async def test_a_slow_queue_is_compacted_too(store):
    write(store, JOBS)
    for job in JOBS[:200]:
        write(store, delete=[job])
        await store.compact()
    assert rocksdb_of(store.engine).rewritten_bytes


@pytest.mark.slow
@pytest.mark.parametrize("reverse", [False, True])
async def test_queries_find_the_deleted_items_of_an_earlier_run(storage, store, reverse):
    write(store, JOBS)
    await store.flush()
    write(store, delete=JOBS[1:] if reverse else JOBS[:-1])
    await store.flush()
    store = Store.open(storage)
    assert skips_rows(store)
    for _ in range(150):
        assert next(store.keyspace(1).scan(Kind.ITEM, b"job", b"joc", reverse=reverse))
    await store.compact()
    assert not skips_rows(store)


@pytest.mark.slow
async def test_scattered_deletes_a_hot_item_and_a_trimmed_feed_cause_no_compaction(store):
    write(store, JOBS, JOBS[::3])
    write(store, JOBS, JOBS, Kind.FEED)
    for _ in range(300):
        write(store, [b"lock"], [b"lock"])
        assert not list(store.keyspace(1).scan(Kind.ITEM, b"lock"))
    for _ in range(10):
        await store.compact()
    assert rocksdb_of(store.engine).rewritten_bytes == 0


@pytest.mark.slow
async def test_a_compaction_waits_until_the_last_one_is_paid_for(storage, monkeypatch):
    monkeypatch.setattr(tombstones, "BURST_BYTES", 0)
    monkeypatch.setattr(tombstones, "BYTES_PER_ROUND", 1000)
    store = Store.open(storage)
    create(store, 1)
    write(store, JOBS, JOBS[:500])
    await store.compact()
    write(store, delete=JOBS[500:1000])
    for _ in range((rocksdb_of(store.engine).rewritten_bytes - 1) // 1000):
        await store.compact()
    assert skips_rows(store)
    await store.compact()
    assert not skips_rows(store)


async def test_a_compaction_waits_for_space_on_the_disk(storage):
    is_full = True
    storage.almost_full = lambda: is_full
    store = Store.open(storage)
    create(store, 1)
    write(store, JOBS, JOBS)
    await store.compact()
    assert skips_rows(store)
    is_full = False
    await store.compact()
    assert not skips_rows(store)


async def test_a_snapshot_keeps_its_items_and_an_item_that_was_put_again_stays(store):
    write(store, JOBS)
    with store.keyspace(1).snapshot() as snapshot:
        write(store, delete=JOBS)
        write(store, [JOBS[700]])
        await store.compact()
        assert not skips_rows(store)
        assert len(list(snapshot.scan(Kind.ITEM))) == len(JOBS)
    assert list(items(store, 1)) == [JOBS[700]]


async def test_a_deleted_table_leaves_the_write_buffer_of_a_small_store(store):
    write(store, JOBS)
    drop(store, 1)
    store.garbage.sweep()
    await store.compact()
    assert rocksdb_of(store.engine)._data.property_int_value("rocksdb.num-entries-active-mem-table") == 0
