"""A cluster: starts and restarts the nodes of this process, adds and removes nodes, and connects the parts of the service.

A `Deployment` decides where nodes run, and the `RequestRouter` which of them gets a request.
"""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any, Final

import orjson
import trio

from trinamo.actor import Backoff, keep_running
from trinamo.base import NodeId
from trinamo.base.log import Logger
from trinamo.cluster.records import Topology
from trinamo.cluster.topology import with_leaving_node
from trinamo.faults import InvalidFault
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.control_routes import BadControlRequest, RouteTable
from trinamo.gateway.http.protocol import Handle
from trinamo.node.kinesis import sink_of
from trinamo.node.node import Node, NodeConfig
from trinamo.partition.replica.bounds import Bounds
from trinamo.s3.choice import open_store
from trinamo.server.calls import call
from trinamo.server.config import Config
from trinamo.server.control.live_cluster import everywhere, live_node
from trinamo.server.control.request_barrier import RequestBarrier
from trinamo.server.control.snapshots import Snapshots, reset_catalog
from trinamo.server.control.usage import ClusterUsage
from trinamo.server.control.wall_clock import WallClock
from trinamo.server.layers.advice.advising import Advising
from trinamo.server.layers.authorization.permissions import Permissions
from trinamo.server.nodes.all_nodes import AllNodes, NodesOnMachines
from trinamo.server.nodes.cluster_faults import ClusterFaults
from trinamo.server.nodes.delegation import answer_in_first_process
from trinamo.server.nodes.deployment import Deployment, Slots, change_topology
from trinamo.server.nodes.fault_injector import FaultInjector
from trinamo.server.nodes.machines import Machines
from trinamo.server.nodes.node_slot import NodeSlot
from trinamo.server.nodes.request_router import RequestRouter
from trinamo.server.nodes.rpc_methods import functions_of_process
from trinamo.server.nodes.single_node import JoinedNode, LaunchedNode, SingleNode
from trinamo.server.rpc import Processes
from trinamo.server.service.control_api import routes_of
from trinamo.server.triggers.checkpoints import Checkpoints
from trinamo.server.triggers.shard_reader import TriggerContext
from trinamo.server.triggers.triggers import Triggers
from trinamo.world import Clock, SystemClock, seeded_random, system_random

_log = Logger("trinamo.node")

REMOVAL_CHECK_S: Final = 0.5  # the node that is asked may crash meanwhile, and learns nothing more
START_MAX_S: Final = 60.0  # an election takes a second; a busy machine with a thousand tables needs more


