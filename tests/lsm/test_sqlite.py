"""The portable engine in a directory: damage that SQLite does not notice, failed writes, and threads."""

import os
import random
import resource
import shutil
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from types import SimpleNamespace

import pytest

from lsm.engines import delete, everything, put
from trinamo.base import StorageDamaged, StorageError
from trinamo.lsm.sqlite.engine import SqliteEngine
from trinamo.lsm.sqlite.row_file import WAL_SIZE_MAX, RowFile
from trinamo.world.storage import DATA, LOG

ROWS = [(b"%03d" % number, random.Random(number).randbytes(300)) for number in range(12)]
MAIN, WAL = "CURRENT/log.sqlite", "CURRENT/log.sqlite-wal"


@pytest.fixture
def stores(tmp_path):
    """A directory with the stores `closed` and `killed`, whose logs have ROWS."""
    (tmp_path / "closed").mkdir()
    with closing(SqliteEngine(tmp_path / "closed")) as engine:
        for row in ROWS:
            put(engine, LOG, row)
        shutil.copytree(tmp_path / "closed", tmp_path / "killed")
    return tmp_path


def rows_of(store):
    with closing(SqliteEngine(store)) as engine:
        return list(everything(engine, LOG).items())


def rows_with(store, name, content):
    """Return the rows of a copy of `store` in which a file has this content."""
    copy = store.with_name("copy")
    shutil.rmtree(copy, ignore_errors=True)
    (shutil.copytree(store, copy) / name).write_bytes(content)
    return rows_of(copy)


def flipped(content, position):
    return content[:position] + bytes([content[position] ^ 1 << position % 8]) + content[position + 1 :]


@contextmanager
def files_limited_to(size):
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (size, before[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)


@pytest.mark.slow
def test_a_flipped_bit_is_damage_or_changes_no_row(stores):
    content = (stores / "closed" / MAIN).read_bytes()
    used = [position for position, byte in enumerate(content) if byte]
    for position in {*used[:250:2], *used[::37]}:
        with suppress(StorageDamaged):
            assert rows_with(stores / "closed", MAIN, flipped(content, position)) == ROWS, position


@pytest.mark.parametrize("size", [0, 50, 4096, -4096])
def test_a_truncated_database_is_damage(stores, size):
    with pytest.raises(StorageDamaged):
        rows_with(stores / "closed", MAIN, (stores / "closed" / MAIN).read_bytes()[:size])


@pytest.mark.slow
def test_a_flipped_bit_before_the_last_commits_of_the_wal_is_damage(stores):
    content = (stores / "killed" / WAL).read_bytes()
    for position in (*range(0, 60, 5), *range(100, len(content) - 20_000, 7_001)):
        with pytest.raises(StorageDamaged, match="is damaged at byte"):
            rows_with(stores / "killed", WAL, flipped(content, position))


@pytest.mark.slow
def test_a_machine_crash_leaves_a_prefix_of_the_writes(stores):
    content, lengths = (stores / "killed" / WAL).read_bytes(), set()
    for page in range(4096, len(content), 4096):
        for rest in b"", bytes(4096) + content[page + 4096 :]:
            rows = rows_with(stores / "killed", WAL, content[:page] + rest)
            assert rows == ROWS[: len(rows)]
            lengths.add(len(rows))
    assert len(lengths) >= len(ROWS)


@pytest.mark.slow
def test_a_wal_that_another_program_has_merged_is_not_missing(stores):
    with closing(sqlite3.connect(stores / "killed" / MAIN)) as database:
        database.execute("SELECT count(*) FROM rows").fetchall()
    assert not (stores / "killed" / WAL).exists()
    assert rows_of(stores / "killed") == ROWS


@pytest.mark.slow
def test_what_the_engine_finds_in_the_wal_is_written_again(stores):
    _, value = ROWS[-1]
    assert value not in (stores / "killed" / MAIN).read_bytes()
    with closing(SqliteEngine(stores / "killed")):
        assert value in (stores / "killed" / MAIN).read_bytes()


def test_a_sync_reaches_the_file_that_has_the_write(tmp_path, monkeypatch):
    synced = []
    with closing(SqliteEngine(tmp_path)) as engine:
        monkeypatch.setattr(os, "fsync", lambda file: synced.append(os.pread(file.fileno(), 1 << 20, 0)))
        put(engine, LOG, (b"key", b"acknowledged"))
        engine.sync()
    assert b"acknowledged" in synced[0]


@pytest.mark.slow
@pytest.mark.parametrize("size", [0, 100, 5_000, 13_000])
@pytest.mark.parametrize("name", ["closed", "killed", "new"])
def test_an_opening_on_a_full_disk_is_no_damage(stores, name, size):
    (stores / "new").mkdir()
    refusal = None
    with files_limited_to(size):
        try:
            rows_of(stores / name)
        except StorageError as error:
            refusal = error
    assert not isinstance(refusal, StorageDamaged)
    assert rows_of(stores / name) == ([] if name == "new" else ROWS)


@pytest.mark.slow
def test_a_failed_flush_returns_the_space_of_its_wal(tmp_path):
    with closing(SqliteEngine(tmp_path)) as engine:
        put(engine, DATA, (b"key", bytes(3_000_000)))
        with files_limited_to(1_000_000), pytest.raises(StorageError):
            engine.flush_data()
        assert (tmp_path / "CURRENT/data.sqlite-wal").stat().st_size < 10_000


@pytest.mark.slow
def test_scattered_deletes_need_only_a_share_of_the_free_space(tmp_path, monkeypatch):
    keys = [random.Random(number).randbytes(8) for number in range(2_000)]
    with closing(SqliteEngine(tmp_path)) as engine:
        put(engine, DATA, *((key, bytes(900)) for key in keys))
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=16 << 20))
    wal_sizes, checkpoint = [], RowFile.checkpoint

    def measure(file):
        wal_sizes.append((tmp_path / "CURRENT/data.sqlite-wal").stat().st_size)
        checkpoint(file)

    monkeypatch.setattr(RowFile, "checkpoint", measure)
    with closing(SqliteEngine(tmp_path)) as engine:
        for key in sorted(keys)[100:]:
            delete(engine, DATA, [key])
        engine.compact(b"", b"\xff")
        assert (tmp_path / "CURRENT/data.sqlite").stat().st_size < 400_000
    assert max(wal_sizes) < 1 << 20
    with closing(SqliteEngine(tmp_path)) as engine:
        assert list(everything(engine, DATA)) == sorted(keys)[:100]


