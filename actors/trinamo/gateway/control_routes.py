"""The control requests under `/_trinamo/`: they show the state of the cluster and change it for tests.

| request                       | answer |
|---|---|
| GET    /_trinamo/health       | `Control.health()`; a 503 if it has `problems` |
| GET    /_trinamo/cluster      | `Control.cluster()` |
| GET    /_trinamo/server       | `ServerStatistics`, and the tasks of the process |
| GET    /_trinamo/metrics      | the same, `Durations`, `Control.cluster()` and usage, as text for Prometheus |
| GET    /_trinamo/faults       | `Control.fault_view()` |
| GET    /_trinamo/clock        | `Control.clock_view()` |
| GET    /_trinamo/triggers     | `Control.trigger_view()` |
| GET    /_trinamo/transactions | `Control.transaction_view()` |
| GET    /_trinamo/backups      | `Control.backup_view(query)` |
| GET    /_trinamo/past         | `Control.past_view(query)`: `?table=orders&at=1798000000` |
| GET    /_trinamo/changes      | `Control.change_view(query)`: `?table=orders` |
| GET    /_trinamo/advice       | the findings of the adviser (`trinamo.server.layers.advice.advising`) |
| POST   /_trinamo/advice       | it begins to watch: `{}` |
| DELETE /_trinamo/advice       | it stops |
| GET    /_trinamo/regions      | `show_regions(query)`: `?table=orders&lost=100` |
| GET    /_trinamo/differences  | what `--compare` has found; `?file=1`: the file that repeats the first |
| GET    /_trinamo/requests     | `RequestLog.show()`; `?after=7`: only those after number 7 |
| GET    /_trinamo/requests/7   | `RequestLog.show_one(7)` |
| GET    /_trinamo/usage        | units, hot keys and cost (`Routes`): `?table=orders&runs=1000` |
| POST   /_trinamo/usage        | begins or ends a recording: `{"begin": "r1"}` |
| DELETE /_trinamo/usage        | clears the usage |
| POST   /_trinamo/reset        | `Control.reset(body)`; an empty body is `{}` |
| POST   /_trinamo/snapshot     | `Control.take_snapshot(body)` |
| DELETE /_trinamo/snapshot/s1  | `Control.remove_snapshot("s1")` |
| POST   /_trinamo/restore      | `Control.restore_snapshot(body)`: `{"id": "s1"}` |
| POST   /_trinamo/faults       | `Control.fault(body)`: `{"verb": "crash", "node": "n2"}` |
| DELETE /_trinamo/faults       | `Control.remove_fault(None)`: all |
| DELETE /_trinamo/faults/f1    | `Control.remove_fault("f1")` |
| POST   /_trinamo/split        | `Control.split(body)`: `{"table": "orders"}`, `key`, `index` |
| POST   /_trinamo/nodes        | `Control.add_node(body)`: `{}` |
| DELETE /_trinamo/nodes/n4     | `Control.remove_node("n4")`, when nothing is left on it |
| POST   /_trinamo/clock        | `Control.advance_clock(body)`: `{"advance": "3d"}` |
| POST   /_trinamo/credentials  | `Permissions.issue(body)`: `{"policy": {...}}` |
| POST   /_trinamo/acting       | `Permissions.act_as(body)`: the same |
| DELETE /_trinamo/acting       | `Permissions.stop_acting` |
| GET    /_trinamo/policy       | `Permissions.least_policy(query)` |
| DELETE /_trinamo/policy       | `Permissions.forget_seen` |
| GET    /_trinamo/permissions  | `Permissions.show(query)` |

Every other answer is JSON; that of an error is `{"error": "one line"}`. The server runs on machines with browsers. Any web page
can send requests to it, and can make its own domain resolve to 127.0.0.1. Therefore (docs/design/clients.md, rule 9):

1. Only POST and DELETE change anything, and only with `Content-Type: application/json`. A browser does not send that to
   another origin without a preflight request.
2. Every preflight request fails: no answer has a CORS header. A change from a web page is refused as well, unless the page is
   the console, whose Origin is the server itself.
3. The Host of a change must be a loopback name or a configured one. So a web page cannot use a domain of its own that
   resolves to 127.0.0.1. For the same reason, the Host of a GET request must be a name that no web page can own.
4. If other machines can reach the listener, a change needs the token: `Authorization: Bearer <token>`.
5. With `--auth` every request except `health` needs a valid signature or the token, from this machine too. A key with a
   policy is refused, since the control API would let it do more than its policy allows.

A request with the token or a valid signature may name any Host, since a web page knows neither.

Order of checks: path (404), method (405), token or signature (401), origin and host (403), content type (415), JSON (400).
"""

