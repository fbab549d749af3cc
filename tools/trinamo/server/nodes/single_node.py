"""The deployments with one node in each process. `Processes` reaches the others (docs/design/processes.md)."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.base.log import Logger
from trinamo.cluster.records import Topology
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.lsm import DirectoryStorage, MemoryStorage
from trinamo.node.node import Node
from trinamo.server.control.live_cluster import has_quorum_contact
from trinamo.server.nodes.deployment import Deployment, NodeOwner, Slots, change_topology, with_another_node
from trinamo.server.nodes.joining import answer_join_requests
from trinamo.server.nodes.machines import Disk
from trinamo.server.nodes.node_slot import NodeSlot
from trinamo.server.nodes.recovery import recover, report_lost_replicas
from trinamo.server.rpc import SERVICE, Processes
from trinamo.world import TcpNetwork, TcpPort, World
from trinamo.world.stalls import ActiveClock

_log = Logger("trinamo.node")

UNREACHABLE_REPORTED_S: Final = 5.0  # after the start of a node; one that can start has done so by then


@attrs.frozen(eq=False)
class SingleNode:
    """The node of a process that runs only one.

    `port` listens already. `topology` is that of a new cluster, or the latest that is known. `follow` is called with each new
    one, and lets `port` know the addresses. With `restarted`, the cluster runs already: a store without data is filled by the
    other nodes.
    """

    id: NodeId
    port: TcpPort
    storage: MemoryStorage | DirectoryStorage
    topology: Topology
    follow: Callable[[Topology], None]
    restarted: bool = False
    clock: ActiveClock | None = None
    """The clock that the processes of one launcher share."""
    is_joined: bool = False
    """Whether a user starts each process."""


class LaunchedNode(Deployment):
    """One node runs here. The launcher starts the process of each node that the topology has."""

    processes: Processes

    def __init__(self, cluster: NodeOwner, slots: Slots, single: SingleNode) -> None:
        super().__init__(cluster, slots, single.topology)
        self._single = single
        self._adding = trio.Lock()  # two requests would propose the same name
        # The name of the links behind the port. Nodes of other clusters are not reached.
        self._service = f"@{single.topology.cluster}"
        network = TcpNetwork(single.id, single.port, self._service + SERVICE)
        world = World(single.id, cluster.clock, network, MemoryStorage(), cluster.random)
        self.processes = Processes(world, cluster.functions)
        self.processes.set_nodes(single.topology.node_ids)

    @property
    def node_ids(self) -> Sequence[NodeId]:
        return self.topology.node_ids

    def open_disks(self) -> Mapping[NodeId, Disk]:
        return {self._single.id: self._single.storage}

    async def prepare(self, nursery: trio.Nursery) -> None:
        nursery.start_soon(self._single.port.serve)
        self._follow_topology(self.topology)
        nursery.start_soon(self.processes.run)
        if self._single.restarted:
            self.topology = await recover(
                self.processes, self._cluster.clock, self._injector, self._single.storage, self.topology
            )

    def make_world(self, slot: NodeSlot) -> World:
        network = TcpNetwork(slot.id, self._single.port, self._service)
        return World(
            slot.id,
            self._cluster.clock,
            network,
            slot.storage,
            self._cluster.random,
            self._injector.network_faults,
        )

    def on_node(self, node: Node) -> None:
        self._follow_topology(node.view.topology)
        node.view.subscribe(lambda _: self._follow_topology(node.view.topology))

    def on_ready(self, nursery: trio.Nursery) -> None:
        if self._single.restarted:
            nursery.start_soon(report_lost_replicas, self._cluster)

    def _follow_topology(self, topology: Topology) -> None:
        """Keep links to the processes of the nodes that the catalog has now."""
        self.topology = topology
        self._single.follow(topology)
        if topology.version > 0 and topology.find(self._single.id) is None:
            self.removed.set()
        self.processes.set_nodes(topology.node_ids)

    async def add_node(self, start: Callable[[NodeSlot], Awaitable[None]]) -> NodeId:
        node = NodeId("")

        def add_once(topology: Topology) -> Topology:
            nonlocal node
            if topology.find(node) is None:
                topology = with_another_node(topology)
                node = topology.node_ids[-1]
            return topology

        async with self._adding:
            await change_topology(self._cluster, add_once)
        await self.processes.wait_alive(node)  # the launcher starts it
        return node

    async def wait_released(self, node: NodeId) -> None:
        """The process of the node ends itself."""


class JoinedNode(LaunchedNode):
    """One node runs here. A user starts each process, and its node asks a member to add it (`joining.py`)."""

    _has_reported_other_cluster = False

    async def prepare(self, nursery: trio.Nursery) -> None:
        self._single.port.on_not_served = self._report_other_cluster
        nursery.start_soon(self._report_unreachable)
        await super().prepare(nursery)

    def _report_other_cluster(self, name: str) -> None:
        """Warn once if the members of another cluster connect to this node. They try twice per second."""
        node = self._single.id
        is_of_other_cluster = name.startswith(f"{node}@") and name.partition("/")[0] != node + self._service
        if is_of_other_cluster and not self._has_reported_other_cluster:
            self._has_reported_other_cluster = True
            _log.warning(
                "another cluster expects this node",
                reason=f"{node} was started without that cluster's data, or a node of an earlier cluster is still running",
                fix=f"if {node} has your tables, stop the other cluster's nodes; "
                f"otherwise stop {node}, move its data away, and start it with --join",
            )

    async def _report_unreachable(self) -> None:
        """Tell the user why the node still waits for the others."""
        clock = self._cluster.clock
        await clock.sleep_until(clock.monotonic() + UNREACHABLE_REPORTED_S)
        reasons = [] if has_quorum_contact(self._cluster) else await self.processes.find_unreachable()
        if reasons:
            _log.warning("waiting for other nodes", unreachable="; ".join(reasons))

    def on_ready(self, nursery: trio.Nursery) -> None:
        super().on_ready(nursery)
        nursery.start_soon(answer_join_requests, self._cluster, self._single.port)

    async def add_node(self, start: Callable[[NodeSlot], Awaitable[None]]) -> NodeId:
        raise BadControlRequest("a node joins when it is started with `trinamo node --join`")
