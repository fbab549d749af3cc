"""The control requests `/_trinamo/chaos`, by which an adapter in another process reports side effects and has its calls examined."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from trinamo.gateway.control_routes import BadControlRequest, ControlRequest, Route, Scope, Tree
from trinamo.server.layers.callers import TEXT_SIZE_MAX
from trinamo.server.layers.chain import Layers, Place

if TYPE_CHECKING:
    from trinamo.chaos.results import Result
    from trinamo.server.layers.chaos.effects import Effect
    from trinamo.server.layers.chaos.orders import Offer
    from trinamo.server.layers.chaos.subjects import Subjects

_TYPE_NAMES: Final = {
    str: "a string",
    int: "an integer",
    bool: "true or false",
    list: "a list",
    dict: "an object",
}
_RESULT: Final = {"error": str, "is_crash": bool, "has_cause": bool, "messages": list, "kept": int}
_EFFECT_TEXTS: Final = ("effect", "call", "entry", "origin", "at")
_EFFECT_FLAGS: Final = ("in_call", "allowed", "stopped", "may_flush", "may_clean_up")


def chaos_routes(layers: Layers) -> list[Route]:
    def subjects() -> "Subjects":
        from trinamo.server.layers.chaos.subjects import Subjects

        if not isinstance(layer := layers.get(Place.CHAOS), Subjects):
            raise BadControlRequest(
                "calls are repeated only while `trinamo run --chaos` sets TRINAMO_REPEAT_CALLS"
            )
        return layer

    async def offer(request: ControlRequest) -> Tree:
        layer, body = subjects(), request.parameters
        sandbox, offered = _member(body, "sandbox", str), _offer_of(body)
        if "mocked" in body and layer.mocked:
            return {"id": layer.mocked.offer(_member(body, "mocked", list), offered)}
        return {"id": layer.offer(sandbox, offered)}

    async def effects(request: ControlRequest) -> Tree:
        from trinamo.server.layers.chaos.effects import TakesEffects

        if not isinstance(layer := layers.get(Place.CHAOS), TakesEffects):
            raise BadControlRequest(
                "side effects are reported only while `trinamo run --chaos` sets TRINAMO_WATCH_EFFECTS"
            )
        test, given = _member(request.parameters, "test", str), _member(request.parameters, "effects", list)
        if not all(isinstance(each, dict) for each in given):
            raise BadControlRequest("each of the effects must be an object")
        layer.effects.add(test, list(map(_effect_of, given)))
        return {}

    async def next_order(request: ControlRequest) -> Tree:
        orders = subjects().orders.get(request.path["id"])
        return {"order": orders and await orders.next()}

    async def result(request: ControlRequest) -> Tree:
        orders, body = subjects().orders.get(request.path["id"]), request.parameters
        run, caller, ending = _member(body, "run", int), _member(body, "caller", str), _ending_of(body)
        if orders is None or not orders.report(run, caller, ending):
            raise BadControlRequest(f"no order waits for a result of the caller {caller!r:.64} in run {run}")
        return {}

    async def mocked_request(request: ControlRequest) -> Tree:
        if (mocked := subjects().mocked) is None:
            raise BadControlRequest("no mocked call is being repeated")
        return await mocked.respond(request.path["id"], request.parameters)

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


def _offer_of(body: Tree) -> "Offer":
    from trinamo.server.layers.chaos.orders import Offer

    obstacle = _optional(body, "abandoned", str)
    return Offer(
        _member(body, "call", str),
        _member(body, "entry", str),
        body.get("arguments"),
        obstacle,
        ending=None if body.get("ending") is None else _result_of(_member(body, "ending", dict)),
        has_effects=_optional(body, "has_effects", bool),
        effect=_effect_of(body | {"in_call": True}) if obstacle == "effects" else None,
    )


def _ending_of(body: Tree) -> "Result | Effect | str":
    """Return the effect or other reason if the adapter has abandoned the repeat."""
    if body.get("abandoned") == "effects":
        return _effect_of(body | {"in_call": True, "stopped": True})
    return str(_member(body, "abandoned", str)) if body.get("abandoned") else _result_of(body)


def _effect_of(body: Tree) -> "Effect":
    from trinamo.server.layers.chaos.effects import Effect

    members = {name: _optional(body, name, str)[:TEXT_SIZE_MAX] for name in _EFFECT_TEXTS}
    members |= {name: _optional(body, name, bool) for name in _EFFECT_FLAGS}
    members |= {name: _optional(body, name, int) for name in ("first", "last")}
    return Effect(**members | {"effect": members["effect"] or "has a side effect"})


def _result_of(body: Tree) -> "Result":
    from trinamo.chaos.results import Result

    members = {name: _member(body, name, kind) for name, kind in _RESULT.items() if name in body}
    if not all(isinstance(each, dict) for each in members.get("messages", ())):
        raise BadControlRequest("each of the messages must be an object")
    return Result(body.get("value"), **members)


def _optional(body: Mapping[str, Any], name: str, kind: type) -> Any:
    return kind() if body.get(name) is None else _member(body, name, kind)


def _member(body: Mapping[str, Any], name: str, kind: type) -> Any:
    if type(value := body.get(name)) is not kind:
        raise BadControlRequest(f"{name} must be {_TYPE_NAMES[kind]}, not {value!r:.64}")
    return value
