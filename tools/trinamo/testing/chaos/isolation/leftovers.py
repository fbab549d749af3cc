"""Keeps the threads of the second pass from holding up the end of the process.

A test that chaos has stopped or disturbed may never tell its threads to end.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from weakref import WeakSet

from trinamo.testing.callers.causes import before_thread_start
from trinamo.testing.patches.threads import skip_join_at_exit


@contextmanager
def daemon_threads() -> Iterator[None]:
    """Make a daemon of each thread that starts in this block."""
    started = WeakSet[threading.Thread]()

    def make_daemon(thread: threading.Thread) -> None:
        with suppress(RuntimeError, TypeError):  # `start` says that it has started before
            thread.daemon = True
            started.add(thread)

    before_thread_start.append(make_daemon)
    try:
        yield
    finally:
        before_thread_start.remove(make_daemon)
        for thread in list(started):
            skip_join_at_exit(thread)
