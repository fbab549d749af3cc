"""Notices edits of the files of `--init`. A server reads them only at its start, and only a new table gets the seeds."""

import hashlib
import os
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from trinamo.server.init.tables import InitialTable


def file_versions(paths: Iterable[Path], tables: Sequence[InitialTable]) -> dict[str, str]:
    """Return the present version of each file among the `paths`, and of the files that declare the tables and their items."""
    names = [*map(str, paths), *(name for table in tables for name in (table.source.name, *table.seed_files))]
    return {os.path.normpath(name): _version(name) for name in names if os.path.isfile(name)}


def edited_files(versions: Mapping[str, str]) -> list[str]:
    """Return the files that no longer have their versions."""
    return [
        name
        for name, version in versions.items()
        if _version(name) not in (version, "")  # a script may remove its files after the start
    ]


def digest_of_seeds(table: InitialTable) -> str:
    """Return a text that changes with the table's initial items."""
    return hashlib.sha256(ascii(list(table.items)).encode()).hexdigest()[:16]


def _version(name: str) -> str:
    try:
        status = os.stat(name)
    except OSError:
        return ""
    return f"{status.st_mtime_ns} {status.st_size}"
