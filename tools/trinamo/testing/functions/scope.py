"""Knows which function the running code belongs to: a call of its handler, and the threads and jobs that the call starts.

Functions run beside each other and beside the test. So their variables and modules depend on this, and not on the process.
"""

import contextvars
import functools
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from typing import Any, Final, Protocol
from weakref import WeakSet

from trinamo.testing.patches.support import replace


class Function(Protocol):
    @property
    def variable_names(self) -> frozenset[str]: ...

    def variable(self, name: str, in_process: str | None) -> str:
        """Return its value of one of these variables, given the value in the process."""

    def importing(self, package: str) -> AbstractContextManager[None]:
        """In this block, an import of the top-level `package` finds the function's modules."""


current: Final[contextvars.ContextVar[Function | None]] = contextvars.ContextVar("function", default=None)


@contextmanager
def running(function: Function | None) -> Iterator[None]:
    token = current.set(function)
    try:
        yield
    finally:
        current.reset(token)


@functools.cache
def follow_threads() -> None:
    make_thread, submit_job = threading.Thread.__init__, ThreadPoolExecutor.submit
    used_pools = WeakSet[ThreadPoolExecutor]()

    @replace(threading.Thread, "__init__")
    def make(thread: threading.Thread, *arguments: Any, **named: Any) -> None:
        function = current.get()
        if function is not None and named.get("context") is None and not sys.flags.thread_inherit_context:
            named["context"] = context = contextvars.Context()
            context.run(current.set, function)
        make_thread(thread, *arguments, **named)

    @replace(ThreadPoolExecutor, "submit")
    def submit(pool: ThreadPoolExecutor, job: Callable[..., Any], /, *arguments: Any, **named: Any) -> Any:
        """A pool's threads outlive the call, and may then work for another function or for the test."""
        if (function := current.get()) is not None or pool in used_pools:
            used_pools.add(pool)
            job = running(function)(job)
        return submit_job(pool, job, *arguments, **named)
