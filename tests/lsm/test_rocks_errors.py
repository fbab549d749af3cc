"""RocksDB's errors are only texts. What they mean is read from their status, never from a word that a path may contain too."""

import shutil
from pathlib import Path

import pytest

from lsm.engines import everything, put
from trinamo.base import StorageDamaged, StorageError
from trinamo.lsm import RocksEngine
from trinamo.world import Family

ROWS = {b"%04d" % number: bytes(50) for number in range(40)}


def _write(path: Path) -> None:
    engine = RocksEngine(path)
    put(engine, Family.DATA, *ROWS.items())
    engine.close()


def test_a_flipped_bit_in_the_index_or_footer_of_a_table_file_is_damage(tmp_path: Path) -> None:
    _write(tmp_path / "whole")
    [table] = (tmp_path / "whole").glob("*.sst")
    found = 0
    for position in range(-1, -200, -7):
        copy = shutil.copytree(tmp_path / "whole", tmp_path / str(position))
        content = bytearray(table.read_bytes())
        content[position] ^= 4
        (copy / table.name).write_bytes(content)
        try:
            engine = RocksEngine(copy)
        except StorageDamaged:
            found += 1
        else:  # the footer has padding
            assert everything(engine, Family.DATA) == ROWS
            engine.close()
    assert found > 20


def test_a_missing_file_is_damage_also_in_a_directory_named_like_a_lock(tmp_path: Path) -> None:
    path = tmp_path / "While lock file"
    _write(path)
    next(path.glob("MANIFEST-*")).unlink()
    with pytest.raises(StorageDamaged, match="MANIFEST"):
        RocksEngine(path)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["Corruption", "No such file or directory", "clock"])
def test_another_error_is_neither_damage_nor_a_lock_whatever_the_directory_is_called(
    tmp_path: Path, name: str
) -> None:
    """A store that counts as damaged is replaced."""
    path = tmp_path / name
    _write(path)
    (path / "LOCK").unlink()
    (path / "LOCK").mkdir()
    with pytest.raises(StorageError, match="Is a directory") as raised:
        RocksEngine(path)
    assert not isinstance(raised.value, StorageDamaged)


def test_a_directory_that_this_process_has_open_is_in_use(tmp_path: Path) -> None:
    engine = RocksEngine(tmp_path)
    with pytest.raises(StorageError, match="is in use"):
        RocksEngine(tmp_path)
    engine.close()
