"""Chooses the engine of data in memory: RocksDB if it can be imported, otherwise the portable engine.

The variable TRINAMO_STORAGE_ENGINE overrides the choice. A data directory always needs RocksDB.
"""

import functools
import os
from typing import Final, Literal

from trinamo.base import StorageError
from trinamo.base.log import Logger
from trinamo.lsm import rocks
from trinamo.lsm.portable import PortableEngine

VARIABLE: Final = "TRINAMO_STORAGE_ENGINE"

EngineName = Literal["rocksdb", "portable"]

_log = Logger("trinamo.lsm")


def choose_engine(*, on_disk: bool = False) -> EngineName:
    """Return the name of the engine to use. Raises `StorageError` if that engine is not available."""
    wanted = os.environ.get(VARIABLE, "")
    if wanted not in ("", "rocksdb", "portable"):
        raise StorageError(f"{VARIABLE} must be rocksdb or portable, not {wanted!r}")
    if on_disk or wanted == "rocksdb":
        rocks.require_rocksdb("--data" if on_disk else f"{VARIABLE}=rocksdb")
        return "rocksdb"
    return "portable" if wanted == "portable" or rocks.IMPORT_ERROR is not None else "rocksdb"


def open_in_memory() -> rocks.RocksEngine | PortableEngine:
    """Return an empty engine of the chosen kind."""
    if choose_engine() == "rocksdb":
        return rocks.RocksEngine(None)
    if not (os.environ.get(VARIABLE) or rocks.is_missing()):  # a missing package is normal on some platforms
        _report_broken_import()
    return PortableEngine()


@functools.cache
def _report_broken_import() -> None:
    """Warn once in a process."""
    _log.warning("rocksdict cannot be imported, so the portable engine is used", exc_info=rocks.IMPORT_ERROR)
