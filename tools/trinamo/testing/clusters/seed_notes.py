"""Where the notes about item files appear, such as "table orders already exists, so the items of orders.csv were not loaded".

Many tests share one load of their declared tables, so its notes go to pytest's summary. Those of a call of `load` go to
stderr.
"""

from collections.abc import Callable, Collection, Iterable
from typing import Final, NamedTuple


class SeedNotes(NamedTuple):
    """Where the notes of one reading or load go: to a summary, or else to stderr."""

    add_to_summary: Callable[[str], None] | None = None
    other_types: Collection[str] = ()
    """The columns whose types come from the settings. They may be meant for other files, so their absence gets no note."""
    is_for_settings: bool = False
    """Whether the files are those of pytest's settings, so that a message names a setting and not an argument."""

    def tell(self, notes: Iterable[str], no_echo: Collection[str]) -> None:
        """Show notes, but hide the values in `no_echo`, which are those of a template's NoEcho parameters."""
        from trinamo.base.text import printable
        from trinamo.server.init.no_echo import without_no_echo
        from trinamo.server.init.tables import tell

        if self.add_to_summary is None:
            tell(notes, no_echo)
        else:
            for note in notes:
                self.add_to_summary(printable(without_no_echo(note, no_echo)))


ON_STDERR: Final = SeedNotes()
