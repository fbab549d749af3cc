"""One partition on simulated machines: replicas, their host, their links; no catalog, router or gateway.

The least that takes the register workload. Its router is the simplest one that follows docs/design/routing.md:
it asks the node that seems to lead, repeats only what was certainly not proposed, and reports everything else as it is.
"""

import json
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

import attrs
import trio

from trinamo.actor import ActorSystem
from trinamo.base import NodeId, OperatingError, PartitionId
from trinamo.lsm import GroupCommit, Kind, Store
from trinamo.model.requests.errors import (
    conditional_check_failed,
    internal_server_error,
    service_unavailable,
)
from trinamo.model.values.items import decode_item, encode_item
from trinamo.partition import Assignment, Host
from trinamo.partition.messages.requests import (
    ExpressionText,
    Found,
    Get,
    ItemWrite,
    Write,
    WriteKind,
    WriteResults,
)
from trinamo.partition.state.stored import item_of
from trinamo.sim.knobs import Knobs
from trinamo.sim.member import Member
from trinamo.sim.world.machine import Machine
from trinamo.world import Crashed, World

PARTITION = PartitionId(2)
PATIENCE_S = 5.0
PAUSE_S = 0.05


@attrs.define(eq=False)
class NodeRun:
    """A node between two crashes."""

    world: World
    system: ActorSystem
    store: Store
    commit: GroupCommit
    host: Host
    scope: trio.CancelScope
    ended: trio.Event = attrs.Factory(trio.Event)