import hmac
import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final, Protocol
from urllib.parse import parse_qsl

import attrs
import orjson
import trio

from trinamo.gateway.caller import Caller
from trinamo.gateway.connections import ServerStatistics
from trinamo.gateway.http.durations import Histograms, add_up
from trinamo.gateway.http.keyring import KeyHolder
from trinamo.gateway.http.protocol import CONTROL_PREFIX, JSON, json_type
from trinamo.gateway.http.request_log import RequestLog
from trinamo.gateway.http.requests import HttpRequest
from trinamo.gateway.http.responses import Answer
from trinamo.gateway.http.web_pages import WebPolicy, host_of, is_loopback, is_own_page
from trinamo.gateway.large_requests import run_in_turn
from trinamo.gateway.metrics import CONTENT_TYPE, render_metrics
from trinamo.model.requests.errors import ApiError


class BadControlRequest(Exception):
    """A control request that cannot be performed. `str(error)` is one line for the user."""


class Control(Protocol):
    """Performs control requests. Every method returns a tree for JSON, and raises `BadControlRequest`."""

    async def health(self) -> dict[str, Any]: ...

    async def cluster(self) -> dict[str, Any]: ...

    async def reset(self, body: dict[str, Any]) -> dict[str, Any]: ...

    async def take_snapshot(self, body: dict[str, Any]) -> dict[str, Any]: ...

    async def remove_snapshot(self, id_: str) -> dict[str, Any]: ...

    async def restore_snapshot(self, body: dict[str, Any]) -> dict[str, Any]: ...

    async def split(self, body: dict[str, Any]) -> dict[str, Any]: ...

    async def add_node(self, body: dict[str, Any]) -> dict[str, Any]: ...

    async def remove_node(self, name: str) -> dict[str, Any]: ...

    async def fault(self, body: dict[str, Any]) -> dict[str, Any]: ...

    async def fault_view(self) -> dict[str, Any]: ...

    async def remove_fault(self, id_: str | None) -> dict[str, Any]: ...

    async def clock_view(self) -> dict[str, Any]: ...

    async def trigger_view(self) -> dict[str, Any]: ...

    async def transaction_view(self) -> dict[str, Any]: ...

    async def backup_view(self, query: dict[str, Any]) -> dict[str, Any]: ...

    async def past_view(self, query: dict[str, Any]) -> dict[str, Any]: ...

    async def change_view(self, query: dict[str, Any]) -> dict[str, Any]: ...

    async def advance_clock(self, body: dict[str, Any]) -> dict[str, Any]: ...


class Delegation(Protocol):
    """Performs control requests in other processes of the cluster."""

    async def perform(self, method: str, name: str, body: dict[str, Any]) -> dict[str, Any] | None:
        """Return the result of another process, None if this process must perform the request. Raises `BadControlRequest`."""

    async def read_servers(self) -> Sequence[dict[str, int]]:
        """Return the result of `ControlRouter.server` of each other process."""

    async def read_durations(self) -> Sequence[Histograms]:
        """Return the result of `ControlRouter.durations` of each other process."""


@attrs.frozen
class ControlPolicy:
    """Who may use the control API.

    If there is a `token`, changes must have it. If the listener is `exposed` to other machines, a token or a signature
    is required. `authenticate` checks signatures; it is None without `--auth`.
    """

    web: WebPolicy = WebPolicy()
    token: str | None = None
    exposed: bool = False
    authenticate: Callable[[HttpRequest], Caller | ApiError] | None = None


