"""The data directory of a cluster in one process: DIR/n1, DIR/n2, …, each the storage of one node.

Each node's directory is locked by its engine and bears its own format number, so a directory in use, or of a newer
version, is refused when the storage is opened. Directories of an earlier version are migrated first (docs/reference/upgrading.md).

1. Each store has the topology that its node knew last. The latest of them says which nodes there are, whatever `--nodes`
   says. The directory of a node that was removed is ignored. The catalog may have a later topology (`all_nodes.py`).
2. If one node has no data but others do, it is new, or its directory was lost. Its store records this before the node
   starts. Then its replicas of older partitions rejoin as new members, because they may have lost votes and
   acknowledged entries (`trinamo.partition.host.rejoining`).
3. A damaged store is replaced by an empty one, and then treated like a lost one. The damaged directory is kept beside it.
4. If most voters of a partition have lost their data, the cluster does not start: nothing can show what is missing.
5. Nor does it start if a store belongs to another cluster (`identity.py`).
"""

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import attrs

from trinamo.base import NodeId, PartitionId, StorageDamaged, StorageError
from trinamo.base.log import Logger
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.cluster.records import NodeRecord, Topology, node_number
from trinamo.lsm import DirectoryStorage, MemoryStorage, ReplicaRecord, Store
from trinamo.lsm.formats import MIGRATION_DIRECTORY, find_stores, needs_migration
from trinamo.lsm.store_files import NODE_NAME as NODE_NAME
from trinamo.partition.host.rejoining import REJOINING_MEMBERS_MIN
from trinamo.raft import Entry, EntryKind, Membership
from trinamo.raft.storage import read_entries, read_membership
from trinamo.ring import REPLICATION_FACTOR
from trinamo.server.config import Config
from trinamo.server.nodes.identity import LATE, check_one_cluster, draw_name
from trinamo.server.nodes.machines import Disk
from trinamo.supervisor.placement.replica_assignment import known_topology
from trinamo.world import Random, Storage

_log = Logger("trinamo.node")


def storages(config: Config, *, with_items: bool = True) -> dict[NodeId, MemoryStorage | DirectoryStorage]:
    """Return the storage of each node. Raises `StorageError` for a directory that cannot be used."""
    if config.data is None:
        return {node: MemoryStorage() for node in config.node_ids}
    upgrade(config.data, _log.warning)
    return disks_of_members(
        _find_nodes(config.data), config, partial(new_storage, config, with_items=with_items)
    )


def disks_of_members[D: Disk](
    found: Iterable[NodeId], config: Config, disk_of: Callable[[NodeId], D]
) -> dict[NodeId, D]:
    """Return the disk of each node in the latest topology on the disks of the nodes `found`. Raises `StorageError`."""
    held = {node: disk_of(node) for node in found}
    try:
        check_one_cluster(held)
        topology = _latest_topology(held)
    except BaseException:
        _close(held.values())
        raise
    nodes = {*held, *config.node_ids} if topology is None else set(topology.node_ids)
    _close(storage for node, storage in held.items() if node not in nodes)
    return {node: held.get(node) or disk_of(node) for node in sorted(nodes, key=node_number)}


def upgrade(path: Path, report: Callable[[str], None]) -> None:
    """Migrate a data directory if it has an earlier format. `report` is called with lines of progress. Raises `StorageError`."""
    if needs_migration(path):
        from trinamo.migration import migrate

        migrate(path, report)


def recover_stores(path: Path) -> None:
    """End an interrupted conversion, which may have left a node without its directory. Raises `StorageError`."""
    if os.path.exists(path / MIGRATION_DIRECTORY):
        from trinamo.migration import recover

        recover(path)


def new_storage(config: Config, node: NodeId, *, with_items: bool = True) -> MemoryStorage | DirectoryStorage:
    """Return the storage of a node."""
    if config.data is None:
        return MemoryStorage()
    return DirectoryStorage(config.data / node, config.durability, with_items=with_items)


def topology_of(opened: Mapping[NodeId, Storage], config: Config, random: Random) -> Topology:
    """Return the latest topology that the stores have, or that of a new cluster. It has a name, which the nodes record."""
    latest = _latest_topology(opened)
    if latest is None:
        return Topology.of_new_cluster(map(NodeRecord, opened), draw_name(random), config.replicas)
    return latest if latest.cluster else attrs.evolve(latest, cluster=LATE + draw_name(random))


def _latest_topology(opened: Mapping[NodeId, Storage]) -> Topology | None:
    known: list[Topology] = []
    for storage in opened.values():
        with suppress(StorageDamaged):  # `record_new_stores` replaces it
            topology = known_topology(Store.open(storage))
            known += [] if topology is None else [topology]
    if not known:
        return None
    latest = max(known, key=lambda topology: topology.version)
    return attrs.evolve(latest, cluster=max(each.cluster for each in known))  # some may lack a late name


def _close(opened: Iterable[Disk]) -> None:
    for storage in opened:
        storage.close()


