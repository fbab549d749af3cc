"""Notes about seeds. Many tests share one load of their declared tables, so its notes go to pytest's summary."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager

summaries: list[Callable[[str], None]] = []
"""The last one adds a note to the summary of the running pytest."""
_ignored: list[set[str]] = []  # not a context variable, because the cluster's thread loads the tables


@contextmanager
def summarized(other_types: Iterable[str] = ()) -> Iterator[None]:
    """A block that reads or loads declared tables. `other_types` are columns that another list's seeds may have."""
    _ignored.append({f"types: no CSV file has a value in a column {name}" for name in other_types})
    try:
        yield
    finally:
        _ignored.pop()


def tell_of_seeds(*notes: str) -> None:
    from trinamo.base.text import printable
    from trinamo.server.init.tables import tell

    for note in notes:
        if not (summaries and _ignored):
            tell([note])
        elif note not in _ignored[-1]:
            summaries[-1](printable(note))
