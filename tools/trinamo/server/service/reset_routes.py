"""The control requests that reset tables, take snapshots of them, and restore them.

`POST reset` has four forms. The table in runs.py says what a reset ends.

    {}                               empties the cluster, or the account of a confined signer
    {"account": …, "region": …}      removes only the tables and the usage there
    {"snapshot": ID}                 empties it, and then restores a snapshot
    {"init": true}                   empties it, and then creates the tables of `--init` again
"""

import attrs
import trio

from trinamo.base.log import Logger
from trinamo.gateway.control_routes import BadControlRequest, ControlRequest, Route, Scope, Tree
from trinamo.server.control.quiescence import work_ended
from trinamo.server.control.snapshots import no_snapshot
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.fault_routes import faults_within

_log = Logger("trinamo.cluster")


def reset_routes(cluster: Cluster) -> list[Route]:
    # Turns a client's account and Region into those of the catalog. They differ with `--shared`.
    locate = cluster.node_config.namespace.locate_scope
    loading = trio.Lock()  # a second reset would remove the tables that the first is filling

    async def may_use(request: ControlRequest, id_: str) -> bool:
        return request.confined_to is None or await cluster.snapshots.is_of(id_, request.confined_to)

    async def reset_account(account: str | None, *, keep_keys: bool) -> None:
        """Remove what a confined signer has besides its tables. `Cluster.reset` does that only for the whole cluster."""
        if account is not None:
            for id_ in faults_within(cluster, account):
                cluster.faults.remove(id_)
            await cluster.faults.share()
            await cluster.permissions.reset(account, keep_keys=keep_keys)

    async def reset_to_start(request: ControlRequest) -> Tree:
        if request.parameters != {"init": True}:
            raise BadControlRequest('reset takes {"init": true} only by itself')
        if cluster.load_initial is None:
            raise BadControlRequest("the server was started without --init, so nothing was reset")
        if request.confined_to not in (None, cluster.account):
            raise BadControlRequest("the tables of --init belong to another account")
        # The functions of triggers get the initial items only after all tables are loaded.
        async with loading, work_ended(cluster, [locate(request.confined_to, None)]):
            await reset(attrs.evolve(request, parameters={}))
            notes = await cluster.load_initial()
        return {"notes": notes} if notes else {}

    async def reset(request: ControlRequest) -> Tree:
        body, account = request.parameters, request.confined_to
        if "init" in body:
            return await reset_to_start(request)
        if list(body) == ["snapshot"] and isinstance(id_ := body["snapshot"], str):
            if not await may_use(request, id_):
                raise no_snapshot(id_)
            await reset_account(account, keep_keys=True)
            await cluster.reset(account, snapshot=id_)
            return {}
        named = _namespace("reset", request)
        await cluster.reset(*named)
        if locate(*named) != named:  # with `--shared`, other accounts and Regions use those tables too
            _log.warning("reset kept the shared tables; to remove them, name no account or Region")
        # Only the form `{}` also ends `acting_as`, and removes the snapshots, faults and keys of a confined signer.
        if not body:
            await cluster.permissions.stop_acting(account)  # a killed test run may have left `acting_as` open
            if account is not None:
                cluster.snapshots.remove_of(account)
            await reset_account(account, keep_keys=False)
        return {}

    async def take(request: ControlRequest) -> Tree:
        return {"id": await cluster.snapshots.take(*locate(*_namespace("snapshot", request)))}

    async def restore(request: ControlRequest) -> Tree:
        if list(request.parameters) != ["id"] or not isinstance(id_ := request.parameters["id"], str):
            raise BadControlRequest('restore takes {"id": ID}, with the ID that snapshot returned')
        if not await may_use(request, id_):
            raise no_snapshot(id_)
        await cluster.snapshots.restore(id_)
        return {}

    async def remove(request: ControlRequest) -> Tree:
        if await may_use(request, request.path["id"]):
            cluster.snapshots.remove(request.path["id"])
        return {}

    return [
        Route(
            "POST",
            "reset",
            reset,
            Scope.OWN_ACCOUNT,
            summary="Empties the cluster, or returns to the tables of `--init`.",
        ),
        Route(
            "POST",
            "snapshot",
            take,
            Scope.OWN_ACCOUNT,
            "a snapshot",
            summary="Takes a snapshot of all tables.",
        ),
        Route("POST", "restore", restore, Scope.OWN_ACCOUNT, summary="Restores a snapshot."),
        Route("DELETE", "snapshot/{id}", remove, Scope.OWN_ACCOUNT, summary="Removes a snapshot."),
    ]


def _namespace(operation: str, request: ControlRequest) -> tuple[str | None, str | None]:
    """Return the account and the Region whose tables a request means. None means any."""
    body = request.parameters
    for name, value in body.items():
        if name not in ("account", "region"):
            raise BadControlRequest(f"{operation} takes account and region, not {name!r}")
        if not isinstance(value, str | None):
            raise BadControlRequest(f"the {name} must be a string")
    return request.confined_to or body.get("account"), body.get("region")
