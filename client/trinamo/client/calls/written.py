"""Reads the item that a write returns. An error here follows a write that has succeeded, and must say so."""

from collections.abc import Callable

from trinamo.client.errors import advise


def load_written[Item, T](load: Callable[[Item], T], item: Item) -> T:
    """Return `load(item)`."""
    try:
        return load(item)
    except Exception as error:
        advise(
            error, "the write succeeded, so do not repeat it: only the item that it returned cannot be read"
        )
        raise
