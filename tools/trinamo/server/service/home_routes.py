"""The control request `GET /_trinamo/home`, which names the Regions of the server's project.

The *home* Region is the first of those in which the project has its tables, and the console opens there. Clients that
name no Region use us-east-1. They reach a table of another Region only if it has a replica in us-east-1, or an alias: a
second address there. A Region with any other table is *separate*.
"""

from trinamo.access.caller_tables import CallerTables
from trinamo.base import Tree
from trinamo.cluster import TableRecord
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.partition.state.settings import region_of
from trinamo.server.service.cluster import Cluster


def home_routes(cluster: Cluster) -> list[Route]:
    async def show(_: ControlRequest) -> Tree:
        return {"region": cluster.config.home_region, "separate_regions": _separate_regions(cluster)}

    summary = "Returns the home `region`, and the project's `separate_regions`, whose tables us-east-1 does not share."
    return [Route("GET", "home", show, Scope.PUBLIC, summary=summary)]


def _separate_regions(cluster: Cluster) -> list[str]:
    """Return the project's Regions that have a table which clients without a Region do not reach."""
    default, is_sandbox = cluster.config.region, cluster.node_config.namespace.is_sandbox
    stored = cluster.stored_tables()
    # These are the tables as a client without a Region sees them. Its `aliases` has the tables that it reaches so.
    seen = CallerTables(cluster.node_config.namespace, cluster.account, default, stored)
    # The table in a stack's own account is a further copy, so compare only the Region and the name of each address.
    aliased = {table[1:] for table in seen.aliases}
    found = {
        table.region
        for table in stored.values()
        if table.is_visible and not is_sandbox(table.owner)
        if not _is_in(table, default) and table.address[1:] not in aliased
    }
    return [region for region in cluster.config.project_regions if region in found]


def _is_in(table: TableRecord, region: str) -> bool:
    """Whether a table or one of its replicas is in a Region."""
    return region in (table.region, *(region_of(peer.member) for peer in table.peers))
