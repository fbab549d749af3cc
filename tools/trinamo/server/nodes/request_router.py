"""Gives each request to the gateway of the first node of this process that is alive and in contact with a quorum.

See docs/design/routing.md. Other processes are asked by `delegation.py`.
"""

from collections.abc import Awaitable, Iterable, Mapping
from contextvars import ContextVar
from functools import partial

import trio

from trinamo.base import NodeId, OperatingError
from trinamo.cluster.records import TableRecord
from trinamo.gateway.charging import bill
from trinamo.gateway.http.protocol import ApiRequest, Done, ReplyDropped
from trinamo.model.requests.errors import (
    ApiError,
    internal_server_error,
    service_unavailable,
    worded,
)
from trinamo.model.tables.specs import TableAddress
from trinamo.node.node import Node
from trinamo.server.control.request_barrier import RequestBarrier
from trinamo.server.layers.chain import Layers
from trinamo.server.nodes.fault_injector import FaultInjector
from trinamo.server.nodes.node_slot import NodeSlot
from trinamo.usage.answers import named_table, throttled_parts
from trinamo.usage.charges import COUNTED_OPERATIONS, Charge, consumed_units
from trinamo.usage.meter import Meter

pinned_node: ContextVar[NodeId | None] = ContextVar("pinned_node", default=None)
"""The only node that may answer the requests of this task."""


