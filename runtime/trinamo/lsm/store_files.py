"""What the names of files say about a data directory: its stores, their engines, and missing files."""

import os
import re
from pathlib import Path
from typing import Final, Literal

from trinamo.base import StorageDamaged
from trinamo.base.log import Logger

EngineName = Literal["rocksdb", "portable"]

NODE_NAME: Final = re.compile(r"n[1-9][0-9]{0,8}")
LOCK: Final = "LOCK"
CURRENT: Final = "CURRENT"
"""A file of RocksDB, and a directory of the portable engine."""
PORTABLE: Final = "PORTABLE"
"""Marks a store of the portable engine."""
UNFLUSHED: Final = "UNFLUSHED"
"""Marks a RocksDB store that is open, or was not closed cleanly. Such a store needs its write-ahead log."""

_AFTER_CURRENT: Final = re.compile(rf"[0-9]+\.(sst|log)|OPTIONS-[0-9]+|{UNFLUSHED}")
_FILES_OF: Final[dict[EngineName, re.Pattern[str]]] = {
    "rocksdb": re.compile(
        rf"{LOCK}|{CURRENT}|{UNFLUSHED}|IDENTITY|LOG(\.old\.[0-9]+)?|rocksdict-config\.json"
        r"|[0-9]{6,}\.(sst|log|dbtmp)|(MANIFEST|OPTIONS)-[0-9]+(\.dbtmp)?"
    ),
    "portable": re.compile(
        rf"{LOCK}|{PORTABLE}|{CURRENT}(\.new)?(/(log|data)\.sqlite(-wal|-shm|-journal)?)?"
    ),
}

_log = Logger("trinamo.lsm")


def find_stores(path: Path) -> list[str]:
    """Return the nodes that have a store in a data directory, in order. Raises `OSError`."""
    names = [entry.name for entry in path.iterdir() if NODE_NAME.fullmatch(entry.name)]
    return sorted(names, key=lambda name: int(name[1:]))


def engine_of(store: Path) -> EngineName | None:
    """Return the engine that wrote a store, None if the store is new. Raises `OSError`."""
    names = os.listdir(store) if store.is_dir() else []
    if PORTABLE in names or (store / CURRENT).is_dir():
        return "portable"
    if CURRENT in names or any(map(_AFTER_CURRENT.fullmatch, names)):
        return "rocksdb"
    return None


def is_file_of(engine: EngineName, path: str) -> bool:
    """Return whether an engine may write a file or directory. `path` is relative to the store, with forward slashes."""
    return _FILES_OF[engine].fullmatch(path) is not None


def check_rocksdb_files(store: Path, *, quiet: bool) -> None:
    """Raise `StorageDamaged` if a store lacks a file that RocksDB would silently create again. Raises `OSError`."""
    if engine_of(store) != "rocksdb":
        return
    if not (store / CURRENT).exists():
        raise StorageDamaged(f"{store / CURRENT} is missing")
    if any(store.glob("*.log")):
        return
    if (store / UNFLUSHED).exists():
        raise StorageDamaged(f"the write-ahead log {store / '*.log'} is missing")
    if not quiet:  # releases up to 0.6.0 left no mark, and a store that they closed cleanly must still open
        _log.warning(
            "the *.log files are missing; the last writes are lost unless the server stopped cleanly",
            store=str(store),
        )