def record_new_stores(opened: Mapping[NodeId, Storage]) -> None:
    """Open all stores. Replace damaged ones, and let every store without data record the latest partition of the others.

    Raises `StorageDamaged` if the stores that are left may not have all data.
    """
    stores, damaged = _open(opened)
    records = [record for store in stores.values() for record in store.records()]
    voters = _find_voters(stores)
    if _latest_topology(opened) is None:
        _check_voters(voters, opened)
    system = next((record for record in records if record.partition == SYSTEM_PARTITION), None)
    if system is None and (records or any(store.is_older(SYSTEM_PARTITION) for store in stores.values())):
        raise StorageDamaged(
            _describe(damaged, [node for node in list(opened)[:REPLICATION_FACTOR] if node in stores])
        )
    for record in records if damaged else [system] if system is not None else []:
        _check_majority(record, voters[record.partition], stores, damaged)
    if damaged and not records:
        raise StorageDamaged(_describe(damaged))
    last = max((record.partition for record in records), default=PartitionId(0))
    for node, store in stores.items():
        if store.is_new and any(node in each for each in voters.values()):
            _log.warning("data is missing; it is copied from the other nodes", node=node)
        store.record_older_partitions(last)  # only now: a start that is refused changes nothing
    for node, error in damaged.items():
        opened[node].replace()
        Store.open(opened[node]).record_older_partitions(last)
        _log.warning("damaged data replaced; it is copied from the other nodes", node=node, reason=str(error))


def _open(opened: Mapping[NodeId, Storage]) -> tuple[dict[NodeId, Store], dict[NodeId, StorageDamaged]]:
    stores: dict[NodeId, Store] = {}
    damaged: dict[NodeId, StorageDamaged] = {}
    for node, storage in opened.items():
        try:
            stores[node] = Store.open(storage)
        except StorageDamaged as error:
            damaged[node] = error
    return stores, damaged


def _find_voters(stores: Mapping[NodeId, Store]) -> dict[PartitionId, Sequence[NodeId]]:
    """Return the voters of each partition, as the replica knows them that has applied the most."""
    latest: dict[PartitionId, tuple[int, Sequence[NodeId]]] = {}
    for store in stores.values():
        for record in store.records():
            applied, voters = 0, record.voters
            with suppress(StorageDamaged):  # the replica reports it when it starts
                applied, voters = store.applied(record.partition).index, read_membership(store, record).voters
            latest[record.partition] = max(latest.get(record.partition, (-1, ())), (applied, voters))
    return {partition: voters for partition, (_, voters) in latest.items()}


def _check_voters(voters: Mapping[PartitionId, Sequence[NodeId]], opened: Mapping[NodeId, Storage]) -> None:
    """Raise `StorageError` if the replicas need nodes that the cluster does not have."""
    others = {node for each in voters.values() for node in each} - opened.keys()
    if others:
        count = len(opened) + len(others)
        raise StorageError(
            f"the data belongs to a cluster of at least {count} nodes: start it with --nodes {count}"
        )


def _check_majority(
    record: ReplicaRecord,
    voters: Sequence[NodeId],
    stores: Mapping[NodeId, Store],
    damaged: Mapping[NodeId, StorageDamaged],
) -> None:
    """Raise `StorageDamaged` if most voters of a partition have lost it: no leader could be elected."""
    if len(voters) < REJOINING_MEMBERS_MIN and not damaged:
        return  # a small group needs all its voters for every decision, so the others know everything

    def find_lost(nodes: Sequence[NodeId]) -> list[NodeId]:
        return [
            each for each in nodes if each in damaged or (each in stores and _is_lost(stores[each], record))
        ]

    if 2 * len(find_lost(voters)) >= len(voters):
        voters = _voters_in_log(record.partition, stores) or voters  # a crash takes what was applied last
        if 2 * len(lost := find_lost(voters)) >= len(voters):
            raise StorageDamaged(_describe(damaged, lost))


def _voters_in_log(partition: PartitionId, stores: Mapping[NodeId, Store]) -> Sequence[NodeId]:
    """Return the voters of the latest change of members that no replica has applied, if a log has one."""
    applied, changes = 0, list[Entry]()
    for store in stores.values():
        if (record := store.find_record(partition)) is not None:
            with suppress(StorageError):  # the replica reports it when it starts
                applied = max(applied, store.applied(partition).index)
                changes += [entry for entry in read_entries(store, record) if entry.kind is EntryKind.CONFIG]
    latest = max(changes, key=lambda entry: (entry.term, entry.index), default=None)
    return () if latest is None or latest.index <= applied else Membership.decode(latest.payload).voters


def _is_lost(store: Store, record: ReplicaRecord) -> bool:
    """Whether a store lacks a replica that it had, or that an earlier store of its node had."""
    held = store.find_record(record.partition)
    if held is not None:
        return bool(held.rejoining)
    return store.is_new or store.is_older(record.partition)


def _describe(damaged: Mapping[NodeId, StorageDamaged], lost: Sequence[NodeId] = ()) -> str:
    """Return what is wrong, and what the user can do."""
    nodes = " and ".join(sorted({*lost, *damaged}))
    reasons = "".join(f" ({error})" for error in damaged.values())
    return (
        f"the data of {nodes} is {'damaged' if damaged else 'lost'}{reasons}, and no majority of copies is left: "
        "restore the directories of these nodes, or delete those of all nodes to start with an empty cluster"
    )


def _find_nodes(path: Path) -> list[NodeId]:
    """Return the nodes that have a directory."""
    try:
        return [NodeId(name) for name in find_stores(path)]
    except FileNotFoundError:
        return []
    except OSError as error:
        raise StorageError(f"data directory {path}: {error.strerror}") from error
