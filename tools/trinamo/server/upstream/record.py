"""The record of what a run has created at an engine. It survives a crash of the process and of the machine.

It is a file of JSON lines in `$XDG_STATE_HOME/trinamo/runs`, named by a hash of its scope and the id of its run:

    {"table": "orders", "id": null}      before the request that creates it
    {"table": "orders", "id": "7c0e…"}   after the answer
    {"table": "orders", "id": "7c0e…", "import": "arn:…"}
    {"backup": "arn:…"}
    {"gone": "orders"}                   a table or a backup

1. A line is on the disk before its request is sent. A torn line does not count.
2. A run holds a lock on its file. So a file without a lock is that of a run that has crashed.
"""

import hashlib
import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO, Final

import orjson

from trinamo.world.files import remove_locked, sync_directory, try_lock

_SUFFIX: Final = ".jsonl"


class Record:
    """The tables and backups of one run. Methods raise `OSError`."""

    def __init__(self, path: Path, file: BinaryIO) -> None:
        self.path = path
        self.run = path.stem.partition("-")[2]
        self.tables: dict[str, str | None] = {}
        """The id of each table by its name, None as long as no answer has confirmed its creation."""
        self.imports: dict[str, str] = {}
        """The ARN of the import that creates a table, by the table's name."""
        self.backups: set[str] = set()
        self.unseen_until: dict[str, float] = {}
        """Until when the engine may not describe a new table, by the monotonic clock. It is not stored."""
        self._file = file

    def __repr__(self) -> str:
        return f"<Record {self.run} tables={len(self.tables)} backups={len(self.backups)}>"

    @classmethod
    def create(cls, directory: Path, scope: str, run: str) -> Record | None:
        """Return None if another run has taken the new file for abandoned, before it was locked."""
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        path = directory / f"{_hashed(scope)}-{run}{_SUFFIX}"
        file = path.open("xb", buffering=0)
        # That run may even have used the file and ended.
        if not try_lock(file) or os.fstat(file.fileno()).st_size > 0:
            file.close()
            return None
        sync_directory(directory)
        return cls(path, file)

    @classmethod
    def abandoned(cls, directory: Path, scope: str) -> Iterator[Record]:
        """Yield the records of crashed runs, each with its lock."""
        for path in sorted(directory.glob(f"{_hashed(scope)}-*{_SUFFIX}")):
            try:
                file = path.open("r+b", buffering=0)
            except FileNotFoundError:
                continue
            if not try_lock(file):
                file.close()
                continue
            record = cls(path, file)
            for line in file.read().splitlines():
                with suppress(orjson.JSONDecodeError, KeyError, TypeError):
                    record._apply(orjson.loads(line))
            yield record

    @property
    def is_empty(self) -> bool:
        return not self.tables and not self.backups

    def set_table(self, name: str, id_: str | None, import_arn: str | None = None) -> None:
        self._append({"table": name, "id": id_} | ({"import": import_arn} if import_arn else {}))

    def add_backup(self, arn: str) -> None:
        self._append({"backup": arn})

    def forget(self, name: str) -> None:
        """Forget a table, or the backup with this ARN."""
        if name in self.tables or name in self.backups:
            self._append({"gone": name})
        if self.is_empty:
            self._file.truncate(0)
            self._file.seek(0)

    def close(self, *, discard: bool = False) -> None:
        """Release the lock. The file stays for a later run, unless it is empty or discarded."""
        if not self._file.closed and (discard or self.is_empty):
            remove_locked(self._file, self.path)
        self._file.close()

    def _append(self, entry: dict[str, Any]) -> None:
        line = b"\n" + orjson.dumps(entry)  # the line before may be torn
        if self._file.write(line) != len(line):
            raise OSError("the disk is full")
        os.fsync(self._file.fileno())
        self._apply(entry)

    def _apply(self, entry: dict[str, Any]) -> None:
        if "table" in entry:
            self.tables[entry["table"]] = entry["id"]
            if "import" in entry:
                self.imports[entry["table"]] = entry["import"]
        elif "backup" in entry:
            self.backups.add(entry["backup"])
        else:
            self.tables.pop(entry["gone"], None)
            self.imports.pop(entry["gone"], None)
            self.unseen_until.pop(entry["gone"], None)
            self.backups.discard(entry["gone"])


def default_directory() -> Path:
    state = os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state")
    return Path(state, "trinamo", "runs")


def _hashed(scope: str) -> str:
    return hashlib.sha256(os.fsencode(scope)).hexdigest()[:16]
