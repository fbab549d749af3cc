"""Creates the pending tables that a control request needs, as `first_use` does for the requests of the API.

Features such as snapshots, splits and faults read the catalog, where a pending table is missing. `with_tables` wraps
their routes, so that these features need not know of pending tables.
"""

from collections.abc import Collection
from functools import partial
from typing import Final

import attrs

from trinamo.base import Tree
from trinamo.faults.verbs import Kind, verb_of
from trinamo.gateway.control_routes import ControlRequest, Route
from trinamo.server.checkpoints.contents import Contents
from trinamo.server.control.live_cluster import best_informed_node
from trinamo.server.sandboxes.first_use import changes_with_time
from trinamo.server.sandboxes.local import SandboxedCluster
from trinamo.server.sandboxes.sandboxes import Sandboxes

# The paths of the routes that use tables, by method.
_USE_TABLES: Final = {
    "GET": ("changes", "cluster", "past", "regions"),
    "POST": ("clock", "faults", "reset", "restore", "snapshot", "split"),
}
_LAGS: Final = ("index_lag", "stale_reads")


def _account_of(request: ControlRequest) -> object:
    """Return the account that a request concerns, if any. With `--auth`, its key may be `confined_to` one account."""
    return request.confined_to or request.parameters.get("sandbox") or request.parameters.get("account")


@attrs.frozen
class OtherRoutes:
    _cluster: SandboxedCluster
    _sandboxes: Sandboxes

    def with_tables(self, route: Route) -> Route:
        """Return a route that first creates the tables that it needs."""
        uses_tables = route.path in _USE_TABLES.get(route.method, ())
        return attrs.evolve(route, handler=partial(self._perform, route)) if uses_tables else route

    async def _perform(self, route: Route, request: ControlRequest) -> Tree:
        given = request.parameters
        # In a sandbox, the ARN of one of the server's tables means the sandbox's table (`template_arns`).
        if isinstance(table := given.get("table"), str):
            own_table = self._sandboxes.own_arn(_account_of(request), table)
            request = attrs.evolve(request, parameters=given | {"table": own_table})
        for id_, contents in self._sandboxes.with_pending_tables().items():
            if id_ in self._sandboxes and request.confined_to in (None, id_):
                await contents.provide(await self._needed(route.path, request, id_, contents))
        result = await route.handler(request)
        if route.path == "cluster" and request.confined_to is None:
            result["tables"] += self._pending_tables()
        return result

    async def _needed(
        self, path: str, request: ControlRequest, id_: str, contents: Contents
    ) -> Collection[str]:
        """Return the names of the tables that the sandbox `id_` must have before this request."""
        given, seeds = request.parameters, contents.seeds
        account = _account_of(request)
        if path == "clock":
            return [table.name for table in seeds.tables if changes_with_time(table)]
        # A restore of this sandbox's snapshot concerns all its tables.
        if isinstance(snapshot := given.get("snapshot") or given.get("id"), str):
            return contents.pending if await self._cluster.snapshots.is_of(snapshot, id_) else ()
        # A request that names no initial table may concern any of them.
        named = [name for name in seeds.by_name if name == given.get("table")] or contents.pending
        if path != "faults":
            return named if account == id_ else ()
        if (verb := verb_of(given)) is None:
            return ()
        # The initial items are older than a fault, so it must not delay them.
        if account in (None, id_) and verb.name in _LAGS:
            return named
        # Likewise, a global table must have its replicas before a fault between Regions begins.
        return [table.name for table in seeds.tables if verb.kind is Kind.REGION and table.replicas.others]

    def _pending_tables(self) -> list[Tree]:
        """Describe the pending tables for `GET cluster`. They have no ID and no partitions yet."""
        records = best_informed_node(self._cluster).view.tables if self._cluster.nodes else {}
        return [
            {"id": "", **table._asdict(), "status": "ACTIVE", "history_bytes": 0}
            for contents in self._sandboxes.with_pending_tables().values()
            for table in contents.pending_tables()
            if table not in records
        ]
