"""The most used partition keys, in bounded memory: Space-Saving (Metwally, Agrawal, El Abbadi 2005), with evictions in batches.

A key that enters gets the rank of the last one that was evicted, since it may have had that much before. So a key with more than
one `KEPT`th of all load is never lost, however late it comes. Its units count from its entry, and are never too high.
"""

from collections.abc import Callable, Iterable, Sequence
from heapq import nlargest
from typing import Any, Final

from trinamo.model.tables.keys import HASH_SIZE, KeyAttribute
from trinamo.model.values.items import Item
from trinamo.usage.charges import Resource, Units, partition_key

KEYS_MAX: Final = 4_096  # a key has up to 3 KB
KEPT: Final = 1_024
WRITE_WEIGHT: Final = 3  # DynamoDB: a partition takes three times as many reads as writes

_Entry = list[Any]
"""The four numbers of `Units`, the rank at the entry, an encoded key, and the attributes of its partition key."""


def weight(units: Sequence[float]) -> float:
    """Return how much of a partition these `Units` use or ask for, in read units."""
    return units[0] + units[2] + WRITE_WEIGHT * (units[1] + units[3])


class HotKeys:
    """The load on partition keys of all tables and indexes."""

    def __init__(self) -> None:
        self._entries: dict[tuple[Resource, Sequence[KeyAttribute]], dict[bytes, _Entry]] = {}
        """A new table of the same name may have other attributes."""
        self._size = 0
        self._floor = 0.0

    def __len__(self) -> int:
        return self._size

    def add(
        self,
        resource: Resource,
        attributes: Sequence[KeyAttribute],
        column: int,
        amounts: Iterable[tuple[bytes, float]],
    ) -> None:
        """Add amounts by encoded key to one of the numbers of `Units`."""
        attributes = tuple(attributes)
        entries = self._entries.setdefault((resource, attributes), {})
        before, floor = len(entries), self._floor
        for key, amount in amounts:
            hashed = key[:HASH_SIZE]
            entry = entries.get(hashed)
            if entry is None:
                entry = entries[hashed] = [0.0, 0.0, 0.0, 0.0, floor, key, attributes]
            entry[column] += amount
        self._size += len(entries) - before
        if self._size > KEYS_MAX:
            self._evict()

    def _all(self) -> list[tuple[Resource, _Entry]]:
        return [(resource, entry) for (resource, _), some in self._entries.items() for entry in some.values()]

    def _evict(self) -> None:
        every = self._all()
        ranks = [weight(entry) + entry[4] for _, entry in every]
        order = sorted(range(len(every)), key=ranks.__getitem__, reverse=True)
        self._floor = ranks[order[KEPT]]
        self._keep([every[at] for at in order[:KEPT]])

    def _keep(self, kept: Sequence[tuple[Resource, _Entry]]) -> None:
        self._entries, self._size = {}, len(kept)
        for resource, entry in kept:
            self._entries.setdefault((resource, entry[6]), {})[entry[5][:HASH_SIZE]] = entry

    def remove(self, selects: Callable[[Resource], bool]) -> None:
        """Forget the keys of some resources."""
        self._keep([each for each in self._all() if not selects(each[0])])

    def top(self, count: int, selects: Callable[[Resource], bool]) -> list[tuple[Resource, Item, Units]]:
        """Return the keys of some resources that have the most load, the hottest first."""
        selected = (each for each in self._all() if selects(each[0]))
        return [
            (resource, partition_key(entry[6], entry[5]), Units(*entry[:4]))
            for resource, entry in nlargest(count, selected, key=lambda each: weight(each[1]))
        ]
