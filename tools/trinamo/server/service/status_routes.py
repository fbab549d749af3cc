"""The control requests for the state of the engine: `GET health`, `GET cluster` and `GET differences`.

These handlers describe our own nodes. With `--upstream` or `--compare`, the engine replaces some of them
(`ServiceEngine.views`).
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress

from trinamo.base import NodeId, OperatingError, Tree
from trinamo.base.release import RELEASE
from trinamo.gateway.control_routes import ControlRequest, Route, Scope, json_response, not_found_if_empty
from trinamo.gateway.http.responses import Answer
from trinamo.server.control.live_cluster import elsewhere
from trinamo.server.nodes.node_report import NodeReport
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.health import HealthCheck
from trinamo.server.service.status import cluster_status


def status_routes(cluster: Cluster, show_runs: Callable[[str | None], Awaitable[list[Tree]]]) -> list[Route]:
    processes = cluster.processes

    def reports_in(others: list[Tree]) -> list[NodeReport]:
        return [NodeReport.from_tree(tree) for shown in others for tree in shown["nodes"]]

    async def read_others() -> list[NodeReport]:
        return reports_in(await elsewhere(cluster, "show"))

    async def describe_here(parameters: Tree) -> Tree:
        return cluster_status(cluster, await read_others(), parameters["account"], parameters["signer"])

    async def describe(account: str | None, signer: str | None) -> Tree:
        """Let the process with the newest catalog describe the cluster."""
        # Each process shows the reports of its `nodes`, and the version of its `catalog`.
        others = await elsewhere(cluster, "show")
        newest: Tree = max(others, key=lambda shown: shown.get("catalog", 0), default={})
        own_version = max((node.view.version for node in cluster.nodes), default=0)
        if processes is not None and newest.get("catalog", 0) > own_version:
            with suppress(OperatingError):  # that process has just ended
                node = NodeId(reports_in([newest])[0].node)
                return dict(await processes.call(node, "describe", account=account, signer=signer))
        return cluster_status(cluster, reports_in(others), account, signer)

    if processes is not None:
        processes.functions["describe"] = describe_here

    async def health(_: ControlRequest) -> Tree:
        return await HealthCheck(cluster, read_others).run()

    async def version(_: ControlRequest) -> Tree:
        return {"version": RELEASE}

    async def status(request: ControlRequest) -> Tree:
        shown = await describe(request.confined_to, request.account)
        return shown | {"runs": await show_runs(request.confined_to)}

    async def differences(_: ControlRequest) -> Tree:
        """Return nothing, which becomes a 404. Only the engine of `--compare` has differences."""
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
        Route("GET", "version", version, Scope.PUBLIC, summary="Returns the `version` of Trinamo."),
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
