"""Claims about spools."""

import os
from pathlib import Path
from types import SimpleNamespace

import pytest

from trinamo.base import StorageError
from trinamo.world.spool import MEMORY_MAX, Spool


@pytest.mark.parametrize("size", [1, MEMORY_MAX])
def test_readers_and_the_writer_may_take_turns(size: int, tmp_path: Path) -> None:
    spool, records = Spool(tmp_path), [b"a" * size, b"", b"b"]
    for record in records:
        spool.append(record)
    reader = spool.read(0, spool.end)
    assert next(reader) == records[0]
    spool.append(b"c")
    assert list(spool.read(0, spool.end)) == [*records, b"c"]
    assert list(reader) == records[1:]
    assert not list(tmp_path.iterdir())


def test_only_a_large_spool_needs_its_directory(tmp_path: Path) -> None:
    spool = Spool(tmp_path / "missing")
    spool.append(b"small")
    with pytest.raises(StorageError, match="could not be written"):
        spool.append(bytes(MEMORY_MAX))


def test_a_spool_leaves_the_last_space_of_a_disk_to_the_stores(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "statvfs", lambda _: SimpleNamespace(f_blocks=1 << 30, f_bavail=1, f_frsize=4096))
    spool = Spool(tmp_path)
    spool.append(b"small")
    with pytest.raises(StorageError, match="almost full"):
        spool.append(bytes(MEMORY_MAX))