SIGNER: Final = "signer"
"""The member of a body in which changes of permissions and of usage get the account that has signed them, with `--auth`."""
_OF_SIGNER: Final = (b"credentials", b"acting", b"policy", b"usage")
_ONE_FAULT: Final = b"faults/"
_ONE_REQUEST: Final = b"requests/"
_AFTER: Final = b"after="
_NUMBER: Final = re.compile(rb"[0-9]{1,18}")
_ONE_NODE: Final = b"nodes/"
_ONE_SNAPSHOT: Final = b"snapshot/"
View = Callable[[], Awaitable[dict[str, Any]]]
Act = Callable[[dict[str, Any]], Awaitable[dict[str, Any]]]
Routes = Mapping[tuple[str, str], Act]
"""Control requests that a feature answers itself, by method and name: `("GET", "usage")`. A GET gets the query string."""


class ControlRouter:
    """Answers requests under `/_trinamo/` with a `Control`.

    `statistics` returns the statistics of the HTTP server, and `request_log` has the last requests of this process. `delegation`
    is given if there are several processes. Then the route `requests` has the requests of all.
    """

    def __init__(
        self,
        control: Control,
        policy: ControlPolicy,
        statistics: Callable[[], ServerStatistics],
        request_log: RequestLog | None = None,
        delegation: Delegation | None = None,
        routes: Routes | None = None,
    ) -> None:
        self._request_log = request_log
        self._control = control
        self._policy = policy
        self._statistics = statistics
        self._delegation = delegation
        self._views: dict[bytes, View] = {
            b"health": control.health,
            b"cluster": control.cluster,
            b"server": self._servers,
            b"metrics": control.cluster,
            b"faults": control.fault_view,
            b"clock": control.clock_view,
            b"triggers": control.trigger_view,
            b"transactions": control.transaction_view,
        }
        self._queries: dict[bytes, Act] = {
            b"backups": control.backup_view,
            b"past": control.past_view,
            b"changes": control.change_view,
        }
        """Views that take a query string. They show data of users, so with `--auth` its `account` is that of the signature."""
        self._changes: dict[bytes, dict[bytes, Act]] = {
            b"reset": {b"POST": control.reset},
            b"snapshot": {b"POST": control.take_snapshot},
            b"restore": {b"POST": control.restore_snapshot},
            b"split": {b"POST": control.split},
            b"nodes": {b"POST": control.add_node},
            b"faults": {b"POST": control.fault, b"DELETE": self._remove_all},
            b"clock": {b"POST": control.advance_clock},
        }
        for (method, name), act in (routes or {}).items():
            if method == "GET" and name.encode() in self._views:
                self._views[name.encode()] = partial(act, {})
            elif method == "GET":
                self._queries[name.encode()] = act
            else:
                self._changes.setdefault(name.encode(), {})[method.encode()] = act

    async def answer(self, request: HttpRequest) -> Answer:
        """Return the answer to a request whose path begins with `CONTROL_PREFIX`."""
        name = request.path.removeprefix(CONTROL_PREFIX)
        view, change = self._views.get(name), self._changes_of(name)
        if name == b"requests" or name.startswith(_ONE_REQUEST):
            return await self._show_requests(name, request)
        if name in self._queries and request.method not in change:
            return await self._answer_query(name, request)
        if name == b"differences":
            return _error(404, "there are no differences to show without --compare")
        if view is None and not change:
            return _error(404, f"there is no {request.path.decode('latin-1')}")
        if view is not None and request.method in (b"GET", b"HEAD"):
            if name == b"health":
                health = await self.perform_anywhere("GET", "health", {})
                status = 503 if "problems" in health else 200
                if self._refuse_view(request) is not None:
                    health.pop("problems", None)  # they name tables
                return _tree(status, health)
            refusal = self._refuse_view(request)
            if refusal is None and name == b"metrics":
                return await self._metrics(self._visible_account(request))
            return refusal or await self._answer("GET", name, b"")
        if request.method not in change:
            return _method_not_allowed(b", ".join([*([b"GET"] if view is not None else []), *change]))
        signer = {SIGNER: self._visible_account(request)} if name in _OF_SIGNER else None
        return self._refuse_change(request) or await self._answer(
            request.method.decode(), name, request.body, signer
        )

    async def _answer_query(self, name: bytes, request: HttpRequest) -> Answer:
        if request.method not in (b"GET", b"HEAD"):
            return _method_not_allowed(b", ".join([b"GET", *self._changes_of(name)]))
        refusal = self._refuse_view(request)
        if refusal is not None:
            return refusal
        query, account = (
            dict(parse_qsl(request.query.decode(errors="replace"))),
            self._visible_account(request),
        )
        return await self._answer(
            "GET", name, orjson.dumps(query if account is None else query | {"account": account})
        )

    async def _show_requests(self, name: bytes, request: HttpRequest) -> Answer:
        log = self._request_log
        if log is None:
            return _error(404, "this cluster keeps no log of requests")
        if request.method not in (b"GET", b"HEAD"):
            return _method_not_allowed(b"GET")
        refusal = self._refuse_view(request)
        if refusal is not None:
            return refusal
        account = self._visible_account(request)
        if name == b"requests":
            text = request.query.removeprefix(_AFTER)
            after = int(text) if _NUMBER.fullmatch(text) else 0
            if self._delegation is None:
                return _tree(200, log.show(after, account))
            return await self._answer("GET", name, orjson.dumps({"after": after, "account": account}))
        text = name.removeprefix(_ONE_REQUEST)
        number = int(text) if _NUMBER.fullmatch(text) else 0
        if self._delegation is None:
            found = log.show_one(number, account)
        else:
            found = await self.perform_anywhere("GET", "requests", {"id": number, "account": account})
        return _tree(200, found) if found else _error(404, "the bodies of this request were not kept")

    def _changes_of(self, name: bytes) -> dict[bytes, Act]:
        """Return what performs each method that changes something."""
        if name.startswith(_ONE_FAULT):
            return {b"DELETE": _make_remove_handler(self._control.remove_fault, name, _ONE_FAULT)}
        if name.startswith(_ONE_NODE):
            return {b"DELETE": _make_remove_handler(self._control.remove_node, name, _ONE_NODE)}
        if name.startswith(_ONE_SNAPSHOT):
            return {b"DELETE": _make_remove_handler(self._control.remove_snapshot, name, _ONE_SNAPSHOT)}
        return self._changes.get(name, {})

    async def perform(self, method: str, name: str, body: dict[str, Any]) -> dict[str, Any]:
        """Perform a request in this process, without checking who sent it. Raises `BadControlRequest`."""
        encoded = name.encode("latin-1")
        if method == "GET":
            return await (
                self._queries[encoded](body) if encoded in self._queries else self._views[encoded]()
            )
        return await self._changes_of(encoded)[method.encode()](body)

    async def perform_anywhere(self, method: str, name: str, body: dict[str, Any]) -> dict[str, Any]:
        """Perform a request in the process that is responsible. Raises `BadControlRequest`."""
        if self._delegation is not None:
            result = await self._delegation.perform(method, name, body)
            if result is not None:
                return result
        return await self.perform(method, name, body)

    async def _answer(
        self, method: str, name: bytes, body: bytes, added: dict[str, Any] | None = None
    ) -> Answer:
        try:
            tree = orjson.loads(body or b"{}")
        except orjson.JSONDecodeError as error:
            return _error(400, f"the body is not JSON: {error}")
        if not isinstance(tree, dict):
            return _error(400, "the body must be a JSON object")
        try:
            return _tree(
                200, await self.perform_anywhere(method, name.decode("latin-1"), tree | (added or {}))
            )
        except BadControlRequest as error:
            return _error(400, str(error))

    async def _metrics(self, account: str | None) -> Answer:
        servers, cluster = await self._servers(), await self.perform_anywhere("GET", "cluster", {})
        others = [] if self._delegation is None else await self._delegation.read_durations()
        durations = add_up([self.durations(), *others])
        query = {} if account is None else {"account": account}
        usage = await self.perform_anywhere("GET", "usage", query) if b"usage" in self._queries else None
        return Answer(
            200, await run_in_turn(lambda: render_metrics(servers, durations, cluster, usage)), CONTENT_TYPE
        )

    def server(self) -> dict[str, int]:
        """Return the statistics of the HTTP server of this process, and the number of its tasks."""
        tasks = trio.lowlevel.current_statistics().tasks_living
        return {**attrs.asdict(self._statistics()), "tasks": tasks}

    def durations(self) -> Histograms:
        """Return the durations of the requests of this process."""
        return {} if self._request_log is None else self._request_log.durations.histograms

    async def _servers(self) -> dict[str, Any]:
        """Return the statistics of all processes together."""
        others = [] if self._delegation is None else await self._delegation.read_servers()
        return {name: value + sum(other[name] for other in others) for name, value in self.server().items()}

    async def _remove_all(self, _: dict[str, Any]) -> dict[str, Any]:
        return await self._control.remove_fault(None)

    def _visible_account(self, request: HttpRequest) -> str | None:
        """Return the account whose requests an accepted request may see, None for all."""
        policy = self._policy
        if policy.authenticate is None or (policy.token is not None and _has_token(request, policy.token)):
            return None
        caller = policy.authenticate(request)
        return caller.account if isinstance(caller, Caller) else ""

    def _refuse_view(self, request: HttpRequest) -> Answer | None:
        policy = self._policy
        if policy.token is not None and _has_token(request, policy.token):
            return None
        if policy.authenticate is not None:
            return _refuse_signature(policy.authenticate(request))
        if not policy.web.allows_host(host_of(request)):
            return _error(403, "this Host may belong to a web page: see --allowed-host")
        return None

    def _refuse_change(self, request: HttpRequest) -> Answer | None:
        policy = self._policy
        if policy.token is not None:
            if not _has_token(request, policy.token):
                return _error(401, "changes need the header Authorization: Bearer TOKEN")
        elif policy.authenticate is not None:
            refusal = _refuse_signature(policy.authenticate(request))
            if refusal is not None:
                return refusal
        elif policy.exposed:
            return _error(403, "if other machines can reach the server, changes need --control-token")
        if request.headers.get(request.layout.origin) is not None and not is_own_page(request):
            return _error(403, "changes are not taken from web pages (the request has an Origin)")
        host = host_of(request)
        is_proven = policy.token is not None or policy.authenticate is not None
        if not is_proven and not is_loopback(host) and host not in policy.web.hosts:
            return _error(403, "changes are taken for a loopback or configured Host only")
        content_type = request.headers.get(request.layout.content_type, b"")
        if json_type(content_type) != JSON:
            return _error(415, "changes need Content-Type: application/json")
        return None


