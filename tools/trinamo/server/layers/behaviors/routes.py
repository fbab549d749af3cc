"""The control requests `/_trinamo/chaos`, by which an adapter in another process reports side effects and has its calls examined."""

from typing import Protocol, runtime_checkable

from trinamo.base import Tree
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.server.layers.chain import Layers, Place


@runtime_checkable
class RepeatsCalls(Protocol):
    """A layer at `Place.CHAOS` for which the routes under `chaos/subjects` work."""

    def take_offer(self, body: Tree) -> Tree: ...
    async def next_order(self, subject: str) -> Tree: ...
    def take_result(self, subject: str, body: Tree) -> None: ...
    async def respond_for_mock(self, subject: str, body: Tree) -> Tree: ...


class EffectReports(Protocol):
    def take_report(self, body: Tree) -> None: ...


@runtime_checkable
class TakesEffects(Protocol):
    """A layer at `Place.CHAOS` for which `POST chaos/effects` works."""

    @property
    def effects(self) -> EffectReports: ...


@runtime_checkable
class TakesMocks(Protocol):
    """A layer at `Place.CHAOS` that keeps the reports of `POST chaos/mocks`."""

    @property
    def mocked_sites(self) -> EffectReports: ...


def chaos_routes(layers: Layers) -> list[Route]:
    def repeater() -> RepeatsCalls:
        if not isinstance(layer := layers.get(Place.CHAOS), RepeatsCalls):
            raise BadControlRequest(
                "calls are repeated only while `trinamo run --chaos` sets TRINAMO_REPEAT_CALLS"
            )
        return layer

    async def offer(request: ControlRequest) -> Tree:
        return repeater().take_offer(request.parameters)

    async def effects(request: ControlRequest) -> Tree:
        if not isinstance(layer := layers.get(Place.CHAOS), TakesEffects):
            raise BadControlRequest(
                "side effects are reported only while `trinamo run --chaos` sets TRINAMO_WATCH_EFFECTS"
            )
        layer.effects.take_report(request.parameters)
        return {}

    async def mocks(request: ControlRequest) -> Tree:
        if not isinstance(layer := layers.get(Place.CHAOS), TakesEffects):
            raise BadControlRequest(
                "mocked requests are reported only while `trinamo run --chaos` sets TRINAMO_WATCH_EFFECTS"
            )
        if isinstance(layer, TakesMocks):  # a hidden execution has no use for them
            layer.mocked_sites.take_report(request.parameters)
        return {}

    async def next_order(request: ControlRequest) -> Tree:
        return await repeater().next_order(request.path["id"])

    async def result(request: ControlRequest) -> Tree:
        repeater().take_result(request.path["id"], request.parameters)
        return {}

    async def mocked_request(request: ControlRequest) -> Tree:
        return await repeater().respond_for_mock(request.path["id"], request.parameters)

    return [
        Route(
            "POST",
            "chaos/subjects/{id}/requests",
            mocked_request,
            Scope.WHOLE_CLUSTER,
            summary="Returns the response to a repeat's mocked request.",
        ),
        Route("POST", "chaos/subjects", offer, Scope.WHOLE_CLUSTER, summary="Offers a call to chaos."),
        Route(
            "POST", "chaos/effects", effects, Scope.WHOLE_CLUSTER, summary="Reports a test's side effects."
        ),
        Route("POST", "chaos/mocks", mocks, Scope.WHOLE_CLUSTER, summary="Reports a test's mocked requests."),
        Route(
            "POST",
            "chaos/subjects/{id}/next",
            next_order,
            Scope.WHOLE_CLUSTER,
            summary="Waits for the next order to repeat a call.",
        ),
        Route(
            "POST",
            "chaos/subjects/{id}/results",
            result,
            Scope.WHOLE_CLUSTER,
            summary="Reports how a repeat has ended.",
        ),
    ]
