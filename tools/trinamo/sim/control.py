"""The process around a simulated cluster: what `/_trinamo/` does, over nodes on simulated machines.

Listeners, signals and data directories are left out. A request may use the gateway of any node.
"""

from collections.abc import Callable, Sequence
from typing import Any, Final

import trio

from trinamo.base import OperatingError
from trinamo.gateway.control import BadControlRequest
from trinamo.gateway.http.protocol import FAST_OPERATIONS, ApiRequest
from trinamo.model.requests.errors import ApiError, internal_server_error
from trinamo.node.node import Node
from trinamo.node.process_functions import functions_of
from trinamo.node.request_barrier import RequestBarrier
from trinamo.node.snapshots import Snapshots, reset_catalog
from trinamo.node.wall_clock import WallClock, parse_duration
from trinamo.sim.clock import SimulatedClock

REFUSED: Final = "ControlRequestRefused"
"""The code of a refusal that says that nothing was done."""


async def _try_fast_path(node: Node, request: ApiRequest) -> bytes | None:
    """Return the answer of the fast path, None if the request had no effect. Raises `ApiError`."""
    sender, receiver = trio.open_memory_channel[bytes | ApiError | None](1)
    node.fast_path.start([(request, sender.send_nowait)])
    result = await receiver.receive()
    if isinstance(result, ApiError):
        raise result
    return result


class SimulatedProcess:
    """The control plane of a cluster whose nodes are started and crashed by the simulator."""

    processes = None

    def __init__(self, live: Callable[[], Sequence[Node]], *, settled: bool) -> None:
        self.clock = SimulatedClock()
        self.barrier = RequestBarrier()
        self.functions = functions_of(self)
        self._live = live
        self._requests = 0  # every second one is tried on the fast path
        self._snapshots = Snapshots(self)
        self._wall_clock = WallClock(self, settled=settled)

    @property
    def nodes(self) -> Sequence[Node]:
        return self._live()

    async def perform(self, node: Node, request: ApiRequest) -> bytes:
        """Perform an operation by the gateway of a node, but wait while a snapshot is taken. Raises `ApiError`."""
        await self.barrier.enter()
        try:
            self._requests += 1
            is_fast = self._requests % 2 == 0 and request.operation in FAST_OPERATIONS
            return (await _try_fast_path(node, request) if is_fast else None) or await node.handle(request)
        finally:
            self.barrier.leave()

    async def control(self, name: str, body: dict[str, Any]) -> dict[str, Any]:
        """Do what `POST /_trinamo/<name>` does. Raises `ApiError`: `REFUSED`, or an internal error if the outcome is unknown."""
        try:
            return await self._control(name, body)
        except BadControlRequest as error:
            cause = error.__cause__
            if isinstance(cause, OperatingError) and not cause.outcome_known:
                raise internal_server_error() from error
            raise ApiError(REFUSED, str(error)) from error

    async def _control(self, name: str, body: dict[str, Any]) -> dict[str, Any]:
        match name:
            case "reset":
                self._snapshots.clear()
                await reset_catalog(self)
                return {}
            case "snapshot":
                return {"id": await self._snapshots.take()}
            case "restore":
                await self._snapshots.restore(body["id"])
                return {}
            case "clock":
                return {"offset_s": await self._wall_clock.advance(parse_duration(body["advance"]))}
        raise AssertionError(f"no control request {name!r}")
