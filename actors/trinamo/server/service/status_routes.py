"""The control requests for the state of the engine. An upstream or a comparison replaces their handlers."""

from collections.abc import Awaitable, Callable

from trinamo.gateway.control_routes import (
    ControlRequest,
    Route,
    Scope,
    Tree,
    json_response,
    not_found_if_empty,
)
from trinamo.gateway.http.responses import Answer
from trinamo.server.control.live_cluster import elsewhere
from trinamo.server.nodes.node_report import NodeReport
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.health import HealthCheck
from trinamo.server.service.status import cluster_status


def status_routes(cluster: Cluster, show_runs: Callable[[str | None], Awaitable[list[Tree]]]) -> list[Route]:
    async def read_others() -> list[NodeReport]:
        others = await elsewhere(cluster, "show")
        return [NodeReport.from_tree(tree) for shown in others for tree in shown["nodes"]]

    async def health(_: ControlRequest) -> Tree:
        return await HealthCheck(cluster, read_others).run()

    async def status(request: ControlRequest) -> Tree:
        shown = cluster_status(cluster, await read_others(), request.confined_to, request.account)
        return shown | {"runs": await show_runs(request.confined_to)}

    async def differences(_: ControlRequest) -> Tree:
        return {}

    not_compared = not_found_if_empty("there are no differences to show without --compare")
    return [
        Route(
            "GET",
            "health",
            health,
            Scope.PUBLIC,
            respond=health_response,
            summary="Reports whether every partition accepts writes through this node. If not, it is a 503 with the `problems`.",
        ),
        Route(
            "GET",
            "cluster",
            status,
            Scope.OWN_ACCOUNT,
            summary="Returns the nodes with their `pid`, and the tables, partitions and replicas.",
        ),
        Route(
            "GET",
            "differences",
            differences,
            Scope.WHOLE_CLUSTER,
            respond=not_compared,
            summary="Returns what `--compare` has found.",
        ),
    ]


async def health_response(request: ControlRequest, health: Tree) -> Answer:
    status = 503 if "problems" in health else 200
    if request.confined_to is not None:
        health.pop("problems", None)  # they name tables
    return json_response(status, health)