def _make_remove_handler(
    remove: Callable[[str], Awaitable[dict[str, Any]]], name: bytes, prefix: bytes
) -> Act:
    """Return the function for a DELETE request whose path ends with the id of what is to be removed."""
    id_ = name.removeprefix(prefix).decode("latin-1")

    async def remove_one(_: dict[str, Any]) -> dict[str, Any]:
        return await remove(id_)

    return remove_one


def _refuse_signature(caller: Caller | ApiError) -> Answer | None:
    if isinstance(caller, ApiError):
        return _error(401, f"with --auth, requests need a valid signature: {caller}")
    if isinstance(caller, KeyHolder) and caller.is_restricted:
        return _error(403, "a key with a policy cannot use the control API")
    return None


def _has_token(request: HttpRequest, token: str) -> bool:
    sent = request.headers.get(request.layout.authorization, b"")
    return hmac.compare_digest(sent, b"Bearer " + token.encode())


def _method_not_allowed(allowed: bytes) -> Answer:
    refusal = _error(405, f"only {allowed.decode()} here")
    return attrs.evolve(refusal, headers=b"Allow: %b\r\n" % allowed)


def _error(status: int, line: str) -> Answer:
    return _tree(status, {"error": line})


def _tree(status: int, tree: dict[str, Any]) -> Answer:
    return Answer(status, orjson.dumps(tree, option=orjson.OPT_APPEND_NEWLINE), JSON)
