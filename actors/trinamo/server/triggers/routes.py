"""The control request `GET /_trinamo/triggers`."""

from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.control_routes import ControlRequest, Route, Scope, Tree
from trinamo.server.control.live_cluster import LiveCluster, everywhere


def trigger_routes(cluster: LiveCluster) -> list[Route]:
    async def show(request: ControlRequest) -> Tree:
        if request.confined_to not in (None, DEFAULT_ACCOUNT):  # triggers read the tables of that account
            return {"triggers": []}
        return {
            "triggers": [each for shown in await everywhere(cluster, "show") for each in shown["triggers"]]
        }

    return [Route("GET", "triggers", show, Scope.OWN_ACCOUNT)]