class RequestRouter:
    """Answers requests with the nodes of this process, as a load balancer in front of them would."""

    def __init__(
        self,
        slots: Mapping[NodeId, NodeSlot],
        barrier: RequestBarrier,
        injector: FaultInjector,
        wording: str,
        meter: Meter,
        layers: Layers,
    ) -> None:
        self._slots = slots
        self._barrier = barrier
        self._injector = injector
        self._wording = wording
        self._meter = meter
        self._layers = layers

    @property
    def counts_requests(self) -> bool:
        """Whether faults count requests, so that one process must perform all of them."""
        return self._injector.affects_operations

    @property
    def can_perform(self) -> bool:
        """Whether a node of this process is alive and has contact to a quorum."""
        return self._connected_node() is not None

    @property
    def has_live_node(self) -> bool:
        """Whether a node of this process is alive, and not in a long pause."""
        return any(not node.clock.in_long_pause for node in self._live_nodes())

    async def wait_out_short_pause(self) -> None:
        """If the node that is next to get a request is paused, wait until it continues or is passed over."""
        waited_for = None
        while self._injector.network_faults.active:
            node = self._connected_node()
            if node is None or node is waited_for:
                return
            await node.clock.wait_out_short_pause()
            waited_for = node

    def start_fast(self, requests: Iterable[tuple[ApiRequest, Done]], gateway: Node | None = None) -> None:
        """Begin requests on the fast path of a node, or of `gateway`. This is a `StartFast`.

        Only the general path has layers, injects faults, isolates accounts, throttles, knows held items, and waits for a quorum
        or at the barrier.
        """
        node, screen = gateway or self._connected_node(), self._layers.screen
        if (
            node is None
            or self._barrier.is_closed
            or self._injector.affects_requests
            or (self._layers.active and screen is None)
            or node.config.isolated
            or node.config.throttling
            or node.config.held_items is not None
        ):
            for _, done in requests:
                done(None)
        else:
            node.fast_path.start(requests if screen is None else screen(requests), self._track)

    def _track(self, operation: str, done: Done) -> Done:
        """Count a request at the barrier. One that is answered at once needs no count: the barrier cannot close meanwhile."""
        entered = self._barrier.enter_nowait()
        assert entered, "`start_fast` does not wait"
        return partial(self._end_fast, operation, done)

    def _end_fast(self, operation: str, done: Done, result: bytes | ApiError | None) -> None:
        self._barrier.leave()
        done(self._failure(result, operation) if isinstance(result, ApiError) else result)

    def _failure(self, error: ApiError, operation: str) -> ApiError:
        self._barrier.doubts += error.status >= 500
        return worded(error, self._wording, operation)

    async def answer(self, request: ApiRequest, gateway: Node | None = None) -> bytes | ApiError:
        """Answer a request of the API with the nodes of this process, and count it. `gateway` is the one that is asked first."""
        charges: list[Charge] = []
        token = bill.set(charges)
        try:
            answer = await self._answer(request, gateway)
        except ReplyDropped:
            self._count(request, charges, internal_server_error())
            raise
        finally:
            bill.reset(token)
        self._count(request, charges, answer if isinstance(answer, ApiError) else None)
        return answer

    def _count(self, request: ApiRequest, charges: list[Charge], error: ApiError | None) -> None:
        if request.background or request.is_repeat or request.operation not in COUNTED_OPERATIONS:
            return
        table = charges[0].resource.table if charges else self._named_table(request)
        if error is not None and not charges:
            throttles = throttled_parts(request.operation, table, request.accesses, error)
            charges = [self._with_keys(each, request) for each in throttles]
        self._meter.count(self._meter.now(), request.operation, table, charges, error)
        if error is None and "TableName" in request.parameters:
            record = self._record(table)
        else:  # the request log must not tell the key of a table that the account may not use
            named = named_table(request.accesses, request.account, request.region)
            record = self._record(named) if named.account == request.account else None
        request.add_receipt(consumed_units(charges), None if record is None else record.spec.keys)

    def _with_keys(self, throttle: Charge, request: ApiRequest) -> Charge:
        """Add the keys to the charge of a request that a fault has throttled before its operation could read them."""
        from trinamo.gateway.throttled_keys import with_keys

        table = throttle.resource.table
        parts = [part for part in request.accesses if part.table == table]
        record = self._record(table)
        return throttle if record is None or not parts else with_keys(throttle, parts, record.spec)

    def _named_table(self, request: ApiRequest) -> TableAddress:
        """Return the table that a request names, without a name if there is no such table."""
        named = named_table(request.accesses, request.account, request.region)
        record = self._record(named)
        return named._replace(name="") if record is None else record.address

    def _record(self, table: TableAddress) -> TableRecord | None:
        node = self._connected_node()
        return None if node is None else node.database.records.known(table)

    async def _answer(self, request: ApiRequest, gateway: Node | None) -> bytes | ApiError:
        await self._barrier.enter()
        try:
            if (pinned := pinned_node.get()) is not None:
                gateway = self._live_node(pinned)
            if gateway is None:
                await self.wait_out_short_pause()
            node = gateway if gateway is not None and gateway.alive else self._gateway()
            try:
                return await self._perform(node, request)
            except ApiError as error:
                await self._injector.wait_noticed(node)
                if pinned or error.status != 503 or node.has_quorum_contact:
                    raise
                # The request certainly had no effect. The node was partitioned meanwhile, and another may have a quorum.
                other = self._gateway()
                if other is node:
                    raise
            return await self._perform(other, request)
        except ApiError as error:
            return self._failure(error, request.operation)
        except OperatingError:
            self._barrier.doubts += 1
            return internal_server_error()
        except trio.Cancelled, ReplyDropped:
            self._barrier.doubts += 1
            raise
        finally:
            if request.operation == "BatchExecuteStatement":  # it reports server errors inside a response
                self._barrier.doubts += bool(self._injector.network_faults.active)
            self._barrier.leave()

    def _perform(self, node: Node, request: ApiRequest) -> Awaitable[bytes]:
        if self._injector.affects_requests:
            return self._injector.perform(node, request)
        return node.handle(request)

    def _gateway(self) -> Node:
        """Return the first live node in contact with a quorum, else the first live node. Nodes in a long pause come last."""
        node = self._connected_node() or min(
            self._live_nodes(), key=lambda each: each.clock.in_long_pause, default=None
        )
        if node is None:
            raise service_unavailable()
        return node

    def _live_node(self, name: NodeId) -> Node:
        for node in self._live_nodes():
            if node.id == name:
                return node
        raise service_unavailable()

    def _live_nodes(self) -> list[Node]:
        return [slot.node for slot in self._slots.values() if slot.node is not None and slot.alive]

    def _connected_node(self) -> Node | None:
        for slot in self._slots.values():
            node = slot.node
            if node is not None and node.alive and node.has_quorum_contact:
                return node
        return None
