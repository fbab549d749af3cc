"""The engines in a directory: what only a real disk and a killed process can show."""

import random
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from lsm.engines import everything, put
from trinamo.base import StorageDamaged, StorageError
from trinamo.lsm import DirectoryStorage, MemoryEngine, RocksEngine
from trinamo.world import Durability, Engine, Family

WRITER = Path(__file__).with_name("journal_writer.py")


@pytest.mark.slow
@pytest.mark.parametrize("lines_read", [1, 49, 130, 700])
@pytest.mark.usefixtures("storage_engine")
def test_kill_9_loses_no_returned_log_write_and_no_flushed_data(tmp_path: Path, lines_read: int) -> None:
    acknowledged, flushed = _write_and_kill(tmp_path, lines_read)
    engine = DirectoryStorage(tmp_path).open()
    assert _length_of_prefix(engine, Family.LOG) >= acknowledged > 0
    assert _length_of_prefix(engine, Family.DATA) >= flushed
    engine.close()


def _write_and_kill(path: Path, lines_read: int, *flags: str) -> tuple[int, int]:
    """Run the writer until it has printed so many lines, and return its last number and last flush."""
    numbers, flushes = [0], [0]
    with subprocess.Popen(
        [sys.executable, str(WRITER), str(path), *flags], stdout=subprocess.PIPE, text=True
    ) as writer:
        assert writer.stdout is not None
        for _ in range(lines_read):
            _note(writer.stdout.readline(), numbers, flushes)
        writer.kill()
        for line in writer.stdout:
            if line.endswith("\n"):
                _note(line, numbers, flushes)
    return numbers[-1], flushes[-1]


def _note(line: str, numbers: list[int], flushes: list[int]) -> None:
    if line.startswith("flushed"):
        flushes.append(int(line.split()[1]))
    else:
        numbers.append(int(line))


def _length_of_prefix(engine: Engine, family: Family) -> int:
    found = everything(engine, family)
    length = len(found) // 2
    whole = {b"%c%08d" % (letter, number) for letter in b"ab" for number in range(1, length + 1)}
    assert found.keys() == whole, f"{family} is no prefix of what was written"
    return length


@pytest.mark.slow
@pytest.mark.usefixtures("storage_engine")
def test_data_without_a_flush_is_lost_by_kill_9(tmp_path: Path) -> None:
    """Otherwise the test above would prove nothing about `data`."""
    _write_and_kill(tmp_path, 20, "--never-flush")
    engine = DirectoryStorage(tmp_path).open()
    assert _length_of_prefix(engine, Family.DATA) == 0
    engine.close()


@pytest.mark.slow
@pytest.mark.rocksdb
def test_what_an_engine_finds_in_the_log_is_written_again(tmp_path: Path, monkeypatch) -> None:
    """The sync of it may have failed, and then a later sync would not write it."""
    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", "rocksdb")
    acknowledged, _ = _write_and_kill(tmp_path, 20)
    found = set(tmp_path.glob("*.log"))
    assert sum(path.stat().st_size for path in found) > 0
    engine = DirectoryStorage(tmp_path).open()
    assert _length_of_prefix(engine, Family.LOG) >= acknowledged
    assert found.isdisjoint(tmp_path.glob("*.log"))
    assert sum(path.stat().st_size for path in tmp_path.glob("*.log")) == 0
    engine.close()


@pytest.mark.usefixtures("storage_engine")
def test_a_storage_opens_its_engine_again(tmp_path: Path) -> None:
    storage = DirectoryStorage(tmp_path, Durability.FSYNC)
    engine = storage.open()
    put(engine, Family.LOG, (b"a", b"1"), (b"b", b"2"))
    rows = engine.scan(Family.LOG, b"", b"\xff")
    cycle: list[object] = [next(rows), rows]
    cycle.append(cycle)  # as the parts of a replica that has ended
    del rows, cycle
    again = storage.reopen()
    assert everything(again, Family.LOG) == {b"a": b"1", b"b": b"2"}
    with pytest.raises(StorageError, match="closed"):
        engine.get(Family.LOG, b"a")
    storage.close()


@pytest.mark.slow
@pytest.mark.usefixtures("storage_engine")
def test_a_second_process_gets_a_one_line_error(tmp_path: Path) -> None:
    engine = DirectoryStorage(tmp_path).open()
    second = subprocess.run(
        [sys.executable, str(WRITER), str(tmp_path)], capture_output=True, text=True, check=False
    )
    assert second.returncode == 1
    last = second.stderr.splitlines()[-1]
    assert last == f"trinamo.base.errors.StorageError: data directory {tmp_path} is in use by another process"
    engine.close()
    DirectoryStorage(tmp_path).open().close()


@pytest.mark.slow
def test_a_killed_store_without_any_one_file_is_whole_or_damaged(storage_engine, tmp_path):
    whole = tmp_path / "whole"
    acknowledged, _ = _write_and_kill(whole, 20, "--never-flush")
    needed = set()
    for number, file in enumerate(whole.rglob("*")):
        copy = shutil.copytree(whole, tmp_path / str(number), ignore=shutil.ignore_patterns(file.name))
        for _ in range(2):  # a refused opening must not hide the damage from the next
            try:
                engine = DirectoryStorage(copy).open()
            except StorageDamaged:
                needed.add(file.suffix or file.name)
            else:
                assert _length_of_prefix(engine, Family.LOG) >= acknowledged, file
                engine.close()
    assert {"CURRENT", ".log" if storage_engine == "rocksdb" else ".sqlite-wal"} <= needed


