"""The writes to a table, and what a copy of it may contain (docs/design/backups.md).

Each write has a number. It is put into a *register*, which may also be deleted, or appended to some *journals*.

1. A copy has every write that was acknowledged before its moment, and none that began after it or was refused.
2. A transaction is in all its journals, or in none.
3. A copy of a later moment has all entries of an earlier one. Two copies of one moment are equal.
"""

import math
from collections.abc import Iterator, Mapping, Sequence

import attrs

Contents = Mapping[str, Sequence[int]]
"""The numbers in each item."""


@attrs.define(eq=False)
class Span:
    """When something happened, in the order of events and by the clocks of the nodes. An unknown end is infinite."""

    began: float = -math.inf
    ended: float = math.inf
    earliest_wall: float = -math.inf
    latest_wall: float = math.inf

    def precedes(self, other: Span) -> bool:
        return self.ended < other.began or self.latest_wall < other.earliest_wall


@attrs.define(eq=False)
class Write:
    """One request. It changes the `journals` and the `register`, which it `deletes` or gives its number."""

    number: int
    span: Span
    journals: Sequence[str] = ()
    register: str | None = None
    deletes: bool = False


@attrs.define(eq=False)
class WriteHistory:
    """The writes to one table that were not refused, by their numbers."""

    writes: dict[int, Write] = attrs.Factory(dict)
    _moments: list[tuple[object, float, Contents]] = attrs.Factory(list)

    def violations(self, found: Contents, moment: Span) -> Iterator[str]:
        """Yield why the table cannot have had these items at a moment within the span."""
        possible = {each.number: each for each in self.writes.values() if not moment.precedes(each.span)}
        for key, numbers in found.items():
            for number in numbers:
                write = possible.get(number)
                if write is None or key not in (*write.journals, write.register) or numbers.count(number) > 1:
                    yield f"{key} has {number}, which was not written to it until then"
        registers: dict[str, list[Write]] = {}
        for write in possible.values():
            lacking = [key for key in write.journals if write.number not in found.get(key, ())]
            is_visible = len(lacking) < len(write.journals) or write.number in found.get(
                write.register or "", ()
            )
            if lacking and is_visible:
                yield f"only a part of the transaction {write.number} is there: {lacking} lack it"
            elif lacking and write.span.precedes(moment):
                yield f"{lacking} lack {write.number}, which was acknowledged before"
            elif write.register is not None and not lacking:
                registers.setdefault(write.register, []).append(write)
        for key, writes in registers.items():
            if tuple(found.get(key, ())) not in _last_values(writes, moment):
                yield f"{key} has {found.get(key)}, which had been replaced by then"

    def disagreements(self, found: Contents, history: object, wall: float) -> Iterator[str]:
        """Remember the copy of a named moment, and compare it with the others from the same unbroken history."""
        for other_history, other_wall, other in self._moments:
            earlier, later = (other, found) if other_wall <= wall else (found, other)
            is_behind = any(
                list(numbers) != list(later.get(key, ())[: len(numbers)])
                for key, numbers in earlier.items()
                if key in self.writes[numbers[0]].journals
            )
            if other_history == history and (found != other if other_wall == wall else is_behind):
                yield f"at {wall} it had {found}, and at {other_wall} it had {other}"
        self._moments.append((history, wall, found))


def _last_values(writes: Sequence[Write], moment: Span) -> list[tuple[int, ...]]:
    """Return what a register may contain. A write that is in its journals has certainly happened."""
    certain = [each.span.began for each in writes if each.journals or each.span.precedes(moment)]
    last = [each for each in writes if each.span.ended > max(certain, default=-math.inf)]
    values: list[tuple[int, ...]] = [() if each.deletes else (each.number,) for each in last]
    return values if certain else [(), *values]
