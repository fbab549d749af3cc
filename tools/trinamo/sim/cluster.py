"""A whole database on simulated machines: `trinamo.node.node.Node`s in simulated Worlds.

Listeners, signals and data directories are left out. A request goes directly to the gateway of a node.
"""

import random
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final

import attrs
import trio

from trinamo.base import NodeId, OperatingError, PartitionId
from trinamo.cluster.records import NodeRecord, NodeState, Topology
from trinamo.cluster.topology import NodeRefused, with_leaving_node, with_new_node
from trinamo.gateway.http.protocol import DEFAULT_ACCOUNT, DYNAMODB, STREAMS, TARGETS, ApiRequest
from trinamo.lsm import Kind
from trinamo.model.requests.errors import internal_server_error
from trinamo.node.node import Node, NodeConfig
from trinamo.partition import Replica
from trinamo.sim.control import SimulatedProcess
from trinamo.sim.invariants import Member
from trinamo.sim.kinesis import SimulatedKinesis
from trinamo.sim.knobs import Knobs
from trinamo.sim.machine import Machine
from trinamo.world import Crashed

NODES_MAX: Final = 7
FOLLOW_S: Final = 0.1
CHANGE_MAX_S: Final = 1.0


@attrs.define(eq=False)
class _NodeRun:
    node: Node
    scope: trio.CancelScope = attrs.Factory(trio.CancelScope)
    ended: trio.Event = attrs.Factory(trio.Event)


