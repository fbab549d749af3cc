"""How the nodes of a cluster are deployed: where their disks and networks come from, and how a node is added.

AllNodes            all in this process                           all_nodes.py
NodesOnMachines     the same, each on a simulated machine
LaunchedNode        one in this process, started by `Launcher`    single_node.py
JoinedNode          one in this process, started by hand
"""

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Protocol

import trio

from trinamo.base import NodeId
from trinamo.cluster.records import Topology
from trinamo.cluster.topology import NodeRefused, with_new_node
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.node.node import Node, NodeConfig
from trinamo.server.config import NODES_MAX, Config
from trinamo.server.control.live_cluster import LiveCluster
from trinamo.server.control.majority import (
    on_majority,
)
from trinamo.server.control.usage import ClusterUsage
from trinamo.server.layers.chain import Layers
from trinamo.server.nodes.fault_injector import FaultInjector
from trinamo.server.nodes.machines import Disk
from trinamo.server.nodes.node_slot import NodeSlot
from trinamo.server.rpc import Processes
from trinamo.world import Clock, Random, World

Slots = dict[NodeId, NodeSlot]


class NodeOwner(LiveCluster, Protocol):
    """The part of `Cluster` that its nodes use."""

    config: Config
    machine_clock: Clock
    node_config: NodeConfig
    injector: FaultInjector
    layers: Layers
    usage: ClusterUsage

    @property
    def random(self) -> Random: ...


class Deployment(ABC):
    """What a cluster does differently in each way to run it. Methods are in the order in which a start calls them."""

    processes: Processes | None = None
    """The processes of the other nodes, None if all nodes run in this one."""

    def __init__(self, cluster: NodeOwner, slots: Slots, topology: Topology) -> None:
        self._cluster = cluster
        self._slots = slots
        self._injector = cluster.injector
        self.topology = topology
        """The latest that is known, for nodes without data."""
        self.removed = trio.Event()
        """Set when the only node of this process was removed from the cluster."""

    @property
    @abstractmethod
    def node_ids(self) -> Sequence[NodeId]:
        """All nodes of the cluster in order, also those of other processes."""

    @abstractmethod
    def open_disks(self) -> Mapping[NodeId, Disk]:
        """Return the disk of each node of this process."""

    def read_topology(self, disks: Mapping[NodeId, Disk]) -> Topology:
        """Return the topology with which the nodes start. Raises `StorageError`."""
        return self.topology

    @abstractmethod
    async def prepare(self, nursery: trio.Nursery) -> None:
        """Start what the nodes need to reach each other."""

    @abstractmethod
    def make_world(self, slot: NodeSlot) -> World:
        """Return the World for one start of a node."""

    def on_node(self, node: Node) -> None:  # noqa: B027  # most have nothing to follow
        """Follow a node that is about to run."""

    async def run_node(self, node: Node, task_status: trio.TaskStatus[None]) -> None:
        """Run a node until it is crashed or cancelled."""
        await node.run(task_status=task_status)

    async def start_added_nodes(self, start: Callable[[NodeSlot], Awaitable[None]]) -> None:  # noqa: B027  # as above
        """Start the nodes of this process that only the catalog has, because the server stopped before a store had them."""

    def on_ready(self, nursery: trio.Nursery) -> None:  # noqa: B027  # most have nothing to start
        """Start what needs a cluster that serves requests."""

    @abstractmethod
    async def add_node(self, start: Callable[[NodeSlot], Awaitable[None]]) -> NodeId:
        """Add a node, and return its name when it runs. `start` starts one in this process. Raises `BadControlRequest`."""

    @abstractmethod
    async def wait_released(self, node: NodeId) -> None:
        """Return when what a removed node has used in this process is freed."""

    def close_disks(self) -> None:
        """Close all disks of this process, after its nodes have ended."""
        for slot in self._slots.values():
            slot.storage.close()


async def change_topology(cluster: LiveCluster, alter: Callable[[Topology], Topology]) -> Topology:
    """Commit the topology that `alter` returns, and return it. Raises `BadControlRequest`.

    After a lost response, `alter` may get its own result, and must then return it unchanged.
    """
    try:
        return await on_majority(
            cluster,
            lambda node: node.catalog.change_topology(alter),
            failed="the nodes were not changed",
            unknown="the nodes may or may not have changed",
        )
    except NodeRefused as error:
        raise BadControlRequest(str(error)) from error


def with_another_node(topology: Topology) -> Topology:
    """Return the topology with one more node on this machine. Raises `NodeRefused`."""
    if len(topology.nodes) >= NODES_MAX:
        raise NodeRefused(f"a machine has at most {NODES_MAX} nodes")
    return with_new_node(topology)
