"""The engine of `--upstream`: it has no nodes, and forwards requests to another endpoint."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Final, NoReturn

import trio

from trinamo.access.batches import processed_request
from trinamo.access.operations import OperationEffect
from trinamo.base import Tree
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.gateway.operations.tables.describe_endpoints import endpoints_of
from trinamo.gateway.request_faults import Billing
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.operations import HOST, SERVICES
from trinamo.model.tables.specs import TableAddress
from trinamo.server.control.live_cluster import needs_nodes
from trinamo.server.service.cluster import Cluster
from trinamo.server.upstream.answers import tree_of
from trinamo.server.upstream.engine import RemoteEngine, open_engine
from trinamo.server.upstream.faults import send_with_faults
from trinamo.server.upstream.forwarder import json_of
from trinamo.server.upstream.history import SavedWrites, Write, WriteLog
from trinamo.server.upstream.metering import asking_capacity, with_estimated_capacity, without_capacity
from trinamo.server.upstream.names import effect_of, name_of, tables_in
from trinamo.server.upstream.sent_tokens import SentTokens
from trinamo.usage.answers import count_answer
from trinamo.usage.charges import consumed_units

HEALTH_S: Final = 0.9  # the health check of a container may take 1 s


class Upstream:
    """A `ServiceEngine`. It applies the faults of requests, and counts their usage."""

    own_nodes = None

    def __init__(self, cluster: Cluster) -> None:
        assert cluster.config.upstream is not None
        self._cluster = cluster
        self._remote = cluster.config.upstream
        self.views = {"health": self._health, "cluster": self._status}
        self._engine: RemoteEngine
        self._billing: dict[str, Billing] = {}
        self._history = WriteLog()
        self._tokens = SentTokens(cluster.clock)
        self.snapshots = _NoSnapshots()

    @asynccontextmanager
    async def open(self) -> AsyncIterator[None]:
        async with open_engine(self._remote, self._cluster.clock) as self._engine:
            self._cluster.stream_delay_s = self._engine.stream_delay_s
            yield

    async def start(self, nursery: trio.Nursery) -> None:
        """It has no tasks."""

    async def finish(self) -> list[str]:
        lines = await self._engine.finish()
        if self._cluster.triggers.show() and not self._remote.temporary:
            lines.append(
                "triggers keep no positions with an upstream: at the next start, TRIM_HORIZON repeats records, "
                "and LATEST skips the changes until then"
            )
        return lines

    # -- requests ---------------------------------------------------------------------------------------------

    async def answer(self, request: ApiRequest) -> bytes | ApiError:
        operation = request.operation
        if operation == "DescribeEndpoints":  # the engine's answer would lead clients past us
            return endpoints_of(request.parameters.get(HOST), request.region)
        if operation not in SERVICES:
            return ApiError("UnknownOperationException", str(needs_nodes(operation)))
        send = partial(self._send_counted, request)
        try:
            if self._cluster.injector.affects_operations:
                return await send_with_faults(
                    self._cluster.injector.faults,
                    self._cluster.clock,
                    self._billing_of,
                    self._tokens,
                    request,
                    send,
                )
            return await send(operation, request.parameters)
        except ApiError as error:
            self._count(request, error)
            return error

    async def _send_counted(self, request: ApiRequest, operation: str, parameters: Tree) -> bytes:
        asked = asking_capacity(operation, parameters, by_index=self._engine.forwarder.is_like_dynamodb)
        with self._tokens.sending(parameters):
            answer = await self._send(operation, asked)
        self._count(request, with_estimated_capacity(operation, parameters, answer))
        return answer if asked is parameters else without_capacity(answer)

    def _count(self, request: ApiRequest, answer: bytes | ApiError) -> None:
        if not (request.background or request.is_repeat):
            caller = self._cluster.config.shared_account, self._cluster.config.region
            charges = count_answer(self._cluster.meter, request.operation, caller, request.parameters, answer)
            request.add_receipt(consumed_units(charges), None)

    async def _send(self, operation: str, parameters: Tree) -> bytes:
        answer = await self._engine.send(operation, parameters)
        if operation == "CreateTable":
            own = self._engine.tables
            self._billing = {name: self._billing[name] for name in own if name in self._billing}
            on_demand = parameters.get("BillingMode") == "PAY_PER_REQUEST"
            billing = Billing(on_demand, "OnDemandThroughput" in parameters)
            self._billing[name_of(str(parameters.get("TableName")))] = billing
        if self._remote.temporary and effect_of(operation, parameters) is not OperationEffect.NONE:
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

    async def history(self) -> SavedWrites:
        if not self._remote.temporary:
            raise needs_nodes("a checkpoint")
        if not self._history.is_complete:
            raise needs_nodes("so much data of a fixture")
        return SavedWrites.of(self._history)

    async def remove_tables(self, account: str | None, region: str | None) -> None:
        if account is not None or region is not None:
            raise BadControlRequest("with an upstream all accounts and Regions share the same tables")
        self._history = WriteLog()
        self._tokens = SentTokens(self._cluster.clock)
        if problems := await self._engine.reset():
            raise BadControlRequest(f"the reset failed: {'; '.join(problems)}")

    @asynccontextmanager
    async def replaying(self, history: SavedWrites) -> AsyncIterator[None]:
        yield
        await self.remove_tables(None, None)
        self._history = history.log()
        try:
            await history.log().replay(self._engine, self._cluster.clock)
        except ApiError as error:
            raise BadControlRequest(f"the data of a fixture was not written again: {error}") from None

    # -- views ------------------------------------------------------------------------------------------------

    async def _health(self, _: ControlRequest) -> Tree:
        problem = await self._engine.forwarder.find_problem(HEALTH_S)
        if problem is None:
            return {"status": "ok", "nodes": 0}
        return {"status": "failing", "nodes": 0, "problems": [problem]}

    async def _status(self, _: ControlRequest) -> Tree:
        place = {"account": DEFAULT_ACCOUNT, "region": self._cluster.config.region}
        return {
            "upstream": self._engine.show(),
            "nodes": [],
            "tables": [{**place, "name": name} for name in self._engine.tables],
            "partitions": [],
            "ledger": {"partitions": []},
            "hidden_partitions": [],
        }


class _NoSnapshots:
    """Another endpoint has no snapshots."""

    async def take(self, account: str | None = None, region: str | None = None) -> NoReturn:
        raise needs_nodes("a snapshot")

    async def require(self, id_: str) -> NoReturn:
        raise needs_nodes("a snapshot")

    restore = require

    async def is_of(self, id_: str, account: str) -> bool:
        return False

    def remove_of(self, account: str) -> None: ...

    def remove(self, id_: str) -> None: ...

    async def clear_everywhere(self) -> None: ...
