"""Keeps a file of items that an export without items is about to replace.

Such an export is right if the table has become empty. But it is also what typing `export` for `import` does to a dump.
"""

import itertools
import os
import shutil
from contextlib import suppress
from pathlib import Path

import attrs

from trinamo.formats.errors import FileError
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.csv_files import Dialect
from trinamo.item_files.files import reading
from trinamo.item_files.sources import read_file


def keep_if_it_has_items(path: Path, kind: str, dialect: Dialect, options: ReadOptions) -> Path | None:
    """Copy a file to a new name, unless it is missing or has no items. Return the copy. Raises `FileError`."""
    if str(path) == "-" or not os.path.isfile(path) or _has_no_items(path, kind, dialect, options):
        return None
    endings = itertools.chain([".bak"], (f".{number}.bak" for number in itertools.count(2)))
    kept = next(each for ending in endings if not os.path.lexists(each := Path(f"{path}{ending}")))
    try:
        shutil.copy2(path, kept)
    except OSError as error:
        with suppress(OSError):
            kept.unlink()
        raise FileError(
            f"the export has no items, and cannot keep {path} as {kept}: {error.strerror or error}"
        ) from None
    return kept


def _has_no_items(path: Path, kind: str, dialect: Dialect, options: ReadOptions) -> bool:
    """Return False also if the reader rejects the file or skips a part of it."""
    skipped: list[str] = []
    try:
        with reading(path, lambda _: None) as file:
            changes = read_file(file, str(path), kind, dialect, attrs.evolve(options, warn=skipped.append))
            return next(changes, None) is None and not skipped
    except FileError:
        return False
