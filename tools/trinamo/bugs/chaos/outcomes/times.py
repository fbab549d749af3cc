"""Recognizes a time that has only shifted, so that no verdict depends on whether a second passes during a test.

A test fills a cache with `expires = 1800000600`. After a stale read, a repeat fills it again with 1800000601. That is the
same outcome, as it would be within one second. A lease that moves by 30 seconds is another outcome.

A time has only shifted in these cases:

* Runs of one plan differ in it by whole seconds, and the compared runs differ by less than ten.
* Only one run writes the item, and it sets the time less than ten seconds later. If the code computes the time, and repeats
  the write that its read has missed, any later time counts. An argument that a stale read lets the call store is no shift.
* A race leaves the items of the order with B first, except for times that the other order gives, such as `created_at`.
"""

from collections.abc import Iterator, Sequence
from decimal import Decimal
from typing import Any, Final

from trinamo.access.writes import is_relative
from trinamo.bugs.chaos.records.facts import untyped
from trinamo.bugs.chaos.records.runs import Run, items_written
from trinamo.bugs.chaos.records.times import seconds_of

SHIFT_LIMIT_S: Final = 10  # longer than most tests, and no longer than most leases


def shifts(old: Sequence[object], new: Sequence[object]) -> list[Decimal]:
    """Return by how many seconds each new time is later than its old one. The list is empty unless all values are such pairs."""
    before, after = (sorted(each for each in map(seconds_of, side) if each) for side in (old, new))
    if not len(old) == len(before) == len(after) == len(new):
        return []
    return [later - earlier for earlier, later in zip(before, after, strict=True)]


def is_slightly_later(old: object, new: object) -> bool:
    return any(0 < each < SHIFT_LIMIT_S for each in shifts([old], [new]))


def refreshed_times(run: Run, other: Run) -> dict[object, object]:
    """Map the new times to the old ones, where `run` moves them slightly forward in an item that `other` does not write.

    Nothing else is taken for a shift, because a large counter looks like a time too. Both runs would write its item,
    or one would add to it.
    """
    computed = items_written(each for each in run.requests if any(map(is_relative, each.accesses)))
    excluded = computed | items_written(other.requests)
    return {
        new: old
        for id_, (before, after) in run.changes.items()
        if id_ not in excluded
        for old, new in _counterparts(untyped(before.item or {}), untyped(after.item or {}))
        if is_slightly_later(old, new)
    }


def _counterparts(old: Any, new: Any) -> Iterator[tuple[object, object]]:
    """Yield the pairs of values that are at the same place, at any depth."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name in (each for each in old if each in new):
            yield from _counterparts(old[name], new[name])
    elif isinstance(old, list) and isinstance(new, list):
        for pair in zip(old, new, strict=False):
            yield from _counterparts(*pair)
    else:
        yield old, new
