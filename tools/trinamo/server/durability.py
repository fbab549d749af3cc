"""What a cluster's data survives, in the lines that tell the user (docs/design/raft.md, "What survives")."""

import sys
from contextlib import suppress
from pathlib import Path

from trinamo.world import Durability


def risk_notes(durability: Durability) -> list[str]:
    """Return a line if the user has turned off syncs."""
    if durability is not Durability.OS:
        return []
    return [
        "with --durability os, a power failure can lose writes, and damage backups, GSIs, streams and Regions"
    ]


def survived_crash(data: Path, durability: Durability) -> str:
    """Return the kind of crash that all acknowledged writes survive: `process` or `machine`."""
    return "machine" if durability is Durability.FSYNC and _flushes_drive_cache(data) else "process"


def _flushes_drive_cache(data: Path) -> bool:
    """On macOS that needs F_FULLFSYNC, which only the portable engine uses."""
    from trinamo.lsm.store_files import engine_of, find_stores

    is_macos = sys.platform == "darwin"
    if is_macos:
        with suppress(OSError):
            return all(engine_of(data / node) == "portable" for node in find_stores(data))
    return not is_macos
