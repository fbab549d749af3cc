"""A cache of parsed texts, bounded by the memory that it takes.

Programs that write literals into their expressions and statements never send the same text twice. With a bound on the number of
entries alone, their longest texts would fill hundreds of megabytes.
"""

from collections.abc import Callable, Hashable
from typing import Final

# The bytes of one cache: about 1,500 short expressions, or 10 of the longest statements.
SIZE_MAX: Final = 8 * 1024 * 1024
_ENTRY_SIZE: Final = 4096  # measured: of the shortest expression
# Measured: plans and trees take 100 to 170 bytes for each character of their text.
_CHARACTER_SIZE: Final = 200


class TextCache[K: Hashable, T]:
    """Keeps the results of `make` that were used most recently. Errors are not kept."""

    def __init__(self, make: Callable[[K], T], length: Callable[[K], int]) -> None:
        """`length` returns the number of characters in a key."""
        self.size = 0
        """Estimated bytes of all entries."""
        self._make = make
        self._length = length
        self._entries: dict[K, T] = {}  # the one that was used last is at the end

    def __len__(self) -> int:
        return len(self._entries)

    def get(self, key: K) -> T:
        """Return what `make` returns for this key."""
        entries = self._entries
        found = entries.pop(key, None)
        if found is None:
            found = self._make(key)
            self.size += self._size(key)
            while self.size > SIZE_MAX and entries:
                oldest = next(iter(entries))
                del entries[oldest]
                self.size -= self._size(oldest)
        entries[key] = found
        return found

    def _size(self, key: K) -> int:
        return _ENTRY_SIZE + _CHARACTER_SIZE * self._length(key)
