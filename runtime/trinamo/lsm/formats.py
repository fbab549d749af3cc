"""The format number of a store, and what this version does with other numbers (docs/reference/upgrading.md)."""

import os
from contextlib import closing, suppress
from pathlib import Path
from typing import Final

from trinamo.base import StorageError
from trinamo.lsm.layout import FORMAT as FORMAT
from trinamo.lsm.layout import FORMAT_KEY
from trinamo.lsm.rocks import RocksEngine
from trinamo.lsm.store_files import engine_of
from trinamo.lsm.store_files import find_stores as find_stores
from trinamo.world import Engine, Family

SUBSETS: Final = frozenset({4, 5, 6, 7})
"""Earlier formats whose stores are valid in `FORMAT` as they are. Such a store gets the new number when it is opened."""
MIGRATED: Final = frozenset({1})
"""Earlier formats that `trinamo.migration` rewrites."""
MIGRATION_DIRECTORY: Final = "trinamo-migration"


def check_format(engine: Engine) -> None:
    """Refuse a store of another format. A new one gets its format here; the next durable write includes that."""
    found = format_of(engine)
    if found == FORMAT:
        return
    if not (found in SUBSETS or (found is None and _is_empty(engine))):
        name = "unknown" if found is None else found
        raise StorageError(f"data directory has format {name}, this version reads {FORMAT}: {_advice(found)}")
    batch = engine.batch(Family.LOG)
    batch.put(FORMAT_KEY, FORMAT.to_bytes(4, "big"))
    engine.write(batch)
    if found is not None:
        engine.sync()  # `data` has no write-ahead log, so its new rows could otherwise survive the number


def format_of(engine: Engine) -> int | None:
    """Return the format of a store, None if it has none."""
    found = engine.get(Family.LOG, FORMAT_KEY)
    return None if found is None else int.from_bytes(found, "big")


def needs_migration(path: Path) -> bool:
    """Return whether a data directory has stores to rewrite, or a migration that was interrupted."""
    return os.path.exists(path / MIGRATION_DIRECTORY) or find_format(path) in MIGRATED


def find_format(path: Path) -> int | None:
    """Return the format of the first readable RocksDB store in a data directory, without changing any."""
    with suppress(OSError):  # here and below: what is wrong is reported when the stores are opened
        for node in find_stores(path):
            if engine_of(path / node) != "rocksdb":
                continue
            with suppress(StorageError), closing(RocksEngine(path / node, read_only=True)) as engine:
                if (found := format_of(engine)) is not None:
                    return found
    return None


def _is_empty(engine: Engine) -> bool:
    return all(next(engine.scan(family, b"", b"\xff" * 9), None) is None for family in Family)


def _advice(found: int | None) -> str:
    if found is None:
        return "it does not contain Trinamo data; choose another directory"
    if found > FORMAT:
        return "a newer version of Trinamo wrote it; upgrade Trinamo, or choose another directory"
    if found in MIGRATED:
        return "`trinamo dev --data` migrates it, if the directories of all nodes have this format"
    return "no release had that format; run `trinamo export` with the version that wrote it, and `trinamo import` with this one"
