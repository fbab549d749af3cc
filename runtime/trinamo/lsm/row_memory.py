"""The memory for the rows of the portable engine, which all its stores in a process share (docs/design/storage.md).

1. Beyond the budget, new data is rejected. The budget never stops a start, because users must be able to delete items.
2. A start is refused only if the rows cannot fit into the memory that the system allows.
"""

import os
import weakref
from pathlib import Path
from typing import Final

from trinamo.base import StorageError
from trinamo.base.byte_sizes import parse_size, size_text
from trinamo.lsm.sorted_rows import SortedRows
from trinamo.world.memory_limits import machine_memory, machine_memory_with_swap, process_memory
from trinamo.world.threads import Lock

VARIABLE: Final = "TRINAMO_PORTABLE_MEMORY"
OTHER_MEMORY: Final = 192 << 20  # of a busy process: code, logs and requests
OTHER_ADDRESS_SPACE: Final = 256 << 20  # the same with the stacks of threads
CODE_MEMORY: Final = 32 << 20  # the least that a process takes without rows
ROW_OVERHEAD_MIN: Final = 100  # unlike `ROW_OVERHEAD`, without the slack of the allocator and of the dict
UNKNOWN_LIMIT: Final = 1 << 60


class RowMemory:
    """Counts the rows of the open stores. Several threads may each run a cluster."""

    def __init__(self) -> None:
        self.is_exceeded = False
        """The result of the last `check`."""
        self._budget = UNKNOWN_LIMIT
        self._processes = 1
        self._rows: weakref.WeakKeyDictionary[SortedRows, int] = weakref.WeakKeyDictionary()
        """The rows of each store, and the bytes that `reserve` has counted for them."""
        self._lock = Lock()

    def add(self, rows: SortedRows) -> None:
        """Count the rows of a new store. Raises `StorageError` if the setting is invalid."""
        self._budget = _find_budget(self._processes)
        with self._lock:
            self._rows[rows] = 0

    def reserve(self, rows: SortedRows, count: int, size: int) -> None:
        """Raise `MemoryError` if the system would kill the server for loading `count` rows of `size` bytes in total."""
        with self._lock:
            self._rows[rows] = size + count * ROW_OVERHEAD_MIN
            needed = CODE_MEMORY + sum(self._rows.values())
        if needed > (machine_memory_with_swap() or UNKNOWN_LIMIT):
            raise MemoryError

    def remove(self, rows: SortedRows) -> None:
        with self._lock:
            self._rows.pop(rows, None)

    def share(self, processes: int) -> None:
        """Divide the budget, because each node of the server has its own process."""
        self._processes = processes
        if self._rows:
            self._budget = _find_budget(processes)

    def check(self) -> bool:
        """Return whether the rows take more than the budget."""
        self.is_exceeded = self._used() > self._budget
        return self.is_exceeded

    def describe(self) -> str:
        return f"items take {size_text(self._used())}, and {VARIABLE} allows {size_text(self._budget)}"

    def _used(self) -> int:
        with self._lock:
            return sum(rows.size for rows in self._rows)


ROW_MEMORY: Final = RowMemory()


def _find_budget(processes: int) -> int:
    if text := os.environ.get(VARIABLE):
        try:
            return parse_size(text) // processes
        except ValueError as error:
            raise StorageError(f"{VARIABLE}: {error}") from error
    return min(
        _share_of((machine_memory() or UNKNOWN_LIMIT) // processes, OTHER_MEMORY),
        _share_of(process_memory() or UNKNOWN_LIMIT, OTHER_ADDRESS_SPACE),
    )


def _share_of(limit: int, other: int) -> int:
    return max((limit - other) * 3 // 4, limit // 4)


def too_large(directory: Path) -> StorageError:
    """Return the error for a data directory whose items do not fit into memory."""
    limit = min(filter(None, (machine_memory(), process_memory())), default=None)
    memory = "memory" if limit is None else f"{size_text(limit)} of memory"
    size = sum(file.stat().st_size for file in directory.glob("*/*/data.sqlite"))
    return StorageError(
        f"the items in {directory} ({size_text(size)} on disk) do not fit into {memory}, where the portable engine keeps "
        "them: allow more memory, and then delete items or `trinamo copy` them to a server with RocksDB"
    )
