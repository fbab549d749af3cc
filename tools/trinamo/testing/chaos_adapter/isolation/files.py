"""Removes the files that a repeat has created in its test's `tmp_path`. Other files may be open, so they are left alone."""

from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import Final

import pytest

PATHS_MAX: Final = 1_000  # the folder is listed before each run


def temporary_folder(item: pytest.Function) -> Path | None:
    """Return the test's `tmp_path`, unless the project has overridden that fixture with a folder of its own."""
    folder, factory = item.funcargs.get("tmp_path"), item.funcargs.get("tmp_path_factory")
    if isinstance(folder, Path) and isinstance(factory, pytest.TempPathFactory):
        return folder if folder.parent == factory.getbasetemp() else None
    return None


class NewFiles:
    """The files that appear in a folder after this object is created. A folder with too many entries is left alone."""

    def __init__(self, folder: Path | None) -> None:
        self._known = set(islice(folder.rglob("*"), PATHS_MAX)) if folder else set()
        self._folder = folder if len(self._known) < PATHS_MAX else None

    def remove(self) -> None:
        if self._folder is None:
            return
        # In reverse order, the entries of a folder come before the folder itself.
        for path in sorted(set(self._folder.rglob("*")) - self._known, reverse=True):
            with suppress(OSError):  # a control run then shows whether the file matters
                if path.is_dir() and not path.is_symlink():
                    path.rmdir()
                else:
                    path.unlink()