@pytest.mark.slow
def test_a_removed_store_is_not_opened_again_as_an_empty_one(storage_engine, tmp_path):
    storage = DirectoryStorage(tmp_path / "n1")
    storage.open()
    shutil.rmtree(tmp_path / "n1")
    assert not storage.almost_full()
    with pytest.raises(StorageDamaged, match="was removed"):
        storage.reopen()
    storage.replace()
    assert not storage.is_removed()
    storage.close()


@pytest.mark.slow
def test_a_store_that_is_closed_during_a_compaction_opens_again_at_once(storage_engine, tmp_path):
    storage = DirectoryStorage(tmp_path)
    rows = {b"%03d" % number: random.Random(number).randbytes(50_000) for number in range(100)}
    put(storage.open(), Family.DATA, *rows.items())
    storage.open().compact(b"0", b"1")
    storage.close()
    assert everything(storage.open(), Family.DATA) == rows
    storage.close()


def test_a_corrupt_block_is_reported_by_get_and_scan(tmp_path: Path) -> None:
    _write_table(tmp_path)
    [table] = [path for path in tmp_path.glob("*.sst") if path.stat().st_size > 100_000]
    with table.open("r+b") as file:
        file.seek(60_000)
        file.write(b"\xde\xad" * 8)
    engine = RocksEngine(tmp_path)
    for reverse in (False, True):
        with pytest.raises(StorageError, match="checksum"):
            list(engine.scan(Family.DATA, b"", b"\xff", reverse=reverse))
    with pytest.raises(StorageError, match="checksum"):
        [engine.get(Family.DATA, b"%04d" % number) for number in range(1000)]
    engine.close()


def test_similar_rows_take_a_fraction_of_their_size(tmp_path: Path) -> None:
    rows = {
        b"%06d" % number: b'{"state":{"S":"within tolerance"},"count":{"N":"%d"}}' % number
        for number in range(5000)
    }
    engine = RocksEngine(tmp_path)
    put(engine, Family.DATA, *rows.items())
    engine.close()
    assert sum(path.stat().st_size for path in tmp_path.glob("*.sst")) < 0.5 * sum(map(len, rows.values()))
    engine = RocksEngine(tmp_path)
    assert dict(engine.scan(Family.DATA, b"", b"\xff")) == rows
    engine.close()


def _write_table(path: Path) -> None:
    engine = RocksEngine(path)
    put(
        engine,
        Family.DATA,
        *((b"%04d" % number, random.Random(number).randbytes(200)) for number in range(1000)),
    )
    engine.flush_data()
    engine.close()


def test_a_path_that_is_a_file_is_refused(tmp_path: Path) -> None:
    file = tmp_path / "file"
    file.touch()
    with pytest.raises(StorageError, match="File exists"):
        DirectoryStorage(file, Durability.OS).open()


@pytest.mark.slow
def test_memory_engines_leave_no_directory_behind(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    engine = MemoryEngine()
    put(engine, Family.DATA, *((b"%04d" % number, bytes(60_000)) for number in range(1000)))  # several tables
    assert len(everything(engine, Family.DATA)) == 1000
    engine.close()
    assert list(tmp_path.iterdir()) == []


def test_memory_engines_share_nothing() -> None:
    one, other = MemoryEngine(), MemoryEngine()
    put(one, Family.DATA, (b"k", b"v"))
    assert other.get(Family.DATA, b"k") is None
    one.close()
    other.close()


def _with_three_logs(path: Path) -> RocksEngine:
    engine = RocksEngine(path)
    for key in b"a", b"b", b"c":
        engine.flush_data()  # begins a new *.log file, and `log` still needs the old one
        for family in Family:
            put(engine, family, (key, b"1"))
    return engine


@pytest.mark.slow
@pytest.mark.rocksdb
@pytest.mark.parametrize("position", range(3))
def test_the_loss_of_one_of_several_logs_is_damage(tmp_path, position):
    engine = _with_three_logs(tmp_path / "open")
    killed = shutil.copytree(tmp_path / "open", tmp_path / "killed")
    engine.close()
    sorted(killed.glob("*.log"))[position].unlink()
    for _ in range(2):
        with pytest.raises(StorageDamaged, match=r"(?i)missing"):
            RocksEngine(killed)


@pytest.mark.slow
@pytest.mark.rocksdb
def test_a_store_that_was_closed_needs_none_of_its_logs(tmp_path):
    _with_three_logs(tmp_path).close()
    for log in tmp_path.glob("*.log"):
        log.unlink()
    engine = RocksEngine(tmp_path)
    assert [len(everything(engine, family)) for family in Family] == [3, 3]
    engine.close()


@pytest.mark.rocksdb
def test_a_store_whose_creation_was_killed_opens(tmp_path):
    (tmp_path / "MANIFEST-000001").touch()  # RocksDB writes it before CURRENT
    RocksEngine(tmp_path).close()
