"""Judges the writes to a global table from what clients saw: it knows nothing of stamps.

A write is *certainly later* than another one of the same item if

* it began after the other was answered, in the same Region;
* it began so long after that, in any Region, that no two clocks differ by as much; or
* its answer, or a stream, shows that it replaced the other.

An item must end with a write than which no acknowledged one is certainly later. If that write expires, the item may be gone.
"""

import graphlib
import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import pairwise

import attrs


@attrs.define(eq=False)
class RegionalWrite:
    """A write that may have had an effect. `value` is None for a delete. It has an `end` once it is acknowledged.

    `begin` and `end` are moments in the order of all events. `earliest` and `latest` bound the time that it got.
    """

    region: str
    key: str
    value: str | None
    begin: float
    earliest: float
    end: float = math.inf
    latest: float = math.inf
    replaced: str | None = None
    expires: bool = False

    def is_later_than(self, other: RegionalWrite) -> bool:
        """Whether this write is certainly later, by the times alone."""
        return other.latest < self.earliest or (other.region == self.region and other.end < self.begin)


def wrong_winner(writes: Sequence[RegionalWrite], final: str | None, members: Collection[str]) -> str | None:
    """Say why an item cannot end with the value `final`. Only acknowledged writes of `members` must not be lost."""
    kept = [write for write in writes if write.end < math.inf and write.region in members]
    candidates = [write for write in writes if write.value == final or (final is None and write.expires)]
    if final is None and not kept:
        return None
    for candidate in candidates:
        is_unique = (
            candidate.value is not None and sum(write.value == candidate.value for write in writes) == 1
        )
        if not any(
            write.is_later_than(candidate) or (is_unique and write.replaced == candidate.value)
            for write in kept
        ):
            return None
    return f"ends with {final}, which is not the last writer of {writes}"


def contradictions(sequences: Iterable[Sequence[str]]) -> Iterator[str]:
    """Yield a circle in the orders in which Regions have had the values of an item. All must follow one order."""
    order: graphlib.TopologicalSorter[str] = graphlib.TopologicalSorter()
    for values in sequences:
        for earlier, later in pairwise(values):
            order.add(later, earlier)
    try:
        order.prepare()
    except graphlib.CycleError as error:
        yield f"had its values in the cycle {error.args[1]}"