class SimulatedGroup:
    """A `trinamo.selfcheck.simulator.run.SystemUnderTest` of one partition."""

    def __init__(self, machines: Sequence[Machine], knobs: Knobs = Knobs()) -> None:
        self._machines = {machine.node: machine for machine in machines}
        for machine in machines:
            machine.crashed_itself = partial(self._crashed_itself, machine.node)
        self._running: dict[NodeId, NodeRun] = {}
        self._crashing: dict[NodeId, NodeRun] = {}
        self._nursery: trio.Nursery | None = None
        self._bounds = knobs.bounds

    @property
    def nodes(self) -> Sequence[NodeId]:
        return list(self._machines)

    @property
    def gateways(self) -> Sequence[NodeId]:
        return self.live

    @property
    def live(self) -> Sequence[NodeId]:
        return [node for node in self._machines if node in self._running]

    async def run(self, task_status: trio.TaskStatus[None]) -> None:
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            for node in self._machines:
                await self.restart(node)
            task_status.started()
            await trio.sleep_forever()

    async def restart(self, node: NodeId) -> None:
        if node in self._running:
            return
        if node in self._crashing:
            await self._crashing.pop(node).ended.wait()
        world = self._machines[node].boot()
        store = Store.open(world.storage)
        commit = GroupCommit(world.storage, store, world.failpoints)
        system = ActorSystem(world, tuple(self.nodes), "simulated")
        host = Host(world, system, store, commit, self._bounds)
        running_node = self._running[node] = NodeRun(world, system, store, commit, host, trio.CancelScope())
        assert self._nursery is not None
        await self._nursery.start(self._run_node, running_node)

    async def _run_node(self, running_node: NodeRun, task_status: trio.TaskStatus[None]) -> None:
        try:
            with running_node.scope:
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(running_node.system.run)
                    await nursery.start(running_node.host.run)
                    voters = tuple(self.nodes)
                    campaign = running_node.world.node == voters[0]
                    await running_node.host.assign(Assignment(PARTITION, b"", b"", 1, voters, b"t", campaign))
                    task_status.started()
        except BaseExceptionGroup as group:
            _, others = group.split(Crashed)
            if others is not None:
                raise others from None
        finally:
            running_node.ended.set()
            with suppress(RuntimeError):  # it has begun long ago
                task_status.started()

    def _crashed_itself(self, node: NodeId) -> None:
        running_node = self._crashing[node] = self._running.pop(node)
        running_node.scope.cancel()

    async def crash(self, node: NodeId, *, machine: bool) -> None:
        running_node = self._running.pop(node)
        self._machines[node].crash(machine=machine)
        running_node.scope.cancel()
        await running_node.ended.wait()

    def fail_disk(self, node: NodeId, *, writes: float = 0.0, syncs: float = 0.0) -> None:
        self._machines[node].fail_disk(writes=writes, syncs=syncs)

    def fill_disk(self, node: NodeId, *, full: bool) -> None:
        self._machines[node].fill_disk(full=full)

    def damage_disk(self, node: NodeId, *, damaged: bool) -> None:
        self._machines[node].damage_disk(damaged=damaged)

    async def lose_disk(self, node: NodeId) -> bool:
        return False  # the host of a node has replicas rejoin, and there is none here

    async def add_node(self) -> None:
        """Do nothing: there is no catalog."""

    async def remove_node(self, node: NodeId) -> None:
        """Do nothing: there is no catalog."""

    def disk_failed(self, node: NodeId) -> bool:
        return self._machines[node].disk_failed

    def leader(self) -> NodeId | None:
        led = [
            (replica.core.term, node)
            for node, running_node in self._running.items()
            if (replica := running_node.host.replicas.get(PARTITION)) is not None and replica.core.leads
        ]
        return max(led)[1] if led else None

    async def perform(
        self, node: NodeId, operation: str, parameters: dict[str, Any], region: str = ""
    ) -> bytes:
        if operation == "CreateTable":
            return b"{}"
        if operation == "GetItem":
            get = Get(1, (parameters["Key"]["k"]["S"].encode(),))
            found = await self._ask(node, get)
            assert isinstance(found, Found)
            value = found.values[0]
            return json.dumps({} if value is None else {"Item": decode_item(item_of(value))}).encode()
        results = await self._ask(node, Write(1, (_write(operation, parameters),)))
        assert isinstance(results, WriteResults)
        if not results.results[0].condition_met:
            raise conditional_check_failed()
        return b"{}"

    async def control(self, name: str, _: dict[str, Any]) -> dict[str, Any]:
        raise AssertionError(f"one partition has no {name}")

    async def _ask(self, node: NodeId, message: Get | Write) -> Found | WriteResults:
        running_node = self._running[node]
        until = trio.current_time() + PATIENCE_S
        while trio.current_time() < until:
            deadline = running_node.world.clock.monotonic() + PATIENCE_S
            leader = self._leader(running_node)
            try:
                answer = await self._asked(running_node, leader, message, deadline)
            except OperatingError as error:
                if not error.retryable:
                    raise internal_server_error() from error
            else:
                return answer
            await trio.sleep(PAUSE_S)
        raise service_unavailable()

    async def _asked(
        self, running_node: NodeRun, leader: NodeId, message: Get | Write, deadline: float
    ) -> Found | WriteResults:
        system = running_node.system
        if isinstance(message, Get):
            return await system.ask(leader, PARTITION, message, deadline).wait()
        return await system.ask(leader, PARTITION, message, deadline).wait()

    def _leader(self, running_node: NodeRun) -> NodeId:
        replica = running_node.host.replicas.get(PARTITION)
        return (None if replica is None else replica.core.leader) or running_node.world.node

    def present(self) -> list[int]:
        return [each for one in self._running.values() for each in (id(one), len(one.host.replicas))]

    def members(self) -> Iterator[Member]:
        for node, running_node in self._running.items():
            yield Member(node, running_node.host, running_node.store, running_node.world.clock)

    def delivered(self, stream_arn: str) -> Sequence[bytes]:
        return []

    def differences(self) -> list[str]:
        found: list[str] = []
        states: dict[NodeId, tuple[int, list[tuple[bytes, bytes]]]] = {}
        for node, running_node in self._running.items():
            replica = running_node.host.replicas.get(PARTITION)
            if replica is None:
                found.append(f"{node} has no replica")
                continue
            rows = list(running_node.store.keyspace(PARTITION).scan(Kind.ITEM, b"", b""))
            prefix = len(running_node.store.keyspace(PARTITION).prefix(Kind.ITEM))
            states[node] = replica.state.applied.index, [(key[prefix:], value) for key, value in rows]
        if len({index for index, _ in states.values()}) > 1:
            found.append(f"applied: {[(node, index) for node, (index, _) in states.items()]}")
        elif any(state != next(iter(states.values())) for state in states.values()):
            found.append(f"contents: {states}")
        return found


def _write(operation: str, parameters: dict[str, Any]) -> ItemWrite:
    if operation == "DeleteItem":
        return ItemWrite(WriteKind.DELETE, parameters["Key"]["k"]["S"].encode(), b"", 0)
    item = parameters["Item"]
    text = parameters.get("ConditionExpression")
    condition = None if text is None else ExpressionText(text, None, b"")
    encoded = encode_item(item)
    return ItemWrite(WriteKind.PUT, item["k"]["S"].encode(), encoded, len(encoded), condition)
