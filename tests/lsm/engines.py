"""The engines under the contract, and small ways to write to them."""

import random
from collections.abc import Iterable
from pathlib import Path

import pytest

from trinamo.lsm import MemoryEngine, RocksEngine
from trinamo.lsm.portable import PortableEngine
from trinamo.lsm.sqlite.engine import SqliteEngine
from trinamo.sim.world.crashable import CrashableEngine
from trinamo.world import Engine, Family

KINDS = (
    pytest.param("rocks in memory", marks=pytest.mark.rocksdb),
    pytest.param("rocks in a directory", marks=pytest.mark.rocksdb),
    "portable",
    "portable in a directory",
    "portable with the log in dicts",
    "crashable",
)


def open_engine(kind: str, path: Path) -> Engine:
    if kind == "crashable":
        return CrashableEngine(random.Random(0))
    if kind == "portable":
        return PortableEngine()
    if kind == "portable in a directory":
        return SqliteEngine(path)
    if kind == "rocks in a directory":
        return RocksEngine(path)
    return MemoryEngine(RocksEngine(None) if kind == "rocks in memory" else PortableEngine())


def put(engine: Engine, family: Family, *pairs: tuple[bytes, bytes]) -> None:
    batch = engine.batch(family)
    for key, value in pairs:
        batch.put(key, value)
    engine.write(batch)


def delete(engine: Engine, family: Family, keys: Iterable[bytes]) -> None:
    batch = engine.batch(family)
    for key in keys:
        batch.delete(key)
    engine.write(batch)


def everything(engine: Engine, family: Family) -> dict[bytes, bytes]:
    return dict(engine.scan(family, b"", b"\xff" * 20))
