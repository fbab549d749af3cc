"""The control requests `/_trinamo/sandboxes`. They check their members, and leave the work to `Sandboxes`.

Each sandbox has a copy of the default account's initial tables. So an access key that `--auth` confines to one account
cannot use these routes.
"""

from collections.abc import Callable
from typing import Any, Final

from trinamo.base import Tree
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, RouteHandler, Scope, not_found_if_empty
from trinamo.gateway.http.keyring import caller_of
from trinamo.server.control.wall_clock import parse_duration
from trinamo.server.sandboxes.sandbox_triggers import WAIT_MAX_S
from trinamo.server.sandboxes.sandboxes import TTL_S, NoSandbox, Sandboxes

NAME_SIZE_MAX: Final = 1_000
TTL_MAX_S: Final = 86_400
TIME_MAX_S: Final = 10**11  # the year 5138; a larger number is probably in milliseconds

_NAME: Final = (
    lambda value: isinstance(value, str) and len(value) <= NAME_SIZE_MAX,
    f"a string of at most {NAME_SIZE_MAX:,} characters",
)
_SECONDS: Final = (
    lambda value: type(value) in (int, float) and 0 < value <= TTL_MAX_S,
    f"a number of seconds above 0, and at most {TTL_MAX_S:,}",
)
# For each member of a body: its check, and the words for a valid value in the error.
_MEMBERS: Final[dict[str, tuple[Callable[[Any], bool], str]]] = {
    "name": _NAME,
    "test": _NAME,
    "outcome": (lambda value: value in ("passed", "failed", "skipped"), "passed, failed or skipped"),
    "ttl": _SECONDS,
    "timeout": _SECONDS,
    "advice": (lambda value: isinstance(value, bool), "true or false"),
    "triggers": (lambda value: isinstance(value, bool), "true or false"),
    "allow_discards": (lambda value: isinstance(value, bool), "true or false"),
    "request_id": _NAME,
    "reply": (lambda _: True, "JSON"),
    "error": (lambda value: isinstance(value, str), "a string"),
    "at": (
        lambda value: type(value) in (int, float) and 0 <= value < TIME_MAX_S,
        "a time in seconds since 1970",
    ),
    "after": (lambda _: True, "a duration"),
    "keep": (lambda value: isinstance(value, bool), "true or false"),
    "region": (lambda value: isinstance(value, str) and caller_of("", value) is not None, "a Region"),
    "checkpoint": (lambda value: type(value) is int and value >= 0, "an integer of at least 0"),
}


