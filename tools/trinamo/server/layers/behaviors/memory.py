"""A set with a bound, by which chaos knows a retry."""

from collections.abc import Hashable
from typing import Final

ENTRIES_MAX: Final = 10_000


class Memory:
    """Keeps the hashes of the latest values. It may take a new value for a known one, which only spares a request."""

    def __init__(self) -> None:
        self._hashes: dict[int, None] = {}

    def __contains__(self, value: Hashable) -> bool:
        return hash(value) in self._hashes

    def add(self, *values: Hashable) -> None:
        for value in values:
            self._hashes[hash(value)] = None
            if len(self._hashes) > ENTRIES_MAX:
                del self._hashes[next(iter(self._hashes))]

    def take(self, value: Hashable) -> bool:
        """Forget a value, and return whether it was known."""
        known = value in self
        self._hashes.pop(hash(value), None)
        return known
