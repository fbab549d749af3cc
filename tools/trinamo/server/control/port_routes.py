"""The control requests about the HTTP port: its statistics, the metrics, and the log of its requests."""

import re
from collections.abc import Callable
from typing import Any, Final

import attrs
import trio

from trinamo.base import Tree
from trinamo.gateway.connections import ServerStatistics
from trinamo.gateway.control_routes import ControlRequest, Route, RouteTable, Scope, not_found_if_empty
from trinamo.gateway.http.durations import Histograms, add_up
from trinamo.gateway.http.request_log import RequestLog
from trinamo.gateway.http.responses import Answer
from trinamo.gateway.large_requests import run_in_turn
from trinamo.gateway.metrics import CONTENT_TYPE, render_metrics
from trinamo.server.control.merged_requests import MergedRequests
from trinamo.server.rpc import Processes

_NUMBER: Final = re.compile(r"[0-9]{1,18}")


def statistics_routes(
    routes: RouteTable,
    statistics: Callable[[], ServerStatistics],
    log: RequestLog | None,
    processes: Processes | None = None,
) -> list[Route]:
    """The figures are the sums of all processes. The metrics also have the status and the usage that `routes` show."""

    async def server_here(_: Tree) -> Tree:
        return {**attrs.asdict(statistics()), "tasks": trio.lowlevel.current_statistics().tasks_living}

    async def durations_here(_: Tree) -> Histograms:
        return {} if log is None else log.durations.histograms

    async def of_others(function: str) -> list[Any]:
        return [] if processes is None else await processes.call_others(function)

    async def server(_: ControlRequest) -> Tree:
        others, here = await of_others("server"), await server_here({})
        return {name: value + sum(other[name] for other in others) for name, value in here.items()}

    async def metrics(request: ControlRequest) -> Tree:
        query = {} if request.account is None else {"account": request.account}
        return {
            "server": await server(request),
            "durations": add_up([await durations_here({}), *await of_others("durations")]),
            "cluster": await routes.perform("GET", "cluster", query, request.signer),
            "usage": await routes.perform("GET", "usage", query, request.signer) or None,
        }

    if processes is not None:
        processes.functions |= {"server": server_here, "durations": durations_here}
    return [
        Route(
            "GET",
            "server",
            server,
            Scope.OWN_ACCOUNT,
            summary="Counts connections, requests, rejected requests and failures.",
        ),
        Route(
            "GET",
            "metrics",
            metrics,
            Scope.OWN_ACCOUNT,
            respond=_as_metrics,
            summary="Returns metrics of requests, nodes, partitions and usage for Prometheus.",
        ),
    ]


async def _as_metrics(_: ControlRequest, figures: Tree) -> Answer:
    return Answer(200, await run_in_turn(lambda: render_metrics(**figures)), CONTENT_TYPE)


def request_log_routes(
    log: RequestLog | None, processes: Processes | None = None, complete: Callable[[Tree], Tree] = dict
) -> list[Route]:
    """`complete` adds to a listing what only the layers can read."""
    merged = None if log is None or processes is None else MergedRequests(log, processes)

    async def show(request: ControlRequest) -> Tree:
        after = _number(request.parameters.get("after", ""))
        if merged is not None:
            return complete(await merged.show(after, request.account))
        return {} if log is None else complete(log.show(after, request.account))

    async def show_one(request: ControlRequest) -> Tree:
        number = _number(request.path["id"])
        if merged is not None:
            return await merged.show_one(number, request.account)
        return {} if log is None else log.show_one(number, request.account) or {}

    no_log = not_found_if_empty("this cluster keeps no request log")
    not_kept = not_found_if_empty("the bodies of this request were not kept")
    return [
        Route(
            "GET",
            "requests",
            show,
            Scope.OWN_ACCOUNT,
            respond=no_log,
            summary="Lists the last 1,000 requests with their `account`, `region`, `key`, `index`, `units`, `test` and `lines`.",
        ),
        Route(
            "GET",
            "requests/{id}",
            show_one,
            Scope.OWN_ACCOUNT,
            respond=not_kept,
            summary="Returns a request with its response. Its `advice_id` matches an `id` in a finding's `requests`.",
        ),
    ]


def _number(text: object) -> int:
    return int(str(text)) if _NUMBER.fullmatch(str(text)) else 0
