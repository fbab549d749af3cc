"""Spreads connections over the processes that accept from one socket (docs/design/processes.md, rule 4).

The kernel wakes all of them, and the first to run would accept a whole burst. So each publishes the number of its open connections
in shared memory, and leaves a new connection to those that have fewer.

The counts need no lock, because a wrong count only makes the spread less even.
"""

import os
import select
import socket
import time
from multiprocessing.sharedctypes import RawArray
from typing import Final

import attrs
import trio

from trinamo.world.stalls import Numbers

LEAD_MAX: Final = 1  # so that a client with one connection at a time never waits for a certain process
PATIENCE_S: Final = 0.015
"""A process that leaves a connection waiting for so long may be stopped or dead. It is ignored until it looks for one again."""
_SLOTS: Final = 64  # more than the nodes of a cluster, since a removed node's number is not used again
_ABSENT: Final = float("inf")


def new_counts() -> Numbers:
    """Return the shared memory for the counts of all processes."""
    counts: Numbers = RawArray("d", [_ABSENT] * _SLOTS)
    return counts


@attrs.define(eq=False)
class ConnectionCounts:
    """The counts of all processes, as the process with this `number` uses them."""

    _counts: Numbers
    _number: int
    _open: int = 0

    def add(self, connections: int) -> None:
        """Change the count of this process, and publish it."""
        self._open += connections
        self._counts[self._number % _SLOTS] = self._open

    async def wait_turn(self, listener: socket.socket) -> bool:
        """Return True when this process may accept a connection, or False if others have accepted all.

        A turn often comes within microseconds, and Trio's shortest sleep is a millisecond. So this polls, and other tasks
        and processes run meanwhile.
        """
        self.add(0)
        pending = select.poll()
        pending.register(listener, select.POLLIN)
        deadline = (
            time.monotonic() + PATIENCE_S
        )  # the cluster's clock stands still while a process is stopped
        while behind := [slot for slot in range(_SLOTS) if self._counts[slot] < self._open - LEAD_MAX]:
            if not pending.poll(0):
                return False
            if time.monotonic() > deadline:
                for slot in behind:
                    self._counts[slot] = _ABSENT
                break
            os.sched_yield()
            await trio.lowlevel.checkpoint()
        return True
