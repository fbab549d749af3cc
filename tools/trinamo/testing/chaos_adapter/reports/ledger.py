"""Files in which the processes of a run note their progress and their held reports, for the process that has started them.

A worker of pytest-xdist can die during the second pass. Its controller then still knows the results of the ordinary run, and
the test at which it died. This module does not import pytest, because `trinamo run` reads the progress too.
"""

import os
from collections.abc import Iterator
from contextlib import suppress
from os import close, write  # a test may replace those of `os`
from pathlib import Path
from typing import Any, Final

import orjson

from trinamo.testing.chaos_adapter.reports.progress import Status

STATUS_SIZE: Final = 1_024  # a status is overwritten in place


class Ledger:
    """The two files of one process: NAME.status has its progress, and NAME.held has a line of JSON for each call of `hold`.

    Without a `folder`, or on another machine, it notes only the status, in memory.
    """

    def __init__(self, folder: Path | None, name: str) -> None:
        self.status: Status | None = None
        self._files: dict[str, int] = {}
        with suppress(OSError):
            for kind in ("status", "held") if folder else ():
                assert folder is not None
                folder.mkdir(exist_ok=True)
                self._files[kind] = os.open(folder / f"{name}.{kind}", os.O_WRONLY | os.O_CREAT, 0o600)

    @property
    def is_shared(self) -> bool:
        return bool(self._files)

    def close(self) -> None:
        while self._files:
            close(self._files.popitem()[1])

    def set_status(self, status: Status) -> None:
        self.status = status
        if "status" in self._files:
            os.lseek(self._files["status"], 0, os.SEEK_SET)
            # Keep only the end of the test's name, so that the status fits its size even if JSON escapes every byte.
            present = status.present.encode(errors="replace")[-STATUS_SIZE // 8 :].decode(errors="replace")
            self._write(
                "status", orjson.dumps([status.done, status.total, present, status.unit]).ljust(STATUS_SIZE)
            )

    def hold(self, test: str, reports: list[Any]) -> None:
        """Note the serialized reports of a test. An empty list says that they have been published."""
        if "held" in self._files:
            with suppress(TypeError):  # if the worker dies, the run then fails without this result
                self._write("held", orjson.dumps([test, reports], default=str) + b"\n")

    def _write(self, kind: str, content: bytes) -> None:
        with suppress(OSError):  # a full disk must not fail the tests
            write(self._files[kind], content)


def status_in(folder: Path, name: str = "*") -> Status | None:
    """Return the sum over the processes that have begun their second pass."""
    found = [Status(*each) for path in sorted(folder.glob(f"{name}.status")) for each in _entries(path)]
    present = next((each.present for each in found if each.present), "")
    return (
        Status(sum(each.done for each in found), sum(each.total for each in found), present, found[0].unit)
        if found
        else None
    )


def held_in(folder: Path, name: str) -> list[Any]:
    """Return the serialized reports that a process has not published."""
    # A later line for the same test replaces the earlier one, so a published test ends up with an empty list.
    tests = {test: reports for test, reports in _entries(folder / f"{name}.held")}  # noqa: C416  # they are lists
    return [each for reports in tests.values() for each in reports]


def _entries(path: Path) -> Iterator[Any]:
    """Yield the JSON value of each line. The last line may be unfinished, and is then left out."""
    with suppress(OSError, ValueError):
        yield from map(orjson.loads, path.read_bytes().splitlines())
