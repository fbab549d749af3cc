"""What a node's directory has besides its store: a user's files, and its permissions. Functions raise `OSError`."""

import os
import shutil
import sys
from contextlib import suppress
from pathlib import Path

from trinamo.base import StorageError
from trinamo.lsm.store_files import CURRENT, EngineName, engine_of, is_file_of
from trinamo.world.files import sync_directory


def check_other_files(store: Path, target: EngineName) -> None:
    """Raise `StorageError` if a user's file would have no place in a store of the engine `target`."""
    misplaced = [each for each in _other_files(store) if is_file_of(target, each.name)]
    inner = (store / CURRENT).glob("*")
    misplaced += [each for each in inner if not is_file_of("portable", f"{CURRENT}/{each.name}")]
    if misplaced:
        raise StorageError(f"{misplaced[0]} is not part of the store, and is in the way: move it elsewhere")


def copy_other_files(old: Path, new: Path) -> None:
    """Give the directory `new` the user's files and the permissions of `old`. The caller must sync `new`."""
    for entry in _other_files(old):
        _copy(entry, new / entry.name)
    _copy_permissions(old, new)


def _other_files(store: Path) -> list[Path]:
    engine = engine_of(store) or "rocksdb"
    return [each for each in store.iterdir() if not is_file_of(engine, each.name)]


def _copy(source: Path, target: Path) -> None:
    if source.is_symlink():
        target.symlink_to(source.readlink())
        return
    if source.is_dir():
        target.mkdir()
        for entry in source.iterdir():
            _copy(entry, target / entry.name)
        sync_directory(target)
    else:
        shutil.copyfile(source, target)
        with target.open("ab") as file:
            os.fsync(file)
    _copy_permissions(source, target)


def _copy_permissions(source: Path, target: Path) -> None:
    if sys.platform != "win32":
        with suppress(PermissionError):  # this user may not be in that group
            os.chown(target, -1, source.stat().st_gid)
    shutil.copystat(source, target)
