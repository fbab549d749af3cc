"""The lifetimes of items, and the check of reads of many items.

Each item is put once, may be changed, and is deleted at most once. It is never put again. A read of several pages is no
snapshot, but it must show every item once that existed from before the read until after it.
"""

from collections import Counter
from collections.abc import Iterable, Mapping

import attrs


@attrs.define(eq=False)
class Lifetime:
    """The moments (`RequestSender.next_moment`) at which an item was put and deleted; None for never, or unknown."""

    put_sent: int
    put_answered: int | None = None
    removal_sent: int | None = None
    """The first request that may have deleted it."""
    removal_answered: int | None = None
    changes: "list[Change]" = attrs.Factory(list)
    """Each adds one to its count, which begins at 0."""

    def removed(self, sent: int, answered: int | None) -> None:
        """Record a delete that was carried out, or may have been."""
        self.removal_sent = min(self.removal_sent or sent, sent)
        if answered is not None:
            self.removal_answered = min(self.removal_answered or answered, answered)

    def throughout(self, begin: int, end: int) -> bool:
        """Return whether the item certainly existed from `begin` to `end`."""
        came = self.put_answered is not None and self.put_answered < begin
        return came and (self.removal_sent is None or self.removal_sent > end)

    def all_used(self, begin: int, end: int) -> bool:
        """Return whether the item may have existed at some moment between."""
        return self.put_sent < end and (self.removal_answered is None or self.removal_answered > begin)

    def counts(self, begin: int, end: int) -> range:
        """Return the counts that it may have had between."""
        least = sum(change.answered is not None and change.answered < begin for change in self.changes)
        return range(least, 1 + sum(change.sent < end for change in self.changes))


@attrs.define(eq=False)
class Change:
    """An increment of the count that may have been carried out."""

    sent: int
    answered: int | None = None


@attrs.frozen
class RangeRead:
    """A read of all items in a range, page by page."""

    what: str
    begin: int
    end: int
    shown: tuple[tuple[str, int], ...]
    """The items shown, each with its count."""

    def violations(self, lifetimes: Mapping[str, Lifetime]) -> list[str]:
        """Return what is wrong with the result. `lifetimes` has all items in the range."""
        times = Counter(thing for thing, _ in self.shown)
        found = [f"{thing} was returned {count} times" for thing, count in times.items() if count > 1]
        found += [
            f"{thing} is missing, but existed all the time"
            for thing, lifetime in lifetimes.items()
            if thing not in times and lifetime.throughout(self.begin, self.end)
        ]
        found += self._impossible(lifetimes)
        return [f"{self.what} at {self.begin}..{self.end}: {each}" for each in found]

    def _impossible(self, lifetimes: Mapping[str, Lifetime]) -> Iterable[str]:
        for thing, count in self.shown:
            lifetime = lifetimes.get(thing)
            if lifetime is None:
                yield f"{thing} was returned, but never written"
            elif not lifetime.all_used(self.begin, self.end):
                yield f"{thing} was returned, but did not exist at any time"
            elif count not in (counts := lifetime.counts(self.begin, self.end)):
                yield f"{thing} was returned with the count {count}, where {counts[0]}..{counts[-1]} was possible"
