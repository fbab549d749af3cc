"""Reads the processes of this machine, to find the servers that a test run has started, and the descendants of `trinamo run`.

A process that has ended, or that belongs to another user, has no details.

On Linux this reads /proc, so that Trinamo need not install psutil there. Once psutil is installed, `pytest -n auto` ignores the
cores to which a container is limited.
"""

import io
import os
import sys
from collections.abc import Collection
from contextlib import suppress
from typing import Any, Final

_LISTENING: Final = "0A"  # a state in /proc/net/tcp


class ProcTable:
    """The processes of Linux."""

    def pids(self) -> list[int]:
        return [int(name) for name in _list("/proc") if name.isdigit()]

    def descendants(self, *roots: int) -> list[int]:
        """Return parents before their children."""
        parents, found = {pid: int(fields[1]) for pid in self.pids() if (fields := _stat(pid))}, list(roots)
        for each in found:  # the list grows meanwhile, so this reaches all generations
            found += [child for child, parent in parents.items() if parent == each and child not in found]
        return found[len(roots) :]

    def start_time(self, pid: int) -> object:
        """Return what tells a process from a later one with the same ID."""
        return _stat(pid)[19:20]

    def command(self, pid: int) -> str:
        return _read(f"/proc/{pid}/cmdline").replace("\0", " ")

    def has_variable(self, pid: int, name: str, value: str) -> bool:
        return f"{name}={value}" in _read(f"/proc/{pid}/environ").split("\0")

    def listener_among(self, pids: Collection[int], port: int) -> int | None:
        """Return the process that listens at a TCP port."""
        sockets = set()
        for table in "tcp", "tcp6":
            for row in map(str.split, _read(f"/proc/net/{table}").splitlines()):
                address, state, inode = row[1], row[3], row[9]
                if state == _LISTENING and address.endswith(f":{port:04X}"):
                    sockets.add(f"socket:[{inode}]")
        for pid in pids:
            for descriptor in _list(f"/proc/{pid}/fd"):
                with suppress(OSError):
                    if os.readlink(f"/proc/{pid}/fd/{descriptor}") in sockets:
                        return pid
        return None


class PsutilTable:
    """The processes of other systems, with the methods of `ProcTable`."""

    def pids(self) -> list[int]:
        import psutil

        return list(psutil.pids())

    def descendants(self, *roots: int) -> list[int]:
        return [each.pid for root in roots for each in self._detail(root, "children", recursive=True)]

    def start_time(self, pid: int) -> object:
        return self._detail(pid, "create_time")

    def command(self, pid: int) -> str:
        return " ".join(self._detail(pid, "cmdline"))

    def has_variable(self, pid: int, name: str, value: str) -> bool:
        return dict(self._detail(pid, "environ")).get(name) == value

    def listener_among(self, pids: Collection[int], port: int) -> int | None:
        for pid in pids:
            for connection in self._detail(pid, "net_connections"):
                if connection.status == "LISTEN" and connection.laddr.port == port:
                    return pid
        return None

    def _detail(self, pid: int, name: str, **options: bool) -> Any:
        import psutil

        try:
            return getattr(psutil.Process(pid), name)(**options)
        except psutil.Error, OSError:
            return ()


def process_table() -> ProcTable | PsutilTable:
    return ProcTable() if sys.platform == "linux" else PsutilTable()


def _stat(pid: int) -> list[str]:
    """Return the fields after the program's name, which may contain spaces and parentheses: state, parent, … (proc(5))."""
    return _read(f"/proc/{pid}/stat").rpartition(")")[2].split()


def _list(folder: str) -> list[str]:
    try:
        return os.listdir(folder)
    except OSError:
        return []


def _read(path: str) -> str:
    try:
        with io.FileIO(path) as file:  # tests often mock `open`
            return file.readall().decode(errors="replace")
    except OSError:
        return ""
