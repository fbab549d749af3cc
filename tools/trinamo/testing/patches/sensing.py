"""Hides Trinamo's own use of files and sockets from the sensors of side effects."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager

_thread = threading.local()


def is_unsensed() -> bool:
    return getattr(_thread, "is_hidden", False)


@contextmanager
def unsensed() -> Iterator[None]:
    """Hide what this thread does in the block."""
    was_hidden, _thread.is_hidden = is_unsensed(), True
    try:
        yield
    finally:
        _thread.is_hidden = was_hidden
