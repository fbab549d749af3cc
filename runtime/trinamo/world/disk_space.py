"""The free space that is kept on a disk (docs/design/storage.md, rule 7)."""

import os
import shutil
from pathlib import Path

SPACE_KEPT = 64 << 20
"""The free bytes below which new data is refused. Deletes and restarts write too, and a compaction needs space before it frees
any. On a small disk the limit is a quarter of it."""


def free_bytes(directory: Path) -> int:
    """Return the free space on the disk of a directory. Raises `OSError`."""
    return shutil.disk_usage(directory).free


def free_and_kept(directory: Path) -> tuple[int, int]:
    """Return the free space on the disk of a directory, and how much of it new data must leave. Raises `OSError`."""
    if not hasattr(os, "statvfs"):  # Windows
        usage = shutil.disk_usage(directory)
        return usage.free, min(SPACE_KEPT, usage.total // 4)
    disk = os.statvfs(directory)  # half the time of `shutil.disk_usage`, and every write passes here
    return disk.f_bavail * disk.f_frsize, min(SPACE_KEPT, disk.f_blocks * disk.f_frsize // 4)


def is_almost_full(directory: Path) -> bool:
    """Return whether new data must be refused on the disk of a directory."""
    free, kept = free_and_kept(directory)
    return free < kept
