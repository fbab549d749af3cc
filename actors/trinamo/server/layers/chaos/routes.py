"""The control requests `/_trinamo/chaos/subjects`, by which an adapter in another process has its calls examined."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from trinamo.gateway.control_routes import BadControlRequest, ControlRequest, Route, Scope, Tree
from trinamo.server.layers.chain import Layers, Place

if TYPE_CHECKING:
    from trinamo.chaos.results import Result
    from trinamo.server.layers.chaos.subjects import Subjects

_TYPE_NAMES: Final = {str: "a string", int: "an integer", bool: "true or false", list: "a list"}
_RESULT: Final = {"error": str, "is_crash": bool, "has_cause": bool, "messages": list, "kept": int}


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
        sandbox, call, entry = (_member(body, name, str) for name in ("sandbox", "call", "entry"))
        obstacle = _member(body, "abandoned", str) if "abandoned" in body else ""
        if "mocked" in body and layer.mocked:
            exchanges = _member(body, "mocked", list)
            return {"id": layer.mocked.offer(exchanges, call, entry, body.get("arguments"), obstacle)}
        return {"id": layer.offer(sandbox, call, entry, body.get("arguments"), obstacle)}

    async def next_order(request: ControlRequest) -> Tree:
        orders = subjects().orders.get(request.path["id"])
        return {"order": orders and await orders.next()}

    async def result(request: ControlRequest) -> Tree:
        orders, body = subjects().orders.get(request.path["id"]), request.parameters
        run, caller, ending = _member(body, "run", int), _member(body, "caller", str), _result_of(body)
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


def _result_of(body: Tree) -> "Result | str":
    """Return the reason if the adapter has abandoned the call."""
    from trinamo.chaos.results import Result

    if body.get("abandoned"):
        return str(_member(body, "abandoned", str))
    members = {name: _member(body, name, kind) for name, kind in _RESULT.items() if name in body}
    if not all(isinstance(each, dict) for each in members.get("messages", ())):
        raise BadControlRequest("each of the messages must be an object")
    return Result(body.get("value"), **members)


def _member(body: Mapping[str, Any], name: str, kind: type) -> Any:
    if type(value := body.get(name)) is not kind:
        raise BadControlRequest(f"{name} must be {_TYPE_NAMES[kind]}, not {value!r:.64}")
    return value
