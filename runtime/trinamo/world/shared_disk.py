"""The bytes that the nodes on one disk have accepted and still owe to it (docs/design/storage.md, rule 7).

Free space alone says too little. An accepted write is logged, and written again by a flush, on each of its nodes. A flush may
lag far behind, and no log is shortened before it ends.

1. A store owes what it has not flushed. A leader owes the entries that members of its group lack, or have not applied.
   A store of RocksDB also owes the output of one automatic compaction, which may rewrite the whole store, up to 200 MB.
2. Up to `NODES_ASSUMED` nodes share a disk. Those of other processes are assumed to owe as much as the nodes of this one.
3. The debts are added up only as often as they could have reached the free space. So a disk with room slows no write.
"""

import math
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from trinamo.base import StorageError

NODES_ASSUMED: Final = 3
COPIES: Final = 3
"""How often a replica writes an entry: to the write-ahead log, to the files of `log`, and to those of `data`."""
BATCH_DEBT_MAX: Final = 256 << 20  # twice that of the largest BatchWriteItem


class SharedDisk:
    """The disk of some stores. `measure` returns its free bytes, and how many of them new data must leave."""

    def __init__(self, measure: Callable[[], tuple[int, int]]) -> None:
        self.stores: dict[object, Callable[[], int]] = {}
        """The debt of each open store, by its storage."""
        self.leaders: dict[object, Callable[[], int]] = {}
        """The debt of the leaders on each node, by its storage."""
        self._measure = measure
        self._unchecked_batches = 0

    def count_room(self) -> float:
        """Return how many more bytes may be owed, or a negative number if the debts reach the space that is kept.

        A request may borrow half of that space. Otherwise a disk that is not almost full would refuse large items.
        """
        try:
            free, kept = self._measure()
        except OSError:
            return math.inf  # the next write reports the cause
        owed = 0
        for debt in (*self.stores.copy().values(), *self.leaders.copy().values()):
            with suppress(StorageError):  # a worker thread is opening that store again
                owed += debt()
        spare = free - kept - owed * max(1.0, NODES_ASSUMED / max(1, len(self.stores)))
        self._unchecked_batches = int(spare // BATCH_DEBT_MAX)
        return spare if spare < 0 else spare + kept // 2

    def room_for_batch(self) -> float:
        """Return what `count_room` does, or infinity while any batch of writes fits."""
        if self._unchecked_batches <= 0:
            return self.count_room()
        self._unchecked_batches -= 1
        return math.inf
