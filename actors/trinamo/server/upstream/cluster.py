"""The service of `--upstream`: a cluster without nodes, whose requests another engine answers."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final, NoReturn

import trio

from trinamo.access.batches import processed_request
from trinamo.base import NodeId
from trinamo.cluster.records import Topology
from trinamo.faults import Fault, Kind
from trinamo.faults.verbs import read_verb
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.control_routes import BadControlRequest, ControlRequest
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.gateway.operations.tables.describe_endpoints import endpoints_of
from trinamo.gateway.request_faults import Billing
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.operations import HOST, SERVICES
from trinamo.model.tables.specs import TableAddress
from trinamo.server.config import Config
from trinamo.server.control.live_cluster import LiveCluster, NeedsNodes
from trinamo.server.control.snapshots import Snapshots
from trinamo.server.nodes.cluster_faults import ClusterFaults
from trinamo.server.nodes.deployment import Deployment
from trinamo.server.nodes.machines import Disk
from trinamo.server.nodes.node_slot import NodeSlot
from trinamo.server.service.cluster import Cluster
from trinamo.server.upstream.engine import RemoteEngine, open_engine
from trinamo.server.upstream.faults import send_with_faults
from trinamo.server.upstream.forwarder import json_of, tree_of
from trinamo.server.upstream.history import Write, WriteLog
from trinamo.server.upstream.metering import asking_capacity, without_capacity
from trinamo.server.upstream.names import Effect, Tree, effect_of, name_of, tables_in
from trinamo.usage.answers import count_answer
from trinamo.world import Clock

HEALTH_S: Final = 0.9  # the health check of a container may take 1 s


def needs_nodes(what: str = "this") -> NeedsNodes:
    return NeedsNodes(f"{what} needs Trinamo's own nodes, and with an upstream there are none")


class UpstreamCluster(Cluster):
    """Forwards requests. Layers, routes, triggers and faults of requests work as they do in front of nodes."""

    def __init__(self, config: Config, *, clock: Clock | None = None) -> None:
        assert config.upstream is not None
        self._remote = config.upstream
        super().__init__(config, clock=clock)
        self.faults = _RequestFaults(self, self._injector)
        self.layers.replace_engine(self._answer)
        self.routes.without_nodes = needs_nodes
        self.routes.replace("GET", "health", self._health)
        self.routes.replace("GET", "cluster", self._status)
        self._engine: RemoteEngine
        self._billing: dict[str, Billing] = {}
        self._history = WriteLog()
        self.snapshots = self._baselines = _Baselines(self, self._replay)

    def _deploy(self, *_: object) -> Deployment:
        return _NoNodes(self, self._slots, self._injector, Topology.of_new_cluster(()))

    def without_nodes(self) -> BadControlRequest:
        return needs_nodes()

    def check_node(self, name: str) -> NoReturn:
        raise needs_nodes(f"a fault of {name}")

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        async with open_engine(self._remote, self.clock) as self._engine:
            await super().run(task_status=task_status)

    async def finish(self) -> list[str]:
        return await self._engine.finish()

    # -- requests ---------------------------------------------------------------------------------------------

    async def _answer(self, request: ApiRequest) -> bytes | ApiError:
        operation = request.operation
        if operation == "DescribeEndpoints":  # the engine's answer would lead clients past us
            return endpoints_of(request.parameters.get(HOST), request.region)
        if operation not in SERVICES:
            return ApiError("UnknownOperationException", str(needs_nodes(operation)))
        send = partial(self._send_counted, request)
        try:
            if self._injector.affects_operations:
                return await send_with_faults(
                    self._injector.faults, self.clock, self._billing_of, request, send
                )
            return await send(operation, request.parameters)
        except ApiError as error:
            self._count(request, error)
            return error

    async def _send_counted(self, request: ApiRequest, operation: str, parameters: Tree) -> bytes:
        asked = asking_capacity(operation, parameters, by_index=self._engine.forwarder.is_like_dynamodb)
        answer = await self._send(operation, asked)
        self._count(request, answer)
        return answer if asked is parameters else without_capacity(answer)

    def _count(self, request: ApiRequest, answer: bytes | ApiError) -> None:
        if not request.background:
            caller = self.config.shared_account, self.config.region
            count_answer(self.meter, request.operation, caller, request.parameters, answer)

    async def _send(self, operation: str, parameters: Tree) -> bytes:
        answer = await self._engine.send(operation, parameters)
        if operation == "CreateTable":
            own = self._engine.tables
            self._billing = {name: self._billing[name] for name in own if name in self._billing}
            on_demand = parameters.get("BillingMode") == "PAY_PER_REQUEST"
            billing = Billing(on_demand, "OnDemandThroughput" in parameters)
            self._billing[name_of(str(parameters.get("TableName")))] = billing
        if self._remote.temporary and effect_of(operation, parameters) is not Effect.NONE:
            self._add_to_history(operation, parameters, answer)
        return answer

    def _billing_of(self, address: TableAddress) -> Billing:
        return self._billing.get(address.name, Billing())

    # -- resets -----------------------------------------------------------------------------------------------

    def _add_to_history(self, operation: str, parameters: Tree, answer: bytes) -> None:
        if operation == "BatchWriteItem":
            parameters = processed_request(parameters, tree_of(answer)) or parameters
        if changed := tables_in(operation, parameters).changed:
            self._history.add(Write(operation, json_of(parameters), frozenset(map(name_of, changed))))

    async def take_baseline(self) -> str:
        return self._baselines.keep(self._history)

    async def _remove_tables(self, account: str | None, region: str | None) -> None:
        if account is not None or region is not None:
            raise BadControlRequest("with an upstream all accounts and Regions have the same tables")
        self._history = WriteLog()
        if problems := await self._engine.reset():
            raise BadControlRequest(f"the reset failed: {'; '.join(problems)}")

    async def _replay(self, history: WriteLog) -> None:
        self._history = history.copy()
        try:
            await history.replay(self._engine, self.clock)
        except ApiError as error:
            raise BadControlRequest(f"the data of a fixture was not written again: {error}") from None

    # -- views ------------------------------------------------------------------------------------------------

    async def _health(self, _: ControlRequest) -> Tree:
        problem = await self._engine.forwarder.find_problem(HEALTH_S)
        if problem is None:
            return {"status": "ok", "nodes": 0}
        return {"status": "failing", "nodes": 0, "problems": [problem]}

    async def _status(self, _: ControlRequest) -> Tree:
        place = {"account": DEFAULT_ACCOUNT, "region": self.config.region}
        return {
            "upstream": self._engine.show(),
            "nodes": [],
            "tables": [{**place, "name": name} for name in self._engine.tables],
            "partitions": [],
            "ledger": {"partitions": []},
            "hidden_partitions": [],
        }


class _Baselines(Snapshots):
    """Users can take no snapshots. What the fixtures of pytest have written is kept as a history, and written again."""

    def __init__(self, cluster: LiveCluster, replay: Callable[[WriteLog], Awaitable[None]]) -> None:
        super().__init__(cluster)
        self._replay = replay
        self._histories: dict[str, WriteLog] = {}

    def keep(self, history: WriteLog) -> str:
        if not history.is_complete:
            raise needs_nodes("so much data of a fixture")
        self._taken += 1
        self._histories[f"b{self._taken}"] = history.copy()
        return f"b{self._taken}"

    async def take(self, account: str | None = None, region: str | None = None) -> NoReturn:
        raise needs_nodes("a snapshot")

    async def require(self, id_: str) -> None:
        if id_ not in self._histories:
            raise needs_nodes("a snapshot")

    async def restore(self, id_: str) -> None:
        await self.require(id_)
        await self._replay(self._histories[id_])

    def remove(self, id_: str) -> None:
        self._histories.pop(id_, None)

    def clear(self) -> None:
        self._histories.clear()


class _RequestFaults(ClusterFaults):
    def add(self, verb: str, **fields: Any) -> Fault:
        given = {name.rstrip("_"): value for name, value in fields.items() if value is not None}
        known, checked = read_verb({"verb": verb, **given})
        if known.kind is not Kind.REQUEST or "lag_ms" in checked:
            raise needs_nodes(f"the fault {known.name}")
        return super().add(verb, **fields)


class _NoNodes(Deployment):
    @property
    def node_ids(self) -> Sequence[NodeId]:
        return ()

    def open_disks(self) -> Mapping[NodeId, Disk]:
        return {}

    async def prepare(self, nursery: trio.Nursery) -> None:
        """There is nothing to connect."""

    def make_world(self, slot: NodeSlot) -> NoReturn:
        raise needs_nodes()

    async def add_node(self, start: Callable[[NodeSlot], Awaitable[None]]) -> NoReturn:
        raise needs_nodes()

    async def release_node(self, node: NodeId) -> NoReturn:
        raise needs_nodes()
