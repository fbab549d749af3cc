"""A migration that meets another migration, a row that it cannot read, or a failing new store."""

import fcntl
import os

import pytest

from migration.directories import files, unpack
from trinamo.base import StorageDamaged, StorageError
from trinamo.lsm import RocksEngine
from trinamo.lsm.formats import needs_migration
from trinamo.migration import format1, migrate
from trinamo.world import Family

pytestmark = pytest.mark.rocksdb


def test_a_directory_that_another_process_migrates_is_left_alone(tmp_path):
    path = unpack("format1-one-node", tmp_path).path
    (path / "trinamo-migration" / "new").mkdir(parents=True)
    (path / "trinamo-migration" / "new" / "unfinished").write_text("of the other process")
    before, descriptor = files(path), os.open(path, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        with pytest.raises(StorageError, match="in use by another process"):
            migrate(path, lambda _line: None)
    finally:
        os.close(descriptor)
    assert files(path) == before


def add_unreadable_item(store, kind=format1.ITEM):
    engine = RocksEngine(store)
    replica = next(each for number in range(2, 9) if (each := format1.Replica.find(engine, number)))
    batch = engine.batch(Family.DATA)
    key = replica.keyspace.to_bytes(8) + bytes([kind]) + bytes(16)
    batch.put(key, format1.HEADER.pack(1, 0, 0, 1) + b"\xa1")  # a CBOR map without its entry
    engine.write(batch)
    engine.close()


def test_an_unreadable_item_of_the_only_node_is_not_dropped(tmp_path):
    path = unpack("format1-one-node", tmp_path).path
    add_unreadable_item(path / "n1")
    before = files(path)
    with pytest.raises(StorageDamaged, match=r"the data of n1 \(.*\) is damaged"):
        migrate(path, lambda _line: None)
    assert files(path) == before


def test_damage_of_a_new_store_is_not_blamed_on_an_old_one(tmp_path, monkeypatch):
    def fail(*_):
        raise StorageDamaged("checksum mismatch")

    directory = unpack("format1-one-node", tmp_path)
    before = files(directory.path)
    with monkeypatch.context() as patch:
        patch.setattr("trinamo.migration.stores.BATCH_SIZE", 1)  # so it writes while an old store is read
        patch.setattr(RocksEngine, "write", fail)
        with pytest.raises(StorageError, match="no data was lost: checksum mismatch") as caught:
            migrate(directory.path, lambda _line: None)
    assert not isinstance(caught.value, StorageDamaged)
    assert files(directory.path) == before


def test_a_row_of_an_unknown_kind_is_not_dropped(tmp_path):
    path = unpack("format1-one-node", tmp_path).path
    add_unreadable_item(path / "n1", kind=200)
    before = files(path)
    with pytest.raises(StorageDamaged, match="unknown kind 200"):
        migrate(path, lambda _line: None)
    assert files(path) == before


def test_stores_without_a_format_count_as_damaged(tmp_path):
    path = unpack("format1-stopped", tmp_path).path
    for node in ("n2", "n3"):
        engine = RocksEngine(path / node)
        batch = engine.batch(Family.LOG)
        batch.delete(b"f")
        engine.write(batch)
        engine.close()
    before = files(path)
    with pytest.raises(StorageDamaged, match=r"n2 \(it has no format\) and n3 \(it has no format\)"):
        migrate(path, lambda _line: None)
    assert files(path) == before


@pytest.mark.slow
def test_stores_that_never_started_a_replica_are_migrated(tmp_path):
    for node in ("n1", "n2", "n3"):
        engine = RocksEngine(tmp_path / node)
        batch = engine.batch(Family.LOG)
        batch.put(b"f", (1).to_bytes(4))
        engine.write(batch)
        engine.close()
    assert needs_migration(tmp_path)
    migrate(tmp_path, lambda _line: None)
    assert not needs_migration(tmp_path)