@pytest.mark.slow
def test_the_next_flush_stores_what_a_failed_one_did_not(tmp_path):
    with closing(SqliteEngine(tmp_path)) as engine:
        put(engine, DATA, *ROWS)
        with files_limited_to(6_000), pytest.raises(StorageError):
            engine.flush_data()
        assert engine.data_size() > 0
        engine.flush_data()
        assert engine.data_size() == 0
    with closing(SqliteEngine(tmp_path)) as engine:
        assert everything(engine, DATA) == dict(ROWS)


def test_a_store_that_this_process_has_open_is_in_use(tmp_path):
    with closing(SqliteEngine(tmp_path)), pytest.raises(StorageError, match="is in use"):
        SqliteEngine(tmp_path)


@pytest.mark.slow
def test_files_and_memory_agree_after_work_in_threads(tmp_path):
    draw, expected = random.Random(0), {LOG: {}, DATA: {}}

    def batch_of(family):
        batch, rows = engine.batch(family), expected[family]
        for _ in range(20):
            key, kind = draw.randbytes(1) + b"k", draw.random()
            if kind < 0.8:
                rows[key] = draw.randbytes(draw.choice([0, 10, 5_000]))
                batch.put(key, rows[key])
            elif kind < 0.98:
                batch.delete(key)
                rows.pop(key, None)
            else:
                batch.delete_range(b"", key)
                rows = expected[family] = {each: value for each, value in rows.items() if each >= key}
        return batch

    with closing(SqliteEngine(tmp_path)) as engine, ThreadPoolExecutor(4) as pool:
        for turn in range(200):
            before = expected[LOG].copy()
            work = [
                pool.submit(engine.write, batch_of(LOG)),
                pool.submit(engine.sync),
                pool.submit(engine.flush_data),
            ]
            if turn < 20:
                work.append(pool.submit(engine.compact, b"", b"\xff"))
            for _ in range(3):
                engine.write(batch_of(DATA))
                assert everything(engine, LOG) in (before, expected[LOG])
            for each in work:
                each.result()
            assert (tmp_path / WAL).stat().st_size < 1.5 * WAL_SIZE_MAX
    with closing(SqliteEngine(tmp_path)) as engine:
        assert {family: everything(engine, family) for family in expected} == expected


def test_a_write_during_a_flush_is_stored_by_the_next_one(tmp_path):
    class Interrupting(list):
        def __iter__(self):
            put(engine, DATA, ROWS[0])
            return super().__iter__()

    with closing(SqliteEngine(tmp_path)) as engine:
        engine.write(batch := engine.batch(DATA))
        batch.changes = Interrupting()
        engine.flush_data()
    with closing(SqliteEngine(tmp_path)) as engine:
        assert everything(engine, DATA) == dict(ROWS[:1])
