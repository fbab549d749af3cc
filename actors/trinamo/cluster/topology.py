"""Changes of the topology: pure functions that return the next one (docs/design/membership.md)."""

import attrs

from trinamo.base import NodeId
from trinamo.cluster.records import NodeRecord, NodeState, PartitionRecord, Topology, node_number


class NodeRefused(Exception):
    """A node cannot be added or removed. `str(error)` is one line for the user."""


def with_new_node(topology: Topology) -> Topology:
    """Return the topology with a joining node, the last one. It gets a name that no node has had before."""
    newest = max(map(node_number, (*topology.node_ids, *topology.removed)), default=0)
    return _with_node(topology, NodeRecord(NodeId(f"n{newest + 1}"), NodeState.JOINING))


def with_joining_node(topology: Topology, node: NodeId, address: str) -> Topology:
    """Return the topology with a node that has chosen its own name. Raises `NodeRefused`.

    If the node is known at this address, nothing changes: it has joined before, and its data was lost.
    """
    if node in topology.removed:
        raise NodeRefused(f"{node} was removed, and its name cannot be used again")
    for record in topology.nodes:
        if record.node == node and record.address != address:
            raise NodeRefused(f"the name {node} is taken: this node is at {record.address}")
        if record.address == address and record.node != node:
            raise NodeRefused(f"{address} is the address of {record.node}")
    if topology.find(node) is not None:
        return topology
    return _with_node(topology, NodeRecord(node, NodeState.JOINING, address))


def _with_node(topology: Topology, record: NodeRecord) -> Topology:
    return attrs.evolve(topology, nodes=(*topology.nodes, record))


def with_state(topology: Topology, node: NodeId, state: NodeState) -> Topology:
    """Return the topology with a node in another state."""
    nodes = tuple(
        attrs.evolve(record, state=state) if record.node == node else record for record in topology.nodes
    )
    return attrs.evolve(topology, nodes=nodes)


def with_leaving_node(topology: Topology, node: NodeId) -> Topology:
    """Return the topology with a node that is to be removed, the same if it was removed before. Raises `NodeRefused`."""
    if node in topology.removed:
        return topology
    if topology.find(node) is None:
        known = ", ".join(topology.node_ids)
        raise NodeRefused(f"there is no node {node}; the nodes are {known}")
    usable = (NodeState.JOINING, NodeState.ACTIVE)
    left = [each for each in topology.nodes if each.node != node and each.state in usable]
    if (missing := topology.replication_factor - len(left)) > 0:
        nodes = "1 node" if len(left) == 1 else f"{len(left)} nodes"
        more = "a node" if missing == 1 else f"{missing} nodes"
        raise NodeRefused(
            f"{node} cannot be removed: a partition has {topology.replication_factor} replicas, and {nodes} would be left; "
            f"add {more} first"
        )
    return with_state(topology, node, NodeState.LEAVING)


def with_system_route(topology: Topology, route: PartitionRecord) -> Topology:
    """Return the topology with another record of the system partition."""
    return topology if topology.system == route else attrs.evolve(topology, system=route)


def without_node(topology: Topology, node: NodeId) -> Topology:
    """Return the topology without a node."""
    nodes = tuple(record for record in topology.nodes if record.node != node)
    return attrs.evolve(topology, nodes=nodes, removed=(*topology.removed, node))
