"""Recognizes the numbers that only have to grow, so that a repeated write does no harm if it skips one.

A write tests `seq = :old`, and adds one to `seq`. What else it stores says what the number is:

    other data      the version of an optimistic lock, which may skip
    nothing         a counter, which must not
    only a time     either: a heartbeat with a version and a like with `updated_at` send the same requests

A fencing token and a count of likes can have the same requests too. So only the name tells them apart.
"""

from collections.abc import Collection, Sequence
from decimal import Decimal
from typing import Final

from trinamo.access.writes import is_relative, updated_attributes, upper_bounds
from trinamo.bugs.chaos import hints
from trinamo.bugs.chaos.experiments import ExaminedCall, Verdict
from trinamo.bugs.chaos.records.facts import untyped
from trinamo.bugs.chaos.records.runs import Request, Row
from trinamo.bugs.chaos.records.times import is_time
from trinamo.bugs.chaos.records.writes import tested_attributes

_OVERFLOW_MIN: Final = 2**15 - 1  # a bound from here on guards the type of a number, and is no quota


def graded_by_numbers(
    verdict: Verdict, names: Collection[str], writes: Sequence[Request], locks: Collection[str] = ()
) -> Verdict:
    """Lower a verdict to advice if each of the differing attributes may skip a number, and say why.

    `writes` have made the repeated change. `locks` are the attributes that may be versions whatever their names are.
    """
    if not (verdict.confirmed and names):
        return verdict
    unexplained = sorted(name for name in names if name not in locks)
    generations = [name for name in unexplained if not hints.mentions(name, hints.VERSION)]
    if not all(hints.is_named(name, hints.GENERATION) and _counts_up(name, writes) for name in generations):
        return verdict
    if any(_has_a_limit(name, writes) for name in generations):
        return verdict
    if unexplained:
        meaning = "a number that may skip. It is a bug if that number is a count"
        return verdict.doubted(hints.lowered_by(unexplained[0], meaning))
    return verdict.doubted(
        f"Chaos cannot tell whether {min(names)} is a count or the version of an optimistic lock, which may skip a number"
    )


def possible_versions(call: ExaminedCall, write: Request) -> set[str]:
    """Return the attributes that may only lock an item: the write tests them, adds 1 to them, and has other data to store."""
    found: set[str] = set()
    for before, after in write.changes.values():
        old, new = untyped(before.item or {}), untyped(after.item or {})
        raised = _raised(write, before, after)
        changed = call.noise.changed_attributes(before, after) - raised - before.key.keys()
        if not all(_only_sets_times(old.get(name), new.get(name)) for name in changed):
            found |= raised
    return found


def stamped_numbers(write: Request) -> set[str]:
    """Return the numbers that a write tests and raises by 1 while it stores a time.

    The time need not change, because that would depend on whether a second has passed since the last write.
    """
    stored: set[str] = set()
    for part in write.accesses:
        stored.update(updated_attributes(part), part.attributes or ())
    found: set[str] = set()
    for before, after in write.changes.values():
        new, raised = untyped(after.item or {}), _raised(write, before, after)
        if any(_has_a_time(new.get(name)) for name in stored - raised - after.key.keys()):
            found |= raised
    return found


def _raised(write: Request, before: Row, after: Row) -> set[str]:
    old, new = untyped(before.item or {}), untyped(after.item or {})
    numbers = {name for name in tested_attributes(write) if type(new.get(name)) is int}
    return {name for name in numbers if old.get(name, 0) == new[name] - 1}


def _has_a_time(value: object) -> bool:
    return any(map(_has_a_time, value.values())) if isinstance(value, dict) else is_time(value)


def _only_sets_times(old: object, new: object) -> bool:
    if isinstance(old, dict) and isinstance(new, dict):
        return all(_only_sets_times(old.get(name), new.get(name)) for name in old | new)
    return old == new or is_time(new)


def _counts_up(name: str, writes: Sequence[Request]) -> bool:
    for before, after in (rows for each in writes for rows in each.changes.values()):
        old, new = (untyped(row.item or {}).get(name, 0) for row in (before, after))
        # The item that gets a copy of the number, such as the data under a lock, begins without it.
        if old and old != new and not (type(new) is int and old == new - 1):
            return False
    return True


def _has_a_limit(name: str, writes: Sequence[Request]) -> bool:
    """Whether an addition tests a limit, as for a quota. A bound that is just reached may be the number that the call has read.

    ADD imageGeneration :one, if imageGeneration < :limit
    """
    for write in writes:
        bounds = (bound for part in write.accesses if is_relative(part) for bound in upper_bounds(part))
        limits = [Decimal(value["N"]) for tested, value in bounds if tested == name and "N" in value]
        numbers = [untyped(after.item or {}).get(name) for _, after in write.changes.values()]
        if any(
            type(number) is int and number < limit < _OVERFLOW_MIN for number in numbers for limit in limits
        ):
            return True
    return False
