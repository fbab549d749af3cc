"""Our own engine: starts and restarts the nodes of this process, and adds and removes nodes.

A `Deployment` decides where nodes run, and the `RequestRouter` which of them gets a request.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext
from functools import partial
from typing import Final

import trio

from trinamo.actor import Backoff
from trinamo.base import NodeId
from trinamo.base.log import Logger
from trinamo.cluster import CatalogView, PartitionRecord
from trinamo.cluster.records import Topology
from trinamo.cluster.topology import with_leaving_node
from trinamo.faults import InvalidFault
from trinamo.gateway.control_routes import RouteHandler
from trinamo.gateway.http.protocol import Handle
from trinamo.node.node import ELECTIONS_CHECK_S, Node
from trinamo.server.control.majority import (
    wait_for_work,
)
from trinamo.server.control.named_snapshots import FOLDER
from trinamo.server.control.snapshots import Snapshots, reset_catalog
from trinamo.server.nodes.all_nodes import AllNodes, NodesOnMachines
from trinamo.server.nodes.contacts import wait_connected
from trinamo.server.nodes.delegation import answer_in_first_process
from trinamo.server.nodes.deployment import Deployment, NodeOwner, Slots, change_topology
from trinamo.server.nodes.failed_start import describe_failed_start
from trinamo.server.nodes.machines import Machines
from trinamo.server.nodes.node_slot import NodeSlot
from trinamo.server.nodes.request_router import RequestRouter
from trinamo.server.nodes.single_node import JoinedNode, LaunchedNode, SingleNode
from trinamo.server.triggers.checkpoints import CHECKPOINT_TABLE
from trinamo.world.folder import DirectoryFolder

_log = Logger("trinamo.node")

START_MAX_S: Final = 60.0  # an election takes a second; a busy machine with a thousand tables needs more


class Nodes:
    """A `ServiceEngine`. With `single`, only this node runs here. With `machines`, the nodes run on those."""

    def __init__(
        self, cluster: NodeOwner, single: SingleNode | None = None, machines: Machines | None = None
    ) -> None:
        self._cluster = cluster
        self._clock = cluster.clock
        self._slots: Slots = {}
        self._deployment = self._deploy(single, machines)
        self._nursery: trio.Nursery | None = None
        self.own_nodes = self
        self.views: dict[str, RouteHandler] = {}
        self.processes = self._deployment.processes
        data = cluster.config.data
        folder = machines.folder if machines else None if data is None else DirectoryFolder(data / FOLDER)
        self.snapshots = Snapshots(cluster, data, folder, CHECKPOINT_TABLE)
        self.router = RequestRouter(
            self._slots,
            cluster.barrier,
            cluster.injector,
            cluster.config.wording,
            cluster.usage.meter,
            cluster.layers,
        )
        self.answer: Handle = self.router.answer
        if self.processes is not None:
            self.answer = partial(answer_in_first_process, self.router, self.processes)

    def _deploy(self, single: SingleNode | None, machines: Machines | None) -> Deployment:
        cluster = self._cluster
        if single is not None:
            kind = JoinedNode if single.is_joined else LaunchedNode
            return kind(cluster, self._slots, single)
        if machines is not None:
            return NodesOnMachines(cluster, self._slots, machines)
        return AllNodes(cluster, self._slots)

    @property
    def slots(self) -> Sequence[NodeSlot]:
        """The nodes of this process in order, crashed ones included."""
        return list(self._slots.values())

    @property
    def node_ids(self) -> Sequence[NodeId]:
        """All nodes of the cluster in order, also those of other processes."""
        return self._deployment.node_ids

    @property
    def topology(self) -> Topology:
        """The latest that is known, for nodes without data."""
        return self._deployment.topology

    def slot(self, name: str) -> NodeSlot:
        """Return the slot of a node of this process. Raises `InvalidFault` for an unknown name."""
        return self._slots[self.check_node(name)]

    def check_node(self, name: str) -> NodeId:
        """Return the id of a node. Raises `InvalidFault` for an unknown name."""
        if name not in self.node_ids:
            raise InvalidFault(f"unknown node {name!r}; the nodes are {', '.join(self.node_ids)}")
        return NodeId(name)

    @asynccontextmanager
    async def open(self) -> AsyncIterator[None]:
        try:
            self.read_disks()
            self.snapshots.named.clean()
            yield
        finally:
            self._deployment.close_disks()

    def read_disks(self) -> None:
        """Find the nodes, check their stores before any starts, and adopt their topology. Raises `StorageError`."""
        disks = self._deployment.open_disks()
        self._slots.clear()
        self._slots.update({node: NodeSlot(node, disk, Backoff(self._clock)) for node, disk in disks.items()})
        self._deployment.topology = self._deployment.read_topology(disks)

    async def start(self, nursery: trio.Nursery) -> None:
        self._nursery = nursery
        await self._deployment.prepare(nursery)
        await self.start_nodes()
        self._deployment.on_ready(nursery)

    async def start_nodes(self) -> None:
        """Start all nodes of this process, and return when they can serve requests. Raises `OSError`."""
        for slot in self.slots:
            await self.start_node(slot)
        with self._clock.cancel_scope(self._clock.monotonic() + START_MAX_S) as limit:
            await self._wait_ready()
        if limit.cancelled_caught:
            raise OSError(describe_failed_start(self._cluster.nodes, START_MAX_S))
        await self._deployment.start_added_nodes(self.start_node)

    async def _wait_ready(self) -> None:
        """Wait for the first live node. It may fail or turn out to be removed meanwhile, and another takes its place."""
        while True:
            for node in self._cluster.nodes[:1]:
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(self._cancel_when_gone, node, nursery.cancel_scope)
                    await node.wait_ready()
                    nursery.cancel_scope.cancel()
                if node in self._cluster.nodes:
                    return
            await self._clock.sleep_until(self._clock.monotonic() + ELECTIONS_CHECK_S)

    async def _cancel_when_gone(self, node: Node, scope: trio.CancelScope) -> None:
        """`Node.wait_ready` waits on the node's own clock, which stops if the node's machine crashes."""
        while node in self._cluster.nodes:
            await self._clock.sleep_until(self._clock.monotonic() + ELECTIONS_CHECK_S)
        scope.cancel()

    async def finish(self) -> list[str]:
        return []

    async def remove_tables(self, account: str | None, region: str | None) -> None:
        await reset_catalog(self._cluster, account, region)

    async def history(self) -> None:
        return None

    def replaying(self, history: None) -> AbstractAsyncContextManager[None]:
        return nullcontext()

    async def add_node(self) -> NodeId:
        """Start a new node, and return its name. It gets its share of the replicas while requests continue.

        Raises `BadControlRequest`.
        """
        node = await self._deployment.add_node(self.start_node)
        await wait_connected(self._cluster, node)
        return node

    async def remove_node(self, name: str) -> None:
        """Move the replicas of a node to others, and remove it. Returns when nothing is left on it. Raises `BadControlRequest`."""
        node = NodeId(name)
        await change_topology(self._cluster, partial(with_leaving_node, node=node))

        def waits_for(view: CatalogView) -> list[PartitionRecord] | None:
            if node in view.topology.removed:
                return None
            return [route for route in view.partitions.values() if node in route.replicas]

        await wait_for_work(self._cluster, waits_for, f"the removal of {node}")
        await self._deployment.wait_released(node)

    async def wait_removed(self) -> None:
        """Return when the only node of this process was removed from the cluster, and nothing is left on it."""
        await self._deployment.removed.wait()
        for node in self._cluster.nodes:
            await node.wait_unused(self._clock)

    async def start_task(self, task: Callable[..., Awaitable[None]]) -> None:
        """Start a task that runs as long as the cluster, and return when it reports that it has started."""
        assert self._nursery is not None, "the cluster runs"
        await self._nursery.start(task)

    async def start_node(self, slot: NodeSlot) -> None:
        """Start a node with the storage of its slot, unless the node was removed meanwhile."""
        assert self._nursery is not None, "the cluster runs"
        if slot.id not in self._slots:
            return
        slot.backoff.on_start()
        slot.node = self._make_node(slot)
        slot.is_starting = True
        try:
            await self._nursery.start(self._run_node, slot, slot.node)
        finally:
            slot.is_starting = False

    def _make_node(self, slot: NodeSlot) -> Node:
        known = [*(node.view.topology for node in self._cluster.nodes), self.topology]
        deployment = self._deployment
        deployment.topology = max(known, key=lambda topology: topology.version)  # some may be partitioned
        node = Node(
            deployment.make_world(slot),
            self._cluster.node_config,
            self.topology,
            self._cluster.injector.lag_faults,
            self._cluster.usage.meter,
        )
        deployment.on_node(node)
        self._cluster.usage.capacities.follow(node)
        return node

    async def _run_node(self, slot: NodeSlot, node: Node, *, task_status: trio.TaskStatus[None]) -> None:
        """Run a node until it is crashed or cancelled. After an unexpected failure, a new one takes its place."""
        try:
            await self._deployment.run_node(node, task_status)
        except Exception as error:
            if not node.was_ready:
                raise  # to the caller of `start_node`
            _log.error("node failed", node=slot.id, exc_info=error)
            await self._restart_failed(slot, node)

    async def _restart_failed(self, slot: NodeSlot, failed: Node) -> None:
        """Start a node that has failed, after as many attempts as it takes, unless a user has started it meanwhile."""
        while slot.node is failed:
            await slot.backoff.wait()
            try:
                if slot.node is failed:
                    await self.start_node(slot)
            except Exception as error:  # noqa: BLE001  # whatever is wrong, the other nodes go on
                _log.error("node not started", node=slot.id, exc_info=error)
                slot.node = failed
