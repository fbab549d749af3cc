"""The members of `GET /_trinamo/cluster` by which a page of the console notices that what it has read is outdated.

era               changes when the server restarts, and when its clock is advanced or set back
reverts           of a table: how often a reset has undone its writes and kept its ID
clock_set_back    the time `to` which the clock was last set back, and its `offset_s` now
"""

from functools import cache

from trinamo.base import Tree
from trinamo.gateway.control_routes import ControlRequest, RouteHandler
from trinamo.server.service.cluster import Cluster


def with_eras(cluster: Cluster, show_status: RouteHandler) -> RouteHandler:
    first_asked = cache(cluster.machine_clock.wall)  # a simulated clock does not run yet

    async def show(request: ControlRequest) -> Tree:
        status = await show_status(request)
        for table in status["tables"]:
            if reverts := cluster.rewinds.counts.get(table["id"]):
                table["reverts"] = reverts
        if set_back := cluster.wall_clock.last_set_back():
            status["clock_set_back"] = set_back
        return status | {"era": f"{first_asked()} {cluster.wall_clock.changes}"}

    return show
