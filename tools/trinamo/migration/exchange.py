"""Exchanges the directories of all nodes for new ones, so that the process may end between any two steps.

    DIR/trinamo-migration/new/n1, …    the new stores
    DIR/trinamo-migration/old/n1, …    the old ones, after they have left DIR
    DIR/trinamo-migration/nodes        one line for each node: its name, and `damaged` if its old directory is to be kept

1. `nodes` exists only while the new stores are complete and durable.
2. The exchange is committed when the first new store is in DIR. Until then the earlier version still opens DIR and may
   change it, so an interrupted exchange is undone. Afterwards that version refuses DIR, and the exchange is finished.
3. Old stores are deleted only when all new ones are durably in DIR.
4. A new store gets the old one's permissions, and a copy of the files that its engine has not written.
"""

import os
import shutil
import sys
from collections.abc import Collection, Sequence
from pathlib import Path

from trinamo.lsm.formats import MIGRATION_DIRECTORY
from trinamo.migration.other_files import copy_other_files
from trinamo.world.files import sync_directory


class Exchange:
    """The exchange of the stores in the data directory `path`. Methods raise `OSError`."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._work = path / MIGRATION_DIRECTORY
        self._old, self._list = self._work / "old", self._work / "nodes"
        self.new = self._work / "new"

    def begin(self) -> None:
        """Create the directory `new`."""
        # Until the commit, the new stores lack the permissions of the old ones. On Windows they would keep these.
        self._work.mkdir(0o777 if sys.platform == "win32" else 0o700, exist_ok=True)
        self.new.mkdir()
        self._old.mkdir()

    def commit(self, nodes: Sequence[str], damaged: Collection[str]) -> None:
        """Put the stores in `new`, whose files are durable, in the place of the old ones."""
        for node in nodes:
            if node not in damaged and (self._path / node).is_dir():
                copy_other_files(self._path / node, self.new / node)
        draft = self._work / "nodes.tmp"
        with draft.open("w", encoding="utf-8") as file:
            file.writelines(f"{node} damaged\n" if node in damaged else f"{node}\n" for node in nodes)
            file.flush()
            os.fsync(file)
        _sync(*(self.new / node for node in nodes), self.new, self._work, self._path)
        _move(draft, self._list)
        self._finish()

    def recover(self) -> None:
        """Finish an exchange that was committed, and undo any other."""
        if self._list.exists():
            first = self._list.read_text(encoding="utf-8").split()[0]
            if not (self.new / first).exists():
                self._finish()
                return
            if (self._old / first).exists():
                _move(self._old / first, self._path / first)
        self._clean()

    def _finish(self) -> None:
        lines = [line.split() for line in self._list.read_text(encoding="utf-8").splitlines()]
        for node, *_ in lines:
            if (self.new / node).exists():
                if (self._path / node).exists():
                    _move(self._path / node, self._old / node)
                _move(self.new / node, self._path / node)
        for node, *damaged in lines:
            if damaged and (self._old / node).exists():
                shutil.rmtree(self._path / f"{node}.damaged", ignore_errors=True)
                _move(self._old / node, self._path / f"{node}.damaged")
        self._clean()

    def _clean(self) -> None:
        if self._list.exists():
            self._list.unlink()
            _sync(self._work)
        if self._work.exists():
            shutil.rmtree(self._work)


def _move(source: Path, target: Path) -> None:
    """Rename durably. It fails if `target` is a directory with files."""
    source.rename(target)
    _sync(target.parent, source.parent)


def _sync(*directories: Path) -> None:
    for directory in directories:
        sync_directory(directory)
