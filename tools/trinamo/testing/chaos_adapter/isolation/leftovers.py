"""Waits for the threads of the ordinary run, and keeps those of the second pass from holding up the end of the process.

A test that chaos has stopped or disturbed may never tell its threads to end.

`wait_for_senders` runs just before the gate closes, and polls the stacks of the threads. `daemon_threads` surrounds the
second pass. The gate knows the threads of pytest and Trinamo (`threads_of_tools`), the threads that have had a contact
(`senders`), and the number of contacts so far.
"""

import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final
from weakref import WeakSet

from trinamo.testing.callers.causes import before_thread_start
from trinamo.testing.chaos_adapter.isolation.gate import Gate
from trinamo.testing.patches.threads import skip_join_at_exit
from trinamo.testing.side_effects import contacts

POLL_S: Final = 0.05
POLLS_MAX: Final = 100

_WAITING_FOR_WORK: Final = ("threading", "selectors", "concurrent.futures.thread")
_WAITING_FOR_PEER: Final = ("socket", "ssl", contacts.__name__)
"""A thread whose innermost frame is in one of these modules waits for the network. `contacts` has our wrapper of the sockets'
methods. In the modules of `_WAITING_FOR_WORK`, a thread is idle."""


@contextmanager
def daemon_threads() -> Iterator[None]:
    """Make a daemon of each thread that starts in this block."""
    started = WeakSet[threading.Thread]()

    def make_daemon(thread: threading.Thread) -> None:
        with suppress(
            RuntimeError, TypeError
        ):  # it has started before, which `start` will report, or it has no hash
            thread.daemon = True
            started.add(thread)

    before_thread_start.append(make_daemon)
    try:
        yield
    finally:
        before_thread_start.remove(make_daemon)
        for thread in list(started):
            skip_join_at_exit(thread)


def wait_for_senders(gate: Gate, *, joins: bool) -> None:
    """Give the project's threads time to send what the ordinary run has queued. With `joins`, also let them end, as at exit.

    The wait is over when no thread is busy, and when none has moved or made a contact between two polls.
    """
    previous: object = None
    for _ in range(POLLS_MAX):
        frames = sys._current_frames()
        threads = [each for each in threading.enumerate() if each not in gate.threads_of_tools]
        running = {each: frames[each.ident] for each in threads if each.ident in frames}
        places = [(frame.f_code, frame.f_lasti) for frame in running.values()]
        is_busy = any(
            _is_busy(thread, str(frame.f_globals.get("__name__")), thread in gate.senders, joins)
            for thread, frame in running.items()
        )
        if not running or ((places, gate.contacts) == previous and not is_busy):
            return
        previous = places, gate.contacts
        # This is a sleep that a mock of `time.sleep` cannot affect.
        threading.Event().wait(POLL_S)


def _is_busy(thread: threading.Thread, module: str, has_sent: bool, joins: bool) -> bool:
    """Whether a thread is worth waiting for, even if it stands still. `module` is that of its innermost frame.

    Python's exit would wait for a thread that is no daemon, so that one is busy unless it idles. A timer only seems to idle.
    Any other thread is busy if it has sent before, and now waits for the network.
    """
    if joins and not thread.daemon:
        return isinstance(thread, threading.Timer) or module not in _WAITING_FOR_WORK
    return has_sent and module in _WAITING_FOR_PEER
