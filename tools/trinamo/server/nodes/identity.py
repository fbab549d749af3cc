"""The name of a cluster, by which a start knows a store of another cluster (docs/design/storage.md).

Partitions have the same numbers in all clusters. So a foreign replica could win an election, and replace the good copies.

1. The name is part of the topology, which each store records. Stores with different names belong to different clusters.
2. Up to 0.18.0, only `trinamo node` drew a name. Other clusters get a *late* name at their next start. A store without a name
   may belong to such a cluster: its node may have stopped before it had recorded the name.
3. In that case, and if no store has a name, the logs decide: in one Raft group, entries with the same index and term are equal.
"""

from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property
from typing import Final
from zlib import crc32

from trinamo.base import NodeId, PartitionId, StorageDamaged, StorageError
from trinamo.cluster.records import Topology, decode_record
from trinamo.lsm.formats import SUBSETS, format_of
from trinamo.lsm.layout import FORMAT, KEYSPACE_END, TOPOLOGY_KEY, U64, entry_key, log_end
from trinamo.world import Engine, Family, Random, Storage

LATE: Final = "late-"


def draw_name(random: Random) -> str:
    """Return the name of a new cluster."""
    return f"{random.getrandbits(64):016x}"


def names_differ(one: str, other: str) -> bool:
    """Return whether the names in two topologies prove that they are of different clusters. Either may be empty."""
    return one != other and (bool(one and other) or not (one or other).startswith(LATE))


class _Origin:
    """What a store says about its cluster. It reads the engine, because `Store.open` may write."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        recorded = engine.get(Family.LOG, TOPOLOGY_KEY)
        topology = None if recorded is None else decode_record(recorded)
        self.name = topology.cluster if isinstance(topology, Topology) else None
        """None if the store has no topology yet."""

    @cached_property
    def _entries(self) -> dict[bytes, int]:
        """The checksum of each log entry, by its partition, index and term."""
        found = {}
        start, end = entry_key(PartitionId(0), 0), log_end(PartitionId(KEYSPACE_END - 1))
        with suppress(StorageDamaged):  # the replica reports it when it starts
            for key, entry in self._engine.scan(Family.LOG, start, end):
                found[key + entry[: U64.size]] = crc32(entry)
        return found

    def contradicts(self, other: _Origin) -> bool:
        """Return whether two stores certainly belong to different clusters."""
        if self.name is not None and other.name is not None and names_differ(self.name, other.name):
            return True
        if self.name and other.name:
            return False
        return any(other._entries.get(place, entry) != entry for place, entry in self._entries.items())


def check_one_cluster(storages: Mapping[NodeId, Storage]) -> None:
    """Raise `StorageError` if the stores belong to different clusters. It changes no store."""
    origins: dict[NodeId, _Origin] = {}
    for node, storage in storages.items():
        with suppress(StorageDamaged):  # this and another format are reported when the store is opened
            if format_of(engine := storage.open()) in (FORMAT, *SUBSETS):
                origins[node] = _Origin(engine)
    foreign = [
        [node for node, other in origins.items() if other is not origin and origin.contradicts(other)]
        for origin in origins.values()
    ]
    if odd := min(filter(None, foreign), key=len, default=None):
        raise foreign_data(odd, [node for node in storages if node not in odd])


def foreign_data(odd: list[NodeId], others: list[NodeId]) -> StorageError:
    """Return the error that names the foreign stores, and the way out."""
    names = " and ".join(odd)
    return StorageError(
        f"the data of {names} belongs to another cluster than that of {' and '.join(others)}: move {names} out of the "
        "data directory, and put this cluster's own copy back if you have it"
    )