class Cluster:
    """Runs the nodes of a cluster, which answer requests as one service. With `single`, only this node runs here.

    With `machines`, the nodes run on those.
    """

    def __init__(
        self,
        config: Config,
        *,
        bounds: Bounds = Bounds(),
        single: SingleNode | None = None,
        clock: Clock | None = None,
        machines: Machines | None = None,
    ) -> None:
        self.config = config
        self.clock = clock or SystemClock()
        self.random = system_random() if config.seed is None else seeded_random(config.seed)
        sharing = (
            config.nodes if single is None or config.processes else 1
        )  # `trinamo node` has the limit to itself
        self.node_config = NodeConfig(
            partitions=config.partitions,
            spread_leaders=config.spread_leaders,
            settled=config.mode == "settled",
            throttling=config.throttling,
            partition_limit=config.partition_limit,
            shared=config.shared,
            shared_account=config.shared_account,
            one_account=config.one_account,
            isolated=config.auth is not None and not config.shared,
            shard_s=config.shard_hours * 3600,
            feed_bytes_max=config.stream_bytes // config.nodes,
            history_bytes_max=config.history_bytes // sharing,
            split_bytes=config.split_bytes,
            split_heat=config.split_heat,
            replace_after_s=config.replace_after_s,
            bounds=bounds,
            sink=sink_of(config.kinesis_endpoint),
            object_store=open_store(config.s3),
            consumed=lambda since: self.usage.consumed(since),
        )
        self.wall_clock = WallClock(self, settled=self.node_config.settled)
        self.usage: ClusterUsage = ClusterUsage(self, self.wall_clock, config.prices)
        self.meter = self.usage.meter
        self.snapshots = Snapshots(self, config.data)
        self.barrier = RequestBarrier()
        self._injector = FaultInjector(self.clock, self.random, lambda: self.nodes)
        self.faults = ClusterFaults(self, self._injector)
        ask = partial(self.ask, background=True)  # Lambda reads streams for free
        checkpoints = Checkpoints(None if config.data is None and single is None else ask)
        self.triggers = Triggers(
            TriggerContext(ask, self.clock, self.wall_clock.now, self.random, checkpoints)
        )
        self.functions = {**functions_of_process(self), **self.usage.functions}
        self._slots: Slots = {}
        self._deployment = self._deploy(single, machines)
        self.processes: Processes | None = self._deployment.processes
        self.router = RequestRouter(self._slots, self.barrier, self._injector, config.wording, self.meter)
        self.layers = self.router.layers
        if self.processes is not None:
            self.layers.replace_engine(partial(answer_in_first_process, self.router, self.processes))
        self.start_fast = self.router.start_fast
        self.handle: Handle = self.layers.handle
        """Answers a request of a client, even if nodes crash meanwhile."""
        self.advising = Advising(self)
        self.permissions = Permissions(
            self, authenticates=config.auth is not None, older_wording=config.wording == "older"
        )
        self.routes = RouteTable(routes_of(self))
        self._nursery: trio.Nursery | None = None

    def _deploy(self, single: SingleNode | None, machines: Machines | None) -> Deployment:
        if single is not None:
            kind = JoinedNode if single.topology.cluster else LaunchedNode
            return kind(self, self._slots, self._injector, self.random, single)
        if machines is not None:
            return NodesOnMachines(self, self._slots, self._injector, self.random, self.config, machines)
        return AllNodes(self, self._slots, self._injector, self.random, self.config)

    def __repr__(self) -> str:
        return f"<Cluster {self.config.summary(len(self._slots))}>"

    # -- nodes ------------------------------------------------------------------------------------------------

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

    @property
    def nodes(self) -> Sequence[Node]:
        """The nodes of this process that are alive, in order."""
        return [slot.node for slot in self._slots.values() if slot.node is not None and slot.node.alive]

    @property
    def can_perform(self) -> bool:
        return self.router.can_perform

    def without_nodes(self) -> BadControlRequest:
        return BadControlRequest("no node is alive")

    def slot(self, name: str) -> NodeSlot:
        """Return the slot of a node of this process. Raises `InvalidFault` for an unknown name."""
        return self._slots[self.check_node(name)]

    def check_node(self, name: str) -> NodeId:
        """Return the id of a node. Raises `InvalidFault` for an unknown name."""
        if name not in self.node_ids:
            raise InvalidFault(f"unknown node {name!r}; known are {', '.join(self.node_ids)}")
        return NodeId(name)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Start the nodes and run until cancelled. Reports `started` when they can serve requests."""
        deployment = self._deployment
        disks = deployment.open_disks()
        self._slots.clear()
        self._slots.update({node: NodeSlot(node, disk, Backoff(self.clock)) for node, disk in disks.items()})
        try:
            deployment.topology = deployment.read_topology(disks)
            async with trio.open_nursery() as nursery:
                self._nursery = nursery
                nursery.start_soon(keep_running, "fault injector", self._injector.run, self.clock)
                await deployment.prepare(nursery)
                nursery.start_soon(self.triggers.run, self.config.triggers)
                for slot in self.slots:
                    await self.start_node(slot)
                with trio.move_on_after(START_MAX_S) as limit:
                    for node in self.nodes[:1]:  # there is none with an upstream
                        await node.wait_ready()
                if limit.cancelled_caught:
                    raise OSError(f"no majority of the nodes has answered within {START_MAX_S:.0f} seconds")
                deployment.on_ready(nursery)
                task_status.started()
                await trio.sleep_forever()  # even if no node is alive, since one may be restarted
        finally:
            for slot in self._slots.values():
                slot.storage.close()

    async def finish(self) -> list[str]:
        """End the use of another endpoint, after the last request. Return what the user must be told."""
        return []

    async def add_node(self) -> NodeId:
        """Start a new node, and return its name. It gets its share of the replicas while requests continue.

        Raises `BadControlRequest`.
        """
        return await self._deployment.add_node(self.start_node)

    async def remove_node(self, name: str) -> None:
        """Move the replicas of a node to others, and remove it. Returns when nothing is left on it. Raises `BadControlRequest`."""
        node = NodeId(name)
        await change_topology(self, partial(with_leaving_node, node=node))
        while (view := live_node(self).view).topology.find(node) is not None:
            await view.wait_change_until(self.clock, self.clock.monotonic() + REMOVAL_CHECK_S)
        await self._deployment.release_node(node)

    async def wait_removed(self) -> None:
        """Return when the only node of this process was removed from the cluster, and nothing is left on it."""
        await self._deployment.removed.wait()
        for node in self.nodes:
            await node.wait_unused()

    async def start(self, task: Callable[..., Awaitable[None]]) -> None:
        """Start a task that runs as long as the cluster, and return when it reports that it has started."""
        assert self._nursery is not None, "the cluster runs"
        await self._nursery.start(task)

    async def start_node(self, slot: NodeSlot) -> None:
        """Start a node with the storage of its slot."""
        assert self._nursery is not None, "the cluster runs"
        slot.backoff.on_start()
        slot.node = self._make_node(slot)
        await self._nursery.start(self._run_node, slot, slot.node)

    def _make_node(self, slot: NodeSlot) -> Node:
        known = [*(node.view.topology for node in self.nodes), self.topology]
        deployment = self._deployment
        deployment.topology = max(known, key=lambda topology: topology.version)  # some may be partitioned
        node = Node(
            deployment.make_world(slot),
            self.node_config,
            self.topology,
            self._injector.lag_faults,
            self.meter,
        )
        deployment.on_node(node)
        self.usage.capacities.follow(node)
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

    async def reset(
        self, account: str | None = None, region: str | None = None, *, snapshot: str | None = None
    ) -> None:
        """Remove all tables, faults, snapshots, triggers and usage, and set the clock offset to 0.

        With an account or Region, only remove its tables. With a snapshot, keep all snapshots, and restore that one at
        the end. Raises `BadControlRequest`.
        """
        if snapshot is not None:
            await self.snapshots.require(snapshot)  # before anything is removed
        everything = account is None and region is None
        if everything:
            self.faults.clear()
            await self.faults.share()
            if snapshot is None:
                await self.snapshots.clear_everywhere()
        await self._remove_tables(account, region)
        await self.usage.clear(account, region)
        if everything:
            await everywhere(self, "reset triggers")
            await self.permissions.reset(keep_keys=snapshot is not None)
        if snapshot is not None:
            await self.snapshots.restore(snapshot)

    async def _remove_tables(self, account: str | None, region: str | None) -> None:
        await reset_catalog(self, account, region)

    async def take_baseline(self) -> str:
        """Keep what fixtures have written, and return the `snapshot` for `reset`. Raises `BadControlRequest`."""
        return await self.snapshots.take()

    async def show_regions(self, query: dict[str, Any]) -> dict[str, Any]:
        """Return the global tables, as `GET /_trinamo/regions` does. Raises `BadControlRequest`."""
        from trinamo.server.control.regions import show_regions

        return await show_regions(self, query)

    async def ask(
        self,
        operation: str,
        parameters: dict[str, Any],
        region: str | None = None,
        *,
        background: bool = False,
    ) -> dict[str, Any]:
        """Perform an operation of the API for the default account, past the layers. Parameters and result are JSON trees.

        A request in the `background` is no usage. Raises `ApiError`.
        """
        body: dict[str, Any] = orjson.loads(orjson.dumps(parameters))  # a copy: operations change it
        sender = DEFAULT_ACCOUNT, region or self.config.region
        return await call(self.layers.engine, operation, body, sender, background=background)
