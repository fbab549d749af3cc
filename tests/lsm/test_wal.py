"""Claims about damage in the write-ahead log, on files that RocksDB wrote."""

import shutil
from pathlib import Path

import pytest

from lsm.engines import everything, put
from trinamo.base import StorageDamaged
from trinamo.lsm import RocksEngine
from trinamo.lsm.wal import check_wal
from trinamo.world import Family

ROWS = 600  # with 200 bytes each, four blocks of the log
LARGE = 40  # of these rows have more than a block


@pytest.fixture(scope="module")
def written(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a copy of a database as a killed process leaves it."""
    path = tmp_path_factory.mktemp("database")
    engine = RocksEngine(path / "running")
    for number in range(ROWS):
        put(engine, Family.LOG, (b"%04d" % number, b"v" * (40_000 if number % LARGE == 0 else 200)))
    shutil.copytree(path / "running", path / "killed")
    engine.close()
    return path / "killed"


def newest_log(path: Path) -> Path:
    return max(path.glob("*.log"))


def change(written: Path, path: Path, start: int, content: bytes, end: int | None = None) -> Path:
    """Return a copy of the database in whose log some bytes are replaced."""
    copy = path / "copy"
    shutil.copytree(written, copy)
    log = newest_log(copy).read_bytes()
    newest_log(copy).write_bytes(log[:start] + content + log[start + len(content) if end is None else end :])
    return copy


@pytest.mark.parametrize("share", [0.0, 0.1, 0.33, 0.5, 0.77, 0.99])
def test_damage_before_the_end_of_a_log_is_found(written: Path, tmp_path: Path, share: float) -> None:
    start = int(newest_log(written).stat().st_size * share)
    copy = change(written, tmp_path, start, b"\xde\xad" * 8)
    with pytest.raises(StorageDamaged, match="is damaged at byte"):
        RocksEngine(copy)


@pytest.mark.slow
@pytest.mark.parametrize("lost", [0, 1, 3, 150, 5_000, 33_000, 100_000])
def test_a_log_that_a_crash_cut_off_is_not_damaged(written: Path, tmp_path: Path, lost: int) -> None:
    size = newest_log(written).stat().st_size
    engine = RocksEngine(change(written, tmp_path, size - lost, b"", size))
    found = everything(engine, Family.LOG)
    engine.close()
    assert set(found) == {b"%04d" % number for number in range(len(found))}
    assert (len(found) == ROWS) is (lost == 0)


@pytest.mark.parametrize("written_bytes", [0, 1, 1_000])
def test_pages_that_a_machine_wrote_before_its_crash_may_follow_one_that_it_did_not_write(
    written: Path, tmp_path: Path, written_bytes: int
) -> None:
    page = 20 * 4_096
    check_wal(change(written, tmp_path, page + written_bytes, bytes(4_096 - written_bytes)))


def test_new_and_missing_databases_are_not_damaged(tmp_path: Path) -> None:
    check_wal(tmp_path)
    check_wal(tmp_path / "missing")
    (tmp_path / "000004.log").touch()
    check_wal(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("gap", [1, 3, 4, 7, 15, 16])
def test_the_last_sync_may_end_just_before_the_end_of_a_page(tmp_path: Path, gap: int) -> None:
    running, synced = tmp_path / "running", 4_096 - gap
    engine = RocksEngine(running)

    def append(key: bytes, size: int) -> int:
        put(engine, Family.LOG, (key, b"v" * size))
        return newest_log(running).stat().st_size

    first, second = append(b"a", 200), append(b"b", 200)
    assert append(b"c", 200 + synced - second - (second - first)) == synced
    append(b"d", 200)
    append(b"e", 200)
    failed = change(running, tmp_path / "failed", synced, bytes(gap))
    engine.close()
    if gap < 4:  # so few zeros may be part of the checksum of a damaged record
        with pytest.raises(StorageDamaged):
            check_wal(change(failed, tmp_path / "damaged", synced + 100, b"?"))
    engine = RocksEngine(failed)
    found = everything(engine, Family.LOG)
    engine.close()
    assert set(found) == {b"a", b"b", b"c"}