def sandbox_routes(sandboxes: Sandboxes) -> list[Route]:
    async def create(request: ControlRequest) -> Tree:
        body = _checked("a sandbox", request, "name", "ttl", "advice", "region", "triggers")
        spec = await sandboxes.create(ttl_s=body.pop("ttl", TTL_S), **body)
        return {"id": spec.id, "AccessKeyId": spec.key, "SecretAccessKey": spec.secret}

    async def show(_: ControlRequest) -> Tree:
        return {"sandboxes": [_listed(**each) for each in await sandboxes.show()]}

    async def report(request: ControlRequest) -> Tree:
        return await sandboxes.report(request.path["id"])

    async def known_tables(request: ControlRequest) -> Tree:
        return await sandboxes.known_tables(request.path["id"])

    async def delete(request: ControlRequest) -> Tree:
        body = _checked("the deletion of a sandbox", request, "outcome", "test")
        return await sandboxes.delete(request.path["id"], **body)

    async def checkpoint(request: ControlRequest) -> Tree:
        _checked("a checkpoint", request)
        return {"checkpoint": await sandboxes.checkpoint(request.path["id"])}

    async def reset(request: ControlRequest) -> Tree:
        body = _checked("the reset of a sandbox", request, "checkpoint", "name", "outcome", "test", "keep")
        return await sandboxes.reset(request.path["id"], **body)

    async def expire(request: ControlRequest) -> Tree:
        body = _checked("the expiry of items", request, "at", "after")
        if len(body) > 1:
            raise BadControlRequest("the expiry of items takes either at or after, not both")
        after_s = parse_duration(body.get("after", 0))
        return {"deleted": await sandboxes.expire(request.path["id"], at=body.get("at"), after_s=after_s)}

    async def add_trigger(request: ControlRequest) -> Tree:
        members = {name: value for name, value in request.parameters.items() if value is not None}
        return {"name": await sandboxes.add_trigger(request.path["id"], members)}

    async def remove_trigger(request: ControlRequest) -> Tree:
        _checked("the removal of a trigger", request)
        await sandboxes.remove_trigger(request.path["id"], request.path["name"])
        return {"removed": request.path["name"]}

    async def next_event(request: ControlRequest) -> Tree:
        ended = _checked("the request for an event", request, "request_id", "reply", "error")
        return await sandboxes.poll_trigger(request.path["id"], request.path["name"], ended)

    async def catch_up(request: ControlRequest) -> Tree:
        body = _checked("the wait for triggers", request, "timeout", "allow_discards")
        limit_s, allow_discards = body.get("timeout", WAIT_MAX_S), body.get("allow_discards", False)
        await sandboxes.wait_for_triggers(request.path["id"], limit_s, allow_discards=allow_discards)
        return {"caught_up": True}

    async def initial_tables(request: ControlRequest) -> Tree:
        from trinamo.server.init.tables import tree_of_table

        if "count" in request.parameters:
            return {"count": len(sandboxes.initial_tables)}
        sandboxes.has_exported_tables = True
        return {"tables": [tree_of_table(each) for each in sandboxes.initial_tables]}

    scope = Scope.WHOLE_CLUSTER
    found = not_found_if_empty("there is no such sandbox: it may have been deleted, or have expired")
    return [
        Route(
            "GET",
            "initial-tables",
            initial_tables,
            scope,
            summary="Returns the requests and items of `--init`, or with `?count=1` the number of tables.",
        ),
        Route("POST", "sandboxes", create, scope, summary="Creates a sandbox."),
        Route("GET", "sandboxes", show, scope, summary="Lists the sandboxes."),
        Route(
            "GET",
            "sandboxes/{id}",
            _empty_if_missing(report),
            scope,
            respond=found,
            summary="Returns a sandbox's report.",
        ),
        Route(
            "GET",
            "sandboxes/{id}/tables",
            _empty_if_missing(known_tables),
            scope,
            respond=found,
            summary="Lists the tables that a sandbox has had since its last reset.",
        ),
        Route(
            "DELETE",
            "sandboxes/{id}",
            _empty_if_missing(delete),
            scope,
            respond=found,
            reads_query=True,
            summary="Deletes a sandbox.",
        ),
        Route(
            "POST",
            "sandboxes/{id}/checkpoint",
            _empty_if_missing(checkpoint),
            scope,
            respond=found,
            summary="Saves a sandbox's tables.",
        ),
        Route(
            "POST",
            "sandboxes/{id}/reset",
            _empty_if_missing(reset),
            scope,
            respond=found,
            summary="Returns a sandbox to its saved state.",
        ),
        Route(
            "POST",
            "sandboxes/{id}/expire",
            _empty_if_missing(expire),
            scope,
            respond=found,
            summary="Lets TTL delete the items of a sandbox that expire up to a later time.",
        ),
        Route(
            "POST",
            "sandboxes/{id}/triggers",
            _empty_if_missing(add_trigger),
            scope,
            respond=found,
            summary="Adds a trigger to a sandbox.",
        ),
        Route(
            "DELETE",
            "sandboxes/{id}/triggers/{name}",
            _empty_if_missing(remove_trigger),
            scope,
            respond=found,
            summary="Removes a sandbox's trigger.",
        ),
        Route(
            "POST",
            "sandboxes/{id}/triggers/{name}/next",
            _empty_if_missing(next_event),
            scope,
            respond=found,
            summary="Returns the next event of a trigger without a URL.",
        ),
        Route(
            "POST",
            "sandboxes/{id}/catch-up",
            _empty_if_missing(catch_up),
            scope,
            respond=found,
            summary="Waits until a sandbox's triggers have processed all records.",
        ),
    ]


def _empty_if_missing(handler: RouteHandler) -> RouteHandler:
    """Let a handler return an empty result for an unknown sandbox. The route turns that into a 404."""

    async def handle(request: ControlRequest) -> Tree:
        try:
            return await handler(request)
        except NoSandbox:
            return {}

    return handle


def _checked(subject: str, request: ControlRequest, *names: str) -> Tree:
    """Return the members of the body that are not null. Raises `BadControlRequest`."""
    body = {name: value for name, value in request.parameters.items() if value is not None}
    for name, value in body.items():
        if name not in names:
            raise BadControlRequest(f"{subject} takes {', '.join(names) or 'no members'}, not {name!r:.64}")
        is_valid, expected = _MEMBERS[name]
        if not is_valid(value):
            raise BadControlRequest(f"{name} must be {expected}, not {value!r:.64}")
    return body


def _listed(spec: Tree, requests: int, idle_s: float) -> Tree:
    return {
        "id": spec["id"],
        "name": spec["name"],
        "AccessKeyId": spec["key"],
        "SecretAccessKey": spec["secret"],
        "requests": requests,
        "idle_s": round(idle_s, 3),
    }
