"""The layer of `trinamo dev --chaos`: each request meets a behaviour with a small probability.

The retry of a request that was refused gets no fault, so that one retry absorbs a fault.
"""

from collections.abc import Awaitable, Callable
from typing import Any

import orjson

from trinamo.access.accesses import writes_items
from trinamo.base.log import Logger
from trinamo.faults.behaviors import LAGS, RequestBehavior, fitting
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.behaviors.chaos import Chaos
from trinamo.server.layers.behaviors.engine import can_be_copied
from trinamo.server.layers.behaviors.memory import Memory
from trinamo.server.triggers.functions import name_of, reports_failures
from trinamo.server.triggers.triggers import Handler
from trinamo.usage.answers import count_answer
from trinamo.usage.meter import Meter
from trinamo.world import Random

_log = Logger("trinamo.node")


class RandomChaos:
    """A `Layer`. `tables_version` changes when tables do, also by a reset or a restore. `meter` counts the throttles."""

    def __init__(
        self,
        rate: float,
        random: Random,
        now: Callable[[], float],
        tables_version: Callable[[], object],
        meter: Meter | None = None,
    ) -> None:
        self._rate = rate
        self._random = random
        self._chaos = Chaos(now)
        self._tables_version = tables_version
        self._meter = meter
        self._version: object = None
        self._refused = Memory()

    def _draws(self) -> bool:
        """Return True at the rate."""
        return self._random.random() < self._rate

    async def __call__(self, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        if request.background:
            return await handle(request)
        if (version := self._tables_version()) != self._version:
            self._version = version
            self._chaos.forget_tables()
        is_exempt = request.large or not can_be_copied(request.parameters)
        fits = [] if is_exempt else fitting(request)
        identity = _identity(request) if fits else None
        behaviour = None if not fits or self._refused.take(identity) else self._choose(request, fits)
        lags = bool(fits) and writes_items(request.accesses) and self._draws()
        result = await self._chaos.perform(handle, request, behaviour, author=lags or None, reader=behaviour)
        if result.disturbance is not None and isinstance(result.answer, ApiError):
            self._refused.add(identity)
            if (
                behaviour is RequestBehavior.THROTTLE and self._meter is not None
            ):  # the engine has not seen it
                caller = request.account, request.region
                count_answer(self._meter, request.operation, caller, request.parameters, result.answer)
        return result.answer

    async def deliver(self, handler: Handler, deliver: Callable[[], Awaitable[Any]]) -> Any:
        """Give records to the function of a trigger, at the rate twice. This is an `Around`."""
        reply = await deliver()
        if reports_failures(reply) or not self._draws():
            return reply
        _log.warning("chaos delivers records twice", function=name_of(handler))
        return await deliver()

    def _choose(self, request: ApiRequest, fits: list[RequestBehavior]) -> RequestBehavior | None:
        """Whether a write lags was decided when it was made. The next read misses it, unless another behavior applies."""
        lags = [each for each in fits if each in LAGS]
        lag = self._chaos.lag_of(request, lags) if lags else None
        if not self._draws():
            return lag
        choices = [each for each in fits if each not in LAGS or each is lag]
        return choices[self._random.randrange(0, len(choices))] if choices else None


def _identity(request: ApiRequest) -> tuple[str, bytes]:
    """A transaction that a program tries again has a new token."""
    members = {name: value for name, value in request.parameters.items() if name != "ClientRequestToken"}
    return request.operation, orjson.dumps(members)
