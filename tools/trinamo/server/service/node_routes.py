"""The control requests `/_trinamo/nodes`, which add and remove nodes."""

from trinamo.base import Tree
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.server.service.cluster import Cluster


def node_routes(cluster: Cluster) -> list[Route]:
    async def add(request: ControlRequest) -> Tree:
        if request.parameters:
            raise BadControlRequest(f"nodes takes {{}}, not {next(iter(request.parameters))!r}")
        return {"node": await cluster.add_node()}

    async def remove(request: ControlRequest) -> Tree:
        await cluster.remove_node(request.path["id"])
        return {"removed": request.path["id"]}

    return [
        Route("POST", "nodes", add, Scope.WHOLE_CLUSTER, "adding a node", summary="Adds a node."),
        Route(
            "DELETE", "nodes/{id}", remove, Scope.WHOLE_CLUSTER, "removing a node", summary="Removes a node."
        ),
    ]
