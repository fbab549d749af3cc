"""A migration that meets damage, a full disk or another process: one line, and nothing is lost."""

import resource
import shutil
import signal
import subprocess
import sys
import tracemalloc
from collections.abc import Callable
from pathlib import Path

import cbor2
import pytest
from trio.testing import MockClock

from migration.directories import assert_whole, files, rows, unpack
from trinamo.base import StorageDamaged, StorageError
from trinamo.lsm import RocksEngine
from trinamo.migration import format1, migrate
from trinamo.world import Family

pytestmark = pytest.mark.rocksdb

DEV = [sys.executable, "-m", "trinamo.cli.main", "dev", "--host", "127.0.0.1", "--port", "0", "--data"]


def _flip(file: Path, share: float) -> None:
    content = bytearray(file.read_bytes())
    content[int(len(content) * share)] ^= 1
    file.write_bytes(content)


def _largest(node: Path, pattern: str) -> Path:
    return max(node.glob(pattern), key=lambda file: file.stat().st_size)


def _flip_rows(node: Path) -> None:
    """RocksDB opens such a store, and finds the damage when the block is read."""
    for file in node.glob("*.sst"):
        for share in (0.05, 0.1, 0.2, 0.3, 0.4):
            _flip(file, share)


def _empty(node: Path) -> None:
    shutil.rmtree(node)
    node.mkdir()


DAMAGES: dict[str, Callable[[Path], None]] = {
    "rows": _flip_rows,
    "write-ahead log": lambda node: _flip(_largest(node, "*.log"), 0.5),
    "missing file": lambda node: _largest(node, "*.sst").unlink(),
    "empty directory": _empty,
}


@pytest.mark.slow
@pytest.mark.parametrize("damage", DAMAGES)
async def test_the_data_of_a_damaged_node_comes_from_the_others(
    damage: str, tmp_path: Path, autojump_clock: MockClock
) -> None:
    """n1 has missed the last writes, so only n3 has them now."""
    directory = unpack("format1-killed", tmp_path)
    DAMAGES[damage](directory.path / "n2")
    before = files(directory.path / "n2")
    lines: list[str] = []
    migrate(directory.path, lines.append)
    assert len([line for line in lines if line.startswith("n2 was damaged")]) == 1
    assert files(directory.path / "n2.damaged") == before
    await assert_whole(directory)


@pytest.mark.slow
@pytest.mark.parametrize("node", ["n1", "n3"])
async def test_a_missing_node_is_written_again(node: str, tmp_path: Path, autojump_clock: MockClock) -> None:
    directory = unpack("format1-killed", tmp_path)
    shutil.rmtree(directory.path / node)
    await assert_whole(directory)
    assert (directory.path / node).exists()


@pytest.mark.parametrize("damage", DAMAGES)
def test_damage_of_most_nodes_is_refused_and_changes_nothing(damage: str, tmp_path: Path) -> None:
    path = unpack("format1-killed", tmp_path).path
    for node in ("n2", "n3"):
        DAMAGES[damage](path / node)
    before = files(path)
    with pytest.raises(
        StorageDamaged, match=r"no data was lost: the data of n2 \(.*\) and n3 \(.*\) is damaged"
    ):
        migrate(path, lambda _line: None)
    assert files(path) == before


def test_stores_of_different_formats_are_refused(tmp_path: Path) -> None:
    path, other = (
        unpack("format1-stopped", tmp_path / "1").path,
        unpack("format4-stopped", tmp_path / "4").path,
    )
    shutil.rmtree(path / "n3")
    (other / "n3").rename(path / "n3")
    with pytest.raises(StorageError, match="n3 has format 4, but other nodes have 1"):
        migrate(path, lambda _line: None)


def _error_of_dev(path: Path, prepare: Callable[[], None] | None = None) -> str:
    ended = subprocess.run([*DEV, str(path)], capture_output=True, text=True, check=False, preexec_fn=prepare)
    assert (ended.returncode > 0, ended.stdout) == (True, "")
    [error] = [line for line in ended.stderr.splitlines() if not line.startswith("migrating ")]
    return error


@pytest.mark.slow
def test_a_directory_that_the_old_release_has_open_is_left_alone(tmp_path: Path) -> None:
    path = unpack("format1-stopped", tmp_path).path
    engine = RocksEngine(path / "n2")
    assert _error_of_dev(path).endswith("no data was lost: it is in use by another process")
    engine.close()


@pytest.mark.slow
@pytest.mark.parametrize("size_max", [0, 20_000])
async def test_a_write_that_fails_is_one_line_and_changes_nothing(
    size_max: int, tmp_path: Path, autojump_clock: MockClock
) -> None:
    directory = unpack("format1-killed", tmp_path)
    path = directory.path
    before = files(path)
    error = _error_of_dev(path, lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (size_max, size_max)))
    assert "File too large" in error
    assert files(path) == before
    await assert_whole(directory)


@pytest.mark.slow
def test_the_last_space_of_a_disk_is_not_used(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = unpack("format1-killed", tmp_path).path
    before = files(path)
    monkeypatch.setattr("trinamo.migration.stores.is_almost_full", lambda _path: True)
    with pytest.raises(StorageError, match=r"almost full; the migration needs about 67\.\d MB of free space"):
        migrate(path, lambda _line: None)
    assert files(path) == before


def _grow(path: Path, count: int) -> None:
    """Add items of 10 KB with a binary value to a partition of the single node."""
    engine = RocksEngine(path / "n1")
    replica = next(each for number in range(2, 9) if (each := format1.Replica.find(engine, number)))
    value = format1.HEADER.pack(1, 0, 0, 10_001) + cbor2.dumps({"b": {"B": bytes(10_000)}})
    for number in range(count):
        batch = engine.batch(Family.DATA)
        batch.put(replica.keyspace.to_bytes(8) + bytes([format1.ITEM]) + number.to_bytes(16), value)
        engine.write(batch)
    engine.close()


@pytest.mark.slow
def test_a_large_directory_shows_progress_and_takes_little_memory(tmp_path: Path) -> None:
    path = unpack("format1-one-node", tmp_path).path
    _grow(path, 3_000)
    lines: list[str] = []
    tracemalloc.start()
    try:
        migrate(path, lines.append)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak < 2 << 20
    assert [line.split()[0] for line in lines] == ["migrating", "migrated", "migrated"]
    assert "rows, about" in lines[1]
    assert sum(len(value) > 13_000 for value in rows(path).values()) == 3_000


@pytest.mark.slow
@pytest.mark.parametrize("flags", [[], ["--processes"]], ids=str)
def test_dev_migrates_before_it_is_ready(flags: list[str], tmp_path: Path) -> None:
    path = unpack("format1-stopped", tmp_path).path
    with subprocess.Popen(
        [*DEV, str(path), *flags], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as dev:
        assert dev.stdout is not None
        ready = dev.stdout.readline()
        dev.send_signal(signal.SIGTERM)
        errors = dev.communicate()[1].splitlines()
    assert (ready.startswith("trinamo ready"), dev.returncode) == (True, 0)
    assert errors[0].startswith(f"migrating {path} from format 1")
    assert errors[1] == f"migrated {path}"
