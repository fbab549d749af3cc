"""Tells in advance whether more rows would fit into the memory of the portable engine."""

from trinamo.lsm.row_memory import ROW_MEMORY
from trinamo.lsm.sorted_rows import SortedRows


def exceeds_memory(size: int) -> str | None:
    """Return the use and the budget as a text if `size` more bytes would exceed the budget. Raises `StorageError`."""
    probe = SortedRows()
    probe.size = size
    ROW_MEMORY.add(probe)
    try:
        return ROW_MEMORY.describe() if ROW_MEMORY.check() else None
    finally:
        ROW_MEMORY.remove(probe)
        ROW_MEMORY.check()
