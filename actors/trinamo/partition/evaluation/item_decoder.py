"""Decoding of the items that the leader evaluates.

An item with many small values takes up to 50 ms, and a request may need two: the stored item, and a value of its expression. So
each of them is decoded in a batch of its own, and the requests of others are served in between. A transaction may write many
such items. Each of them is evaluated in a batch of its own too. Requests that project parts of such items also take turns.
"""

from collections.abc import Callable
from typing import Any, Final

from trinamo.model.values.items import Item, decode_item, has_many_values

POSTPONED_MAX: Final = 2
"""The batches in a row that may end early. After that, an item is decoded and evaluated at once: others may change it
each time before it is evaluated."""

EVALUATED_MAX: Final = 64
"""The evaluated writes that are kept. A transaction has 4 MB of items at most, and those with many values have 60 KB or more."""

UNUSED_MAX: Final = 100
"""The batches after which items are freed that no request has used. Usually the request comes one batch later, or after the
others that wait."""


class Postponed(Exception):
    """A step of a request was done, and the request must be evaluated in a later batch. It has had no effect."""


class ItemDecoder:
    """Decodes items, and keeps those with many values until they are evaluated."""

    def __init__(self) -> None:
        self._decoded: dict[bytes, Item] = {}
        # By the id of a write: the write, the stored item that it was evaluated with, and the result.
        self._results: dict[int, tuple[object, bytes, Any]] = {}
        self._postponed = 0  # batches since the last evaluation
        self._used = False  # whether a request of this batch has used what is kept
        self._unused = 0  # batches in a row
        self.evaluated: list[Item] = []
        """Items with many values that are no longer used. The owner removes them one by one: freeing one takes up to 15 ms."""

    def __repr__(self) -> str:
        return f"<ItemDecoder {len(self._decoded)} items kept>"

    def decode(self, encoded: bytes) -> Item:
        """Return the item of an encoding. Raises `Postponed` if it had to be decoded and has many values."""
        if not has_many_values(encoded):
            return decode_item(encoded)
        known = self._decoded.get(encoded)
        if known is not None:
            self._used = True
            return known
        item = decode_item(encoded)
        if self._postponed < POSTPONED_MAX:
            self._decoded[encoded] = item
            raise Postponed
        return item

    def evaluate[T](self, write: object, stored: bytes | None, evaluation: Callable[[], T]) -> T:
        """Return the result of a write, which depends only on the stored item. Raises `Postponed` if this has many values and
        the write had to be evaluated."""
        if stored is None or not has_many_values(stored):
            return evaluation()
        known = self._results.get(id(write))
        if known is not None and known[1] == stored:
            self._used = True
            result: T = known[2]
            return result
        result = evaluation()
        if len(self._results) == EVALUATED_MAX:
            return result
        self._results[id(write)] = write, stored, result
        self._postponed = -1  # this batch does not count
        self._free_items()
        raise Postponed

    def end_batch(self, *, postponed: bool) -> None:
        """End a batch of requests. What was kept for them is no longer needed if it was used, and no request was postponed."""
        if postponed:
            self._postponed += 1
            self._unused = 0
        elif self._decoded or self._results:
            self._unused += 1
            if self._used or self._unused > UNUSED_MAX:
                self.clear()
        self._used = False

    def clear(self) -> None:
        """Forget everything: no request needs it."""
        self._postponed = self._unused = 0
        self._results.clear()
        self._free_items()

    def _free_items(self) -> None:
        self.evaluated += self._decoded.values()
        self._decoded.clear()
