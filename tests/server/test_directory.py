"""Claims about the data directory of a cluster."""

from functools import partial
from pathlib import Path
from shutil import rmtree

import attrs
import pytest

from lsm.nodes import record, write_log
from trinamo.base import NodeId, PartitionId, StorageError
from trinamo.cluster.records import NodeRecord, Topology, encode_record
from trinamo.lsm import Store
from trinamo.raft import Entry, EntryKind, Membership
from trinamo.raft.storage import GroupLog
from trinamo.server.config import Config
from trinamo.server.nodes.directory import record_new_stores, storages


def _create_system_replica(store: Store) -> None:
    made = attrs.evolve(record(1, store.new_keyspace()), voters=(NodeId("n1"), NodeId("n2"), NodeId("n3")))
    write_log(store, lambda batch: store.create_replica(batch, made))


def _older(path: Path, *, fill: int = 0) -> dict[NodeId, bool]:
    """Start with a directory, give the first nodes a replica of partition 1, and return which stores are newer than it."""
    opened = storages(Config(nodes=3, data=path))
    try:
        record_new_stores(opened)
        stores = {node: Store.open(storage) for node, storage in opened.items()}
        for store in list(stores.values())[:fill]:
            _create_system_replica(store)
        return {node: store.is_older(PartitionId(1)) for node, store in stores.items()}
    finally:
        for storage in opened.values():
            storage.close()


def test_the_store_of_an_emptied_node_knows_that_others_are_older(tmp_path: Path) -> None:
    assert not any(_older(tmp_path).values()), "a new cluster has no older partitions"
    assert not any(_older(tmp_path, fill=3).values()), "nor has one that stopped before it had partitions"
    rmtree(tmp_path / "n3")
    for _ in range(2):
        assert _older(tmp_path) == {"n1": False, "n2": False, "n3": True}


@pytest.mark.slow
def test_a_cluster_that_lost_most_of_its_data_does_not_start(tmp_path: Path) -> None:
    _older(tmp_path, fill=3)
    rmtree(tmp_path / "n1")
    rmtree(tmp_path / "n3")
    with pytest.raises(StorageError, match=r"^the data of n1 and n3 is lost"):
        _older(tmp_path)


@pytest.mark.slow
def test_a_refused_start_changes_nothing(tmp_path: Path) -> None:
    """If one of two lost directories is restored, the other one is still known to be lost."""
    _older(tmp_path, fill=3)
    (tmp_path / "n1").rename(tmp_path / "kept")
    rmtree(tmp_path / "n2")
    with pytest.raises(StorageError, match=r"^the data of n1 and n2 is lost"):
        _older(tmp_path)
    rmtree(tmp_path / "n1")
    (tmp_path / "kept").rename(tmp_path / "n1")
    assert _older(tmp_path) == {"n1": False, "n2": True, "n3": False}


@pytest.mark.slow
def test_a_cluster_that_lost_its_catalog_does_not_start_empty(tmp_path: Path) -> None:
    """The nodes that are left never had a replica of the system partition, or are copies that were not complete yet."""
    _older(tmp_path, fill=3)
    rmtree(tmp_path / "n3")
    _older(tmp_path)  # it would begin to copy the data to n3
    rmtree(tmp_path / "n1")
    rmtree(tmp_path / "n2")
    for _ in range(2):
        with pytest.raises(StorageError, match=r"^the data of n1 and n2 and n3 is lost"):
            _older(tmp_path)


@pytest.mark.slow
def test_a_cluster_with_too_few_nodes_does_not_start(tmp_path: Path) -> None:
    _older(tmp_path, fill=3)
    rmtree(tmp_path / "n2")
    rmtree(tmp_path / "n3")
    opened = storages(Config(nodes=1, data=tmp_path))
    with pytest.raises(StorageError, match="start it with --nodes 3"):
        record_new_stores(opened)
    opened[NodeId("n1")].close()


@pytest.mark.slow
def test_a_first_start_that_was_interrupted_can_be_repeated(tmp_path: Path) -> None:
    _older(tmp_path, fill=1)
    assert not any(_older(tmp_path).values())


def _lack_the_replica(path, voters_in_log):
    """Let n2 and n3 know the catalog and lack partition 1, of which n1 has applied no change of members."""
    _older(path, fill=1)
    opened = storages(Config(nodes=3, data=path))
    topology = encode_record(Topology.of_new_cluster(map(NodeRecord, opened)))
    for node in ("n2", "n3"):
        store = Store.open(opened[node])
        write_log(store, partial(store.put_topology, topology=topology))
        write_log(store, partial(store.put_older_partitions, last=PartitionId(1)))
    store, entry = Store.open(opened["n1"]), Entry(1, 1, EntryKind.CONFIG, Membership(voters_in_log).encode())
    write_log(store, partial(GroupLog(store, 1, 1, 0).append, entries=[entry]))
    for storage in opened.values():
        storage.close()


@pytest.mark.slow
def test_nodes_whose_replicas_have_moved_away_have_lost_nothing(tmp_path):
    """After `kill -9`, the moves may be in the log alone."""
    _lack_the_replica(tmp_path, ("n1",))
    assert _older(tmp_path) == {"n1": False, "n2": True, "n3": True}


@pytest.mark.slow
def test_replaced_stores_that_were_killed_before_they_had_their_replicas_count_as_lost(tmp_path):
    _lack_the_replica(tmp_path, ("n1", "n2", "n3"))
    with pytest.raises(StorageError, match="the data of n2 and n3 is lost"):
        _older(tmp_path)
