"""The deployments with all nodes in one process.

The nodes follow the catalog, also if the request that changed it has ended with an earlier server
(docs/design/membership.md, rule 3).
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence

import attrs
import trio

from trinamo.actor import Backoff
from trinamo.base import NodeId
from trinamo.cluster.records import NodeState, Topology
from trinamo.node.node import Node
from trinamo.server.control.live_cluster import live_node
from trinamo.server.nodes.deployment import Deployment, NodeOwner, Slots, change_topology, with_another_node
from trinamo.server.nodes.directory import (
    disks_of_members,
    new_storage,
    record_new_stores,
    storages,
    topology_of,
)
from trinamo.server.nodes.machines import Disk, Machines
from trinamo.server.nodes.node_slot import NodeSlot
from trinamo.world import (
    MemoryHub,
    Network,
    Random,
    SharedTimeline,
    TcpNetwork,
    TcpPort,
    World,
    new_secret,
    system_random,
)


@attrs.frozen
class _Release:
    """A removed node that still runs, or still has its data."""

    slot: NodeSlot
    done: trio.Event = attrs.Factory(trio.Event)


class AllNodes(Deployment):
    """All nodes run here. They are linked in memory, or by TCP on one port of the loopback address."""

    def __init__(self, cluster: NodeOwner, slots: Slots) -> None:
        super().__init__(cluster, slots, Topology.of_new_cluster(()))
        self._timeline = SharedTimeline(cluster.machine_clock)
        self._config = cluster.config
        self._hub = MemoryHub()
        self._port = TcpPort({}, new_secret(), one_machine=True) if self._config.transport == "tcp" else None
        self._joining = trio.Lock()
        self._releases: dict[NodeId, _Release] = {}
        self._nursery: trio.Nursery | None = None

    @property
    def node_ids(self) -> Sequence[NodeId]:
        return list(self._slots)

    def open_disks(self) -> Mapping[NodeId, Disk]:
        return storages(self._config)

    def _new_disk(self, node: NodeId) -> Disk:
        return new_storage(self._config, node)

    def read_topology(self, disks: Mapping[NodeId, Disk]) -> Topology:
        record_new_stores(disks)
        return topology_of(disks, self._config, self._random_of_name())

    def _random_of_name(self) -> Random:
        return system_random()  # clusters with the same seed need different names

    async def prepare(self, nursery: trio.Nursery) -> None:
        self._nursery = nursery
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
            self._injector.new_failpoints(slot.id),
            timeline=self._timeline,
        )

    def on_node(self, node: Node) -> None:
        node.view.subscribe(lambda _: self._release_removed(node.view.topology))

    async def start_added_nodes(self, start: Callable[[NodeSlot], Awaitable[None]]) -> None:
        for node in self._find_unstarted(live_node(self._cluster).view.topology):
            await start(self._add_slot(node))

    async def add_node(self, start: Callable[[NodeSlot], Awaitable[None]]) -> NodeId:
        async with self._joining:
            self.topology = await change_topology(self._cluster, self._with_unstarted_node)
            node = self._find_unstarted(self.topology)[0]
            slot = self._add_slot(node)
        await start(slot)
        return node

    def _add_slot(self, node: NodeId) -> NodeSlot:
        if self._port is not None:
            self._port.addresses[node] = self._port.addresses[next(iter(self._slots))]
        slot = self._slots[node] = NodeSlot(node, self._new_disk(node), Backoff(self._cluster.clock))
        return slot

    def _with_unstarted_node(self, topology: Topology) -> Topology:
        """Return the topology with a node that does not run yet. An earlier attempt may have added it and lost the answer."""
        return topology if self._find_unstarted(topology) else with_another_node(topology)

    def _find_unstarted(self, topology: Topology) -> Sequence[NodeId]:
        # A topology may be older than the removal of a node, and a leaving node needs no start.
        staying = [record.node for record in topology.nodes if record.state is not NodeState.LEAVING]
        return [node for node in staying if node not in self._slots]

    async def wait_released(self, node: NodeId) -> None:
        if (release := self._releases.get(node)) is not None:
            await release.done.wait()

    def _release_removed(self, topology: Topology) -> None:
        """Begin to free the nodes that the catalog has removed. The request for a removal may have ended long ago."""
        assert self._nursery is not None, "nodes run"
        for node in [each for each in topology.removed if each in self._slots]:
            release = self._releases[node] = _Release(self._slots.pop(node))  # it gets no more requests
            self._nursery.start_soon(self._release, release)

    async def _release(self, release: _Release) -> None:
        slot = release.slot
        node, slot.node = slot.node, None  # so it is not restarted after a failure
        if node is not None:
            await node.wait_unused(self._cluster.clock)
            if node.alive:
                node.crash()
            await node.ended.wait()
        if self._port is not None:
            del self._port.addresses[slot.id]
        slot.storage.discard()
        del self._releases[slot.id]
        release.done.set()

    def close_disks(self) -> None:
        super().close_disks()
        while self._releases:
            _, release = self._releases.popitem()
            release.slot.storage.close()
            release.done.set()


class NodesOnMachines(AllNodes):
    """All nodes run here, each with the disk, the clock and the network of a simulated machine."""

    def __init__(self, cluster: NodeOwner, slots: Slots, machines: Machines) -> None:
        super().__init__(cluster, slots)
        self._machines = machines

    def open_disks(self) -> Mapping[NodeId, Disk]:
        return disks_of_members(self._machines.names, self._config, self._new_disk)

    def _new_disk(self, node: NodeId) -> Disk:
        return self._machines.disk(node)

    def _random_of_name(self) -> Random:
        return self._machines.random

    def make_world(self, slot: NodeSlot) -> World:
        return attrs.evolve(self._machines.boot(slot.id), network_faults=self._injector.network_faults)

    async def run_node(self, node: Node, task_status: trio.TaskStatus[None]) -> None:
        await self._machines.run_node(node, task_status)
