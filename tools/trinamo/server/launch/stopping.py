"""What stops a server: a signal, or the removal of its data directory."""

import os
import signal
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Final

import trio

from trinamo.lsm.store_files import NODE_NAME
from trinamo.world import SystemClock

WATCH_S: Final = 0.5
if sys.platform == "win32":  # another process can send only Ctrl-C and Ctrl-Break
    STOP_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGBREAK)
else:
    STOP_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM)


def open_stop_signals() -> AbstractContextManager[AsyncIterator[int]]:
    """Receive the signals that stop a server. Under nohup, SIGHUP stays ignored."""
    numbers = list(STOP_SIGNALS)
    if hasattr(signal, "SIGHUP") and signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:
        # Trio restores this after the block, so a late SIGHUP cannot end the process while it closes its stores.
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        numbers.append(signal.SIGHUP)
    return trio.open_signal_receiver(*numbers)


def cuts_stop_short(number: int) -> bool:
    """Return whether a second signal ends a server at once. When a terminal closes, the shell and the kernel both send SIGHUP."""
    return number in STOP_SIGNALS


@contextmanager
def hangup_blocked() -> Iterator[None]:
    """Keep SIGHUP from the processes that the block starts, so that their parent can stop them in order."""
    before = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP])
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


async def wait_removed(data: Path) -> None:
    """Wait until a data directory is removed or emptied."""
    clock = SystemClock()
    while _has_stores(data):
        await clock.sleep_until(clock.monotonic() + WATCH_S)


def _has_stores(data: Path) -> bool:
    try:
        return any(
            NODE_NAME.match(name) for name in os.listdir(data)
        )  # n1.damaged counts, while n1 is replaced
    except FileNotFoundError, NotADirectoryError:
        return False
    except OSError:
        return True  # for example, no file descriptor is free
