"""Takes back what `trinamo.client` remembers about its reads, without importing the client for tests that do not use it.

A put keeps what the process has left out in a read of its key. So one test, or one simulated run, could change the next.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

_MODULE: Final = "trinamo.client.calls.left_out"


def present() -> int:
    """Return the point to which `take_back` returns."""
    return int(module.tick()) if (module := sys.modules.get(_MODULE)) else 0


def take_back(point: int) -> None:
    """Make the client forget the reads that have begun after a point."""
    if module := sys.modules.get(_MODULE):
        module.forget_since(point)


@contextmanager
def temporary_reads() -> Iterator[None]:
    """Make the client forget the reads of this block at its end."""
    point = present()
    try:
        yield
    finally:
        take_back(point)