class SimulatedCluster:
    """A `trinamo.sim.run.SystemUnderTest` of whole nodes."""

    def __init__(self, machines: Sequence[Machine], knobs: Knobs = Knobs()) -> None:
        self._machines = {machine.node: machine for machine in machines}
        for machine in machines:
            machine.crashed_itself = partial(self._crashed_itself, machine.node)
        self._removed: set[NodeId] = set()
        self._running: dict[NodeId, _NodeRun] = {}
        self._crashing: dict[NodeId, _NodeRun] = {}
        self._nursery: trio.Nursery | None = None
        self._changes = 0
        self._replicas_of_nodes: list[dict[PartitionId, Replica]] = []
        self._kinesis = SimulatedKinesis(random.Random(f"{machines[0].seed}/kinesis"))
        self._config = NodeConfig(
            partitions=knobs.partitions,
            spread_leaders=knobs.spread_leaders,
            shard_s=knobs.shard_s,
            settled=knobs.settled,
            split_bytes=knobs.split_bytes,
            split_heat=knobs.split_heat,
            replace_after_s=knobs.replace_after_s,
            bounds=knobs.bounds,
            sink=lambda _: self._kinesis,
        )
        self._topology = Topology.of_new_cluster(map(NodeRecord, self._machines))
        """The latest that is known, for nodes without data."""
        self._process = SimulatedProcess(
            lambda: [run.node for run in self._running.values()], settled=self._config.settled
        )

    def __repr__(self) -> str:
        return f"<SimulatedCluster {[running.node for running in self._running.values()]}>"

    @property
    def nodes(self) -> Sequence[NodeId]:
        return [node for node in self._machines if node not in self._removed]

    @property
    def live(self) -> Sequence[NodeId]:
        return [node for node in self._machines if node in self._running]

    @property
    def gateways(self) -> Sequence[NodeId]:
        staying = [record.node for record in self._topology.nodes if record.state is not NodeState.LEAVING]
        return [node for node in self.live if node in staying] or self.live

    def leader(self) -> NodeId | None:
        """The node that leads most partitions, the first of several."""
        counts = {node: self._led_by(node) for node in self.live}
        return max(counts, key=lambda node: counts[node]) if any(counts.values()) else None

    def _led_by(self, node: NodeId) -> int:
        return sum(replica.core.leads for replica in self._replicas(node).values())

    def _replicas(self, node: NodeId) -> dict[PartitionId, Replica]:
        return self._running[node].node.host.replicas

    # Nodes

    async def run(self, task_status: trio.TaskStatus[None]) -> None:
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            for node in self._machines:
                await self.restart(node)
            task_status.started()
            while True:
                await trio.sleep(FOLLOW_S)
                await self._follow_topology()

    async def _follow_topology(self) -> None:
        """Start a machine for each node that has joined, and end those of nodes that were removed."""
        self._learn_topology()
        for node in self._topology.node_ids:
            if node not in self._machines:
                machine = self._machines[node] = next(iter(self._machines.values())).build_another(node)
                machine.crashed_itself = partial(self._crashed_itself, node)
                await self.restart(node)
        for node in self.nodes:
            running_node = self._running.get(node)
            if node in self._topology.node_ids or (running_node and running_node.node.store.records()):
                continue
            self._removed.add(node)
            if running_node is not None:
                await self.crash(node, machine=False)

    def _learn_topology(self) -> None:
        for running in self._running.values():
            topology = running.node.view.topology
            if topology.version > self._topology.version:
                self._topology = topology

    async def add_node(self) -> None:
        if len(self.nodes) < NODES_MAX:
            await self._change_topology(with_new_node)

    async def remove_node(self, node: NodeId) -> None:
        await self._change_topology(partial(with_leaving_node, node=node))
        self._learn_topology()  # clients must not use the node from now on

    async def _change_topology(self, alter: Callable[[Topology], Topology]) -> None:
        """Change the topology, if a node can do that soon."""
        for running_node in list(self._running.values())[:1]:
            with trio.move_on_after(CHANGE_MAX_S), suppress(OperatingError, NodeRefused, Crashed):
                await running_node.node.catalog.change_topology(alter)

    async def restart(self, node: NodeId) -> None:
        if node in self._running or node in self._removed:
            return
        if node in self._crashing:
            await self._crashing.pop(node).ended.wait()
        assert self._nursery is not None
        running_node = self._running[node] = _NodeRun(
            Node(self._machines[node].boot(), self._config, self._topology)
        )
        self._on_node_change()
        await self._nursery.start(self._run_node, running_node)

    async def _run_node(self, running_node: _NodeRun, task_status: trio.TaskStatus[None]) -> None:
        try:
            with running_node.scope:
                await running_node.node.run(task_status=task_status)
        except BaseExceptionGroup as group:
            _, others = group.split(Crashed)
            if others is not None:
                raise others from None
        finally:
            running_node.ended.set()
            with suppress(RuntimeError):  # it started long ago
                task_status.started()

    def _crashed_itself(self, node: NodeId) -> None:
        """A node has crashed at a crash point."""
        running_node = self._crashing[node] = self._running.pop(node)
        self._on_node_change()
        running_node.node.crash()
        running_node.scope.cancel()

    async def crash(self, node: NodeId, *, machine: bool) -> None:
        running_node = self._running.pop(node)
        self._on_node_change()
        self._machines[node].crash(machine=machine)
        running_node.node.crash()
        running_node.scope.cancel()
        await running_node.ended.wait()

    def fail_disk(self, node: NodeId, *, writes: float = 0.0, syncs: float = 0.0) -> None:
        self._machines[node].fail_disk(writes=writes, syncs=syncs)

    def fill_disk(self, node: NodeId, *, full: bool) -> None:
        self._machines[node].fill_disk(full=full)

    def damage_disk(self, node: NodeId, *, damaged: bool) -> None:
        self._machines[node].damage_disk(damaged=damaged)

    async def lose_disk(self, node: NodeId) -> bool:
        if self.live != self.nodes or not self._complete():
            return False
        stores = [running_node.node.store for other, running_node in self._running.items() if other != node]
        last = max(record.partition for store in stores for record in store.records())
        await self.crash(node, machine=True)
        self._machines[node].replace_disk(last)
        return True

    def _complete(self) -> bool:
        """Whether every replica is a voter of its group."""
        for running_node in self._running.values():
            host = running_node.node.host
            for record in running_node.node.store.records():
                replica = host.replicas.get(record.partition)
                voters = () if replica is None else replica.core.membership.voters
                if set(voters) != set(host.members(record.partition)):
                    return False
        return True

    def disk_failed(self, node: NodeId) -> bool:
        return self._machines[node].disk_failed

    # Requests

    async def perform(self, node: NodeId, operation: str, parameters: dict[str, Any]) -> bytes:
        """Perform an operation as a process does: if the gateway ends without an answer, the outcome is unknown."""
        service = STREAMS if f"{STREAMS}.{operation}".encode() in TARGETS else DYNAMODB
        request = ApiRequest(operation, service, parameters, DEFAULT_ACCOUNT, "us-east-1")
        try:
            return await self._process.perform(self._running[node].node, request)
        except (OperatingError, Crashed) as error:
            raise internal_server_error() from error
        except BaseExceptionGroup as group:  # it may have crashed in one of several tasks
            _, others = group.split(Crashed)
            if others is not None:
                raise
            raise internal_server_error() from group

    async def control(self, name: str, body: dict[str, Any]) -> dict[str, Any]:
        """Do what `POST /_trinamo/<name>` does. Raises `ApiError`."""
        try:
            return await self._process.control(name, body)
        except (OperatingError, Crashed) as error:
            raise internal_server_error() from error

    def delivered(self, stream_arn: str) -> Sequence[bytes]:
        return [record.data for record in self._kinesis.records(stream_arn)]

    # Replicas

    def present(self) -> list[int]:
        return [self._changes, *map(len, self._replicas_of_nodes)]

    def _on_node_change(self) -> None:
        """Called when a node has started or crashed."""
        self._changes += 1
        self._replicas_of_nodes = [running.node.host.replicas for running in self._running.values()]

    def members(self) -> Iterator[Member]:
        for name, running_node in self._running.items():
            node = running_node.node
            yield Member(name, node.host, node.store, node.world.clock, self._machines[name].disks, node.view)

    def differences(self) -> list[str]:
        if self.live != self.nodes:
            return [f"only {self.live} live"]
        if any(record.state is not NodeState.ACTIVE for record in self._topology.nodes):
            return [f"nodes join or leave: {self._topology}"]
        held: dict[PartitionId, dict[NodeId, Replica]] = {}
        for node in self.nodes:
            for partition, replica in self._replicas(node).items():
                held.setdefault(partition, {})[node] = replica
        found = [self._difference(partition, replicas) for partition, replicas in sorted(held.items())]
        return [difference for difference in found if difference is not None]

    def _difference(self, partition: PartitionId, replicas: Mapping[NodeId, Replica]) -> str | None:
        voters = {node: sorted(replica.core.membership.voters) for node, replica in replicas.items()}
        if any(each != sorted(replicas) for each in voters.values()):
            return f"p{partition} is held by {sorted(replicas)}, its voters are {voters}"
        applied = {node: replica.state.applied for node, replica in replicas.items()}
        if len(set(applied.values())) > 1:
            return f"p{partition} applied {applied}"
        contents = [self._contents(node, partition) for node in replicas]
        if any(rows != contents[0] for rows in contents):
            return f"p{partition} holds {dict(zip(replicas, contents, strict=True))}"
        return None

    def _contents(self, node: NodeId, partition: PartitionId) -> list[tuple[int, bytes, bytes]]:
        keyspace = self._running[node].node.store.keyspace(partition)
        return [
            (kind, key[len(keyspace.prefix(kind)) :], value)
            for kind in Kind
            if kind is not Kind.APPLIED
            for key, value in keyspace.scan(kind, b"", b"")
        ]
