"""The possible contents of tables that are created, deleted and restored while clients write to them.

A *generation* is a table from its creation, or restoration, to its deletion: it has a table id of its own. Each key is
written by one client, one write after the other, so the value of a key is known but for writes that overlap a read, or
whose outcome is unknown.
"""

from collections.abc import Iterable, Mapping

import attrs

EXPIRED = "expired"
"""The prefix of values of items that TTL may delete at any time."""

Value = str | None
"""None is no item."""


@attrs.define(eq=False)
class KeyWrite:
    """A put, or a delete, between two moments (`RequestSender.moment`)."""

    value: Value
    sent: int
    ended: int | None = None
    """The moment at which the client got an answer, or stopped waiting."""
    done: bool = False
    """False if the outcome is unknown."""


@attrs.define(eq=False)
class Generation:
    """One table with one table id. It was created between the two moments `begun`, and deleted between those in `ended`."""

    name: str
    table_id: str
    begun: tuple[int, int]
    snapshot: "Snapshot | None" = None
    """The snapshot from which it was restored."""
    ended: tuple[int, int] | None = None
    expires: bool = False
    """True if TTL was ever enabled, or may have been."""

    def may_exist(self, since: int, until: int) -> bool:
        """True if the table may have existed at some moment between."""
        return self.begun[0] < until and (self.ended is None or self.ended[1] > since)

    def exists(self, since: int, until: int) -> bool:
        """True if the table certainly existed all the time."""
        return self.begun[1] < since and (self.ended is None or self.ended[0] > until)


@attrs.frozen(eq=False)
class Snapshot:
    """A snapshot of all tables, taken between two moments."""

    taken: tuple[int, int]
    generations: Mapping[str, Generation]


Writes = Mapping[str, list[KeyWrite]]
"""The writes of a table name, by key, in the order in which they were sent."""


def possible_values(
    generation: Generation, writes: Mapping[str, Writes], key: str, since: int, until: int
) -> set[Value]:
    """Return what a read between two moments may find under a key. `writes` are by table name."""
    sent = [write for write in writes.get(generation.name, {}).get(key, ()) if write.sent < until]
    mine = [write for write in sent if _may_reach(write, generation)]
    settled = [write for write in mine if _reached(write, generation, since)]
    last = settled[-1] if settled else None
    values = {write.value for write in mine if last is None or not _is_before(write, last)}
    if last is None:
        values |= _first_values(generation, writes, key)
    if generation.expires and any(value is not None and value.startswith(EXPIRED) for value in values):
        values.add(None)
    return values


def _first_values(generation: Generation, writes: Mapping[str, Writes], key: str) -> set[Value]:
    snapshot = generation.snapshot
    if snapshot is None:
        return {None}
    return possible_values(snapshot.generations[generation.name], writes, key, *snapshot.taken)


def _may_reach(write: KeyWrite, generation: Generation) -> bool:
    """A request that ended before a table was created does not reach it: its messages name the partitions of another."""
    before = write.ended is not None and write.ended < generation.begun[0]
    return not before and (generation.ended is None or write.sent < generation.ended[1])


def _reached(write: KeyWrite, generation: Generation, since: int) -> bool:
    inside = write.sent > generation.begun[1] and write.ended is not None and write.ended < since
    return inside and write.done and (generation.ended is None or write.ended < generation.ended[0])  # type: ignore[operator]


def _is_before(write: KeyWrite, last: KeyWrite) -> bool:
    """True if a write was certainly replaced by another. One of unknown outcome may still be on its way."""
    return write is not last and write.done and write.ended is not None and write.ended < last.sent


@attrs.frozen
class Observation:
    """The result of a read of a key. `found` is False if the table did not exist."""

    name: str
    key: str
    sent: int
    ended: int
    value: Value
    found: bool = True
    by: str = "a read"


def violations(
    observations: Iterable[Observation],
    generations: Iterable[Generation],
    writes: Mapping[str, Writes],
) -> Iterable[str]:
    """Return the observations that no history of the tables explains."""
    by_name: dict[str, list[Generation]] = {}
    for generation in generations:
        by_name.setdefault(generation.name, []).append(generation)
    for each in observations:
        known, window = by_name.get(each.name, []), (each.sent, each.ended)
        if not each.found:
            if any(generation.exists(*window) for generation in known):
                yield f"{each.by} at {window} does not find the table {each.name}, which existed all the time"
            continue
        there = [generation for generation in known if generation.may_exist(*window)]
        values = {
            value
            for generation in there
            for value in possible_values(generation, writes, each.key, each.sent, each.ended)
        }
        if each.value not in values:
            shown = sorted(map(str, values)) if there else "no table"
            yield f"{each.by} at {window} finds the value {each.value} of {each.key} in {each.name}, where {shown} was possible"
