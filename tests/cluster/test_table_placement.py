"""Claims about the nodes that get replicas of new partitions."""

from random import Random

import pytest

from trinamo.base import NodeId, PartitionId
from trinamo.cluster import CatalogView
from trinamo.cluster.records import NodeRecord, Topology
from trinamo.cluster.table_placement import TablePlacement
from trinamo.cluster.topology import with_leaving_node, with_new_node


@pytest.mark.parametrize(("leaving", "chosen"), [("", "n1 n2 n3"), ("n1", "n2 n3 n4")])
def test_a_joining_node_gets_a_new_partition_if_too_few_nodes_are_active(leaving: str, chosen: str) -> None:
    topology = with_new_node(Topology.of_new_cluster(NodeRecord(NodeId(name)) for name in ("n1", "n2", "n3")))
    if leaving:
        topology = with_leaving_node(topology, NodeId(leaving))
    placement = TablePlacement(Random(0), CatalogView(topology), 1)
    split = placement.place_split(topology.system, b"key", PartitionId(2), ())
    assert sorted(split.partition.replicas) == chosen.split()
