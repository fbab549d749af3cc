"""The table of the control requests under `/_trinamo/`, which show the state of the cluster and change it for tests.

Each feature exports its `Route`s. `trinamo.gateway.control_router` serves the table over HTTP, and enforces the scopes.
"""

import enum
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from typing import Literal, NamedTuple
from urllib.parse import unquote

import attrs
import orjson

from trinamo.base import Tree
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http.protocol import JSON
from trinamo.gateway.http.responses import Answer


class Scope(enum.Enum):
    """What a route reaches. With `--auth`, this decides who may use it."""

    PUBLIC = "public"
    """Anybody may use it. It must show no names to a signer who is confined."""
    OWN_ACCOUNT = "own account"
    """Every account may use it. The handler must keep to `ControlRequest.confined_to`."""
    WHOLE_CLUSTER = "whole cluster"
    """It affects or shows all accounts, so a signer who is confined is rejected."""


class Signer(NamedTuple):
    """Who has signed a control request."""

    account: str
    key: str = ""
    """The access key, if it has a principal of its own."""
    is_confined: bool = True
    """Whether other accounts have tables of their own here."""


@attrs.frozen
class ControlRequest:
    """What a handler gets. There is no `signer` with the control token, or without `--auth`."""

    parameters: Tree
    """The body. For a GET it is the query string, in which `account` is always that of the signer, if there is one."""
    path: Mapping[str, str] = attrs.Factory(dict)
    """The parameters in the path: `{"id": "f1"}` for the route `faults/{id}`."""
    signer: Signer | None = None

    @property
    def account(self) -> str | None:
        """The account of the signer."""
        return None if self.signer is None else self.signer.account

    @property
    def confined_to(self) -> str | None:
        """The only account whose tables the request may show or change, None if it may reach all."""
        return self.account if self.signer is not None and self.signer.is_confined else None


RouteHandler = Callable[[ControlRequest], Awaitable[Tree]]
"""Performs a request and returns a tree for JSON. Raises `BadControlRequest`."""
Respond = Callable[[ControlRequest, Tree], Awaitable[Answer]]


def json_response(status: int, tree: Tree) -> Answer:
    return Answer(status, orjson.dumps(tree, option=orjson.OPT_APPEND_NEWLINE), JSON)


async def _as_json(_: ControlRequest, result: Tree) -> Answer:
    return json_response(200, result)


def not_found_if_empty(reason: str) -> Respond:
    """Return a `Route.respond` that turns the result `{}` into a 404."""

    async def respond(_: ControlRequest, result: Tree) -> Answer:
        return json_response(200, result) if result else json_response(404, {"error": reason})

    return respond


@attrs.frozen
class Route:
    """One control request. A segment of `path` in braces is a parameter: `faults/{id}`."""

    method: Literal["GET", "POST", "DELETE"]
    path: str
    handler: RouteHandler
    scope: Scope
    needs_nodes: str | None = None
    """If the route cannot work with an upstream, the subject of the error: "a split"."""
    respond: Respond = _as_json
    """Makes the HTTP response, in the process that received the request. The handler may have run in another."""
    reads_query: bool = False
    """Whether the query string adds to the body, for clients that cannot send a body with DELETE."""
    summary: str = ""
    """Its row in docs/reference/control-api.md."""

    def match(self, path: str) -> dict[str, str] | None:
        """Return the parameters in the path of a request, None if it is not a path of this route."""
        own, given = self.path.split("/"), path.split("/")
        if len(own) != len(given):
            return None
        parameters = {}
        for segment, text in zip(own, given, strict=True):
            if segment.startswith("{") and text:
                parameters[segment[1:-1]] = unquote(text)
            elif segment != text:
                return None
        return parameters


class RouteTable:
    """The routes of a service. Without nodes, `without_nodes` returns the error for a `Route.needs_nodes`."""

    def __init__(
        self, routes: Iterable[Route] = (), without_nodes: Callable[[str], BadControlRequest] | None = None
    ) -> None:
        self._without_nodes = without_nodes
        self._routes: dict[tuple[str, str], Route] = {}
        self.add(*routes)

    def __repr__(self) -> str:
        return f"<RouteTable {len(self._routes)} routes>"

    def __iter__(self) -> Iterator[Route]:
        return iter(self._routes.values())

    def add(self, *routes: Route) -> None:
        for route in routes:
            assert (route.method, route.path) not in self._routes, "a second route could have another scope"
            self._routes[route.method, route.path] = route

    def replace(self, method: str, path: str, handler: RouteHandler) -> None:
        """Give a route another handler, as an engine does for its status. The scope stays."""
        self._routes[method, path] = attrs.evolve(self._routes[method, path], handler=handler)

    def at(self, path: str) -> dict[str, Route]:
        """Return the routes that match the path of a request, by method."""
        return {route.method: route for route in self if route.match(path) is not None}

    async def perform(
        self, method: str, path: str, parameters: Tree | None = None, signer: Signer | None = None
    ) -> Tree:
        """Perform a request in this process, without checking its scope. Raises `BadControlRequest`."""
        route = self.at(path).get(method)
        if route is None:
            raise BadControlRequest(f"there is no {method} /_trinamo/{path}")
        if route.needs_nodes is not None and self._without_nodes is not None:
            raise self._without_nodes(route.needs_nodes)
        return await route.handler(ControlRequest(parameters or {}, route.match(path) or {}, signer))
