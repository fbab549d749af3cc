"""Finds the processes that a command has started. They share our process group, so a signal to the group would reach others too."""

import os
import subprocess
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

TOOL_WAIT_S: Final = 10.0  # for a program of the system that lists or ends processes


class Process(NamedTuple):
    """`began` tells a process from a later one with the same ID."""

    pid: int
    began: str


def descendants_of(pid: int) -> list[Process]:
    """Return parents before their children. The list is empty if the system does not show its processes."""
    parents, found = dict(_processes()), [Process(pid, "")]
    for each in found:  # the list grows meanwhile, so this reaches all generations
        found += [child for child, parent in parents.items() if parent == each.pid and child not in found]
    return found[1:]


def signal_survivors(processes: Collection[Process], number: int) -> None:
    """Send the signal `number` to those of the processes that are still running."""
    running = dict(_processes()) if processes else {}
    for each in processes:
        if each in running:
            with suppress(OSError):  # it has just ended
                os.kill(each.pid, number)


def _processes() -> Iterator[tuple[Process, int]]:
    """Yield each process with the ID of its parent. Small Linux images have no `ps`, and macOS has no /proc."""
    if Path("/proc/self/stat").exists():
        for folder in Path("/proc").glob("[0-9]*"):
            with suppress(OSError, IndexError):
                # The program's name is in parentheses, and may contain spaces. After it, index 1 is the parent's ID, and
                # index 19 is the start time (proc(5)).
                fields = (folder / "stat").read_bytes().rpartition(b")")[2].split()
                yield Process(int(folder.name), fields[19].decode()), int(fields[1])
    elif os.name == "posix":
        with suppress(OSError, ValueError, subprocess.TimeoutExpired):
            command = ["ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "lstart="]
            for line in subprocess.run(
                command,
                capture_output=True,
                encoding="utf-8",
                errors="replace",
                check=False,
                timeout=TOOL_WAIT_S,
            ).stdout.splitlines():
                pid, parent, began = line.split(maxsplit=2)
                yield Process(int(pid), began), int(parent)
