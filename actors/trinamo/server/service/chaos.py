"""Turns on `--chaos` in one process: the layer for requests, and records that triggers deliver twice."""

from collections.abc import Awaitable, Callable
from typing import Any

from trinamo.base.log import Logger
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chain import Place
from trinamo.server.layers.chaos.at_random import RandomChaos
from trinamo.server.service.cluster import Cluster
from trinamo.server.triggers.functions import name_of
from trinamo.server.triggers.triggers import Handler
from trinamo.usage.answers import count_answer

_log = Logger("trinamo.node")


def start_chaos(cluster: Cluster) -> None:
    chaos = RandomChaos(
        cluster.config.chaos_rate,
        cluster.random,
        cluster.wall_clock.now,
        lambda: max((node.view.version for node in cluster.nodes), default=0),
    )

    async def around(handler: Handler, deliver: Callable[[], Awaitable[Any]]) -> Any:
        reply = await deliver()
        if reports_failures(reply) or not chaos.draws():
            return reply
        _log.warning("chaos delivers records twice", function=name_of(handler))
        return await deliver()

    async def layer(handle: Handle, request: ApiRequest) -> bytes | ApiError:
        answer = await chaos(handle, request)
        note = next((each for each in request.notes if each.startswith("chaos ")), "")
        if note.startswith("chaos throttle"):
            caller = (
                request.account,
                request.region,
            )  # the engine, which counts requests, has not seen this one
            count_answer(cluster.meter, request.operation, caller, request.parameters, answer)
        return answer

    cluster.layers.set(Place.CHAOS, layer)
    cluster.triggers.around = around


def reports_failures(reply: Any) -> bool:
    """Whether a function asks for records again, so that its batch is repeated anyway."""
    return isinstance(reply, dict) and bool(reply.get("batchItemFailures"))
