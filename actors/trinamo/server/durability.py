"""What a cluster's data survives, in the lines that tell the user (docs/design/raft.md, rule 22)."""

import sys
from contextlib import suppress
from pathlib import Path
from typing import Protocol

from trinamo.world import Durability


class StorageSettings(Protocol):
    """The part of a cluster's `Config` that decides what survives."""

    @property
    def data(self) -> Path | None: ...

    @property
    def durability(self) -> Durability: ...

    @property
    def processes(self) -> bool: ...

    @property
    def transport(self) -> str: ...

    @property
    def syncs_in_large_cluster(self) -> bool: ...


def reason_to_sync(config: StorageSettings, nodes: int, replicas: int) -> str | None:
    """Return why unsynced logs could be inconsistent after a power failure, or None if each has all writes in order."""
    if nodes > replicas:
        return "more nodes than replicas"
    if config.processes:
        return "--processes"
    if config.transport == "tcp":
        return "--transport tcp"
    return None


def risk_notes(config: StorageSettings, nodes: int, replicas: int) -> list[str]:
    """Return a line if the user has turned off syncs in a cluster that needs them."""
    reason = reason_to_sync(config, nodes, replicas)
    if reason is None or config.durability is not Durability.OS or config.syncs_in_large_cluster:
        return []
    risk = "a power failure can leave transactions, GSIs and Regions inconsistent"
    return [f"with --durability os and {reason}, {risk}; --durability fsync prevents that"]


def survived_crash(config: StorageSettings, nodes: int, replicas: int) -> str:
    """Return the kind of crash that all acknowledged writes survive: `process` or `machine`."""
    assert config.data is not None
    has_grown = config.syncs_in_large_cluster and nodes > replicas
    syncs = config.durability is Durability.FSYNC or has_grown
    return "machine" if syncs and _flushes_drive_cache(config.data) else "process"


def _flushes_drive_cache(data: Path) -> bool:
    """On macOS that needs F_FULLFSYNC, which only the portable engine uses."""
    from trinamo.lsm.store_files import engine_of, find_stores

    is_macos = sys.platform == "darwin"
    if is_macos:
        with suppress(OSError):
            return all(engine_of(data / node) == "portable" for node in find_stores(data))
    return not is_macos
