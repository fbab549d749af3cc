"""Recognizes a caller A that gets what caller B has stored, as from a cache. It may then not matter which caller writes."""

from collections.abc import Iterable
from typing import Final

from trinamo.bugs.chaos.experiments import ExaminedCall
from trinamo.bugs.chaos.records.facts import untyped
from trinamo.bugs.chaos.records.runs import Run, changes_of
from trinamo.bugs.chaos.records.times import seconds_of

_YEAR_2038_S: Final = 2**31


def stored_by_b(call: ExaminedCall, run: Run) -> set[object]:
    """Return the values that B has added to items."""
    found: set[object] = set()
    for before, after in changes_of(run.of("B")).values():
        old, new = (
            {value for _, value in call.noise.facts_in((), untyped(row.item or row.key))}
            for row in (before, after)
        )
        found |= new - old
    return found


def is_served(returned: Iterable[object], stored: set[object]) -> bool:
    """Whether A returns a value that B has stored.

    Booleans and nulls match by chance. So does the present time, which counts only if B has stored nothing but times.
    """
    data = {value for value in stored if not _may_be_the_present(value)} or stored
    return any(value in data and not isinstance(value, bool | None) for value in returned)


def _may_be_the_present(value: object) -> bool:
    """Most IDs with ten or thirteen digits would be times in the far future."""
    seconds = seconds_of(value)
    return seconds is not None and seconds < _YEAR_2038_S
