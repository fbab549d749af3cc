"""The deployments with all nodes in one process."""

from collections.abc import Awaitable, Callable, Mapping, Sequence

import attrs
import trio

from trinamo.actor import Backoff
from trinamo.base import NodeId
from trinamo.cluster.records import Topology
from trinamo.node.node import Node
from trinamo.server.nodes.deployment import Deployment, NodeOwner, Slots, change_topology, with_another_node
from trinamo.server.nodes.directory import new_storage, record_new_stores, storages, topology_of
from trinamo.server.nodes.machines import Disk, Machines
from trinamo.server.nodes.node_slot import NodeSlot
from trinamo.world import MemoryHub, Network, SharedTimeline, TcpNetwork, TcpPort, World, new_secret


class AllNodes(Deployment):
    """All nodes run here. They are linked in memory, or by TCP on one port of the loopback address."""

    def __init__(self, cluster: NodeOwner, slots: Slots) -> None:
        super().__init__(cluster, slots, Topology.of_new_cluster(()))
        self._timeline = SharedTimeline(cluster.machine_clock)
        self._config = cluster.config
        self._hub = MemoryHub()
        self._port = TcpPort({}, new_secret(), one_machine=True) if self._config.transport == "tcp" else None
        self._joining = trio.Lock()

    @property
    def node_ids(self) -> Sequence[NodeId]:
        return list(self._slots)

    def open_disks(self) -> Mapping[NodeId, Disk]:
        return storages(self._config)

    def _new_disk(self, node: NodeId) -> Disk:
        return new_storage(self._config, node)

    def read_topology(self, disks: Mapping[NodeId, Disk]) -> Topology:
        record_new_stores(disks)
        return topology_of(disks, self._config)

    async def prepare(self, nursery: trio.Nursery) -> None:
        if self._port is not None:
            address = "127.0.0.1", await self._port.bind()
            self._port.addresses.update(dict.fromkeys(self._slots, address))
            nursery.start_soon(self._port.serve)

    def make_world(self, slot: NodeSlot) -> World:
        network: Network = (
            self._hub.network(slot.id) if self._port is None else TcpNetwork(slot.id, self._port, "")
        )
        return World(
            slot.id,
            self._cluster.clock,
            network,
            slot.storage,
            self._cluster.random,
            self._injector.network_faults,
            timeline=self._timeline,
        )

    async def add_node(self, start: Callable[[NodeSlot], Awaitable[None]]) -> NodeId:
        async with self._joining:
            self.topology = await change_topology(self._cluster, self._with_unstarted_node)
            node = self._find_unstarted(self.topology)[0]
            if self._port is not None:
                self._port.addresses[node] = self._port.addresses[next(iter(self._slots))]
            slot = self._slots[node] = NodeSlot(node, self._new_disk(node), Backoff(self._cluster.clock))
        await start(slot)
        return node

    def _with_unstarted_node(self, topology: Topology) -> Topology:
        """Return the topology with a node that does not run yet. An earlier attempt may have added it and lost the answer."""
        return topology if self._find_unstarted(topology) else with_another_node(topology)

    def _find_unstarted(self, topology: Topology) -> Sequence[NodeId]:
        return [node for node in topology.node_ids if node not in self._slots]

    async def release_node(self, node: NodeId) -> None:
        slot = self._slots.pop(node, None)  # it gets no more requests
        if slot is None:
            return  # another request has removed it as well
        if slot.node is not None:
            await slot.node.wait_unused()
            if slot.alive:
                slot.node.crash()
            await slot.node.ended.wait()
        if self._port is not None:
            del self._port.addresses[node]
        slot.storage.discard()


class NodesOnMachines(AllNodes):
    """All nodes run here, each with the disk, the clock and the network of a simulated machine."""

    def __init__(self, cluster: NodeOwner, slots: Slots, machines: Machines) -> None:
        super().__init__(cluster, slots)
        self._machines = machines

    def open_disks(self) -> Mapping[NodeId, Disk]:
        return {node: self._new_disk(node) for node in self._config.node_ids}

    def _new_disk(self, node: NodeId) -> Disk:
        return self._machines.disk(node)

    def make_world(self, slot: NodeSlot) -> World:
        return attrs.evolve(self._machines.boot(slot.id), network_faults=self._injector.network_faults)

    async def run_node(self, node: Node, task_status: trio.TaskStatus[None]) -> None:
        await self._machines.run_node(node, task_status)
