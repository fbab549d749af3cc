"""Notes about seeds. Many tests share one load of their declared tables, so its notes go to pytest's summary."""

from collections.abc import Callable, Collection, Iterable
from typing import Final, NamedTuple


class SeedNotes(NamedTuple):
    """Where the notes of one reading or load go: to a summary, or else to stderr."""

    add_to_summary: Callable[[str], None] | None = None
    other_types: Collection[str] = ()
    """Columns that another list's seeds may have. They get no note if these seeds lack them."""

    def tell(self, notes: Iterable[str], no_echo: Collection[str]) -> None:
        from trinamo.base.text import printable
        from trinamo.server.init.no_echo import without_no_echo
        from trinamo.server.init.tables import tell

        if self.add_to_summary is None:
            tell(notes, no_echo)
        else:
            for note in notes:
                self.add_to_summary(printable(without_no_echo(note, no_echo)))


ON_STDERR: Final = SeedNotes()
