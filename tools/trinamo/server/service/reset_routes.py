"""The control requests that reset tables, take snapshots of them, and restore them.

`POST reset` has four forms. The table in runs.py says what a reset ends.

    {}                               empties the cluster, or the account of a confined signer
    {"account": …, "region": …}      removes only the tables and the usage there
    {"snapshot": ID}                 empties it, and then restores a snapshot
    {"init": true}                   empties it, and then creates the tables of `--init` again
"""

import attrs
import trio

from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.server.control.named_snapshots import is_named, no_snapshot
from trinamo.server.control.quiescence import work_ended
from trinamo.server.control.snapshots import Snapshots
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.fault_routes import faults_within

_log = Logger("trinamo.cluster")


def reset_routes(cluster: Cluster) -> list[Route]:
    # Turns a client's account and Region into those of the catalog. They differ with `--shared`.
    locate = cluster.node_config.namespace.locate_scope
    loading = trio.Lock()  # a second reset would remove the tables that the first is filling

    async def may_use(request: ControlRequest, id_: str) -> bool:
        return request.confined_to is None or await cluster.snapshots.is_of(id_, request.confined_to)

    def with_names() -> Snapshots:
        snapshots = cluster.require_nodes("a snapshot").snapshots
        if cluster.snapshots is not snapshots:
            raise BadControlRequest(
                "with --compare, a snapshot can have no name, because the other endpoint cannot keep it"
            )
        return snapshots

    async def resolve(request: ControlRequest, given: str) -> str:
        """Return the ID of the snapshot that a request means by an ID or a name."""
        id_ = await with_names().named.resolve(given, request.confined_to) if is_named(given) else given
        if not await may_use(request, id_):
            raise no_snapshot(given)
        return id_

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
        if list(body) == ["snapshot"] and isinstance(body["snapshot"], str):
            id_ = await resolve(request, body["snapshot"])
            await cluster.reset(account, snapshot=id_)
            await reset_account(account, keep_keys=True)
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
        body = dict(request.parameters)
        name, allows_empty = body.pop("name", None), body.pop("allow_empty", False)
        account, region = locate(*_namespace("snapshot", attrs.evolve(request, parameters=body)))
        if not isinstance(allows_empty, bool):
            raise BadControlRequest("allow_empty must be true or false")
        if not allows_empty:
            # A sandbox sees no other account either.
            is_confined = request.confined_to is not None or (
                account is not None and account in cluster.sandboxes
            )
            await cluster.require_nodes().snapshots.check_has_tables(
                account, region, account if is_confined else None
            )
        if name is None:
            return {"id": await cluster.snapshots.take(account, region)}
        if not isinstance(name, str):
            raise BadControlRequest("the name must be a string")
        if account is not None and account in cluster.sandboxes:
            raise BadControlRequest("the snapshots of a sandbox end with it, so they can have no name")
        await with_names().take_named(name, account, region)
        return {"id": name, "durable": with_names().named.is_durable}

    async def show(request: ControlRequest) -> Tree:
        return {"snapshots": await cluster.require_nodes().snapshots.named.show(request.confined_to)}

    async def restore(request: ControlRequest) -> Tree:
        if list(request.parameters) != ["id"] or not isinstance(id_ := request.parameters["id"], str):
            raise BadControlRequest('restore takes {"id": ID}, with the ID that snapshot returned')
        replayable = await cluster.snapshots.restore(await resolve(request, id_))
        return {"replayable": replayable} if replayable else {}

    async def remove(request: ControlRequest) -> Tree:
        id_ = request.path["id"]
        if is_named(id_) and cluster.own_nodes is not None:
            named = cluster.own_nodes.snapshots.named
            id_ = await named.resolve(id_, request.confined_to)
            if await may_use(request, id_) and await named.remove(id_):
                return {"removed": True}
        elif await may_use(request, id_):
            cluster.snapshots.remove(id_)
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
        Route("GET", "snapshot", show, Scope.OWN_ACCOUNT, "a snapshot", summary="Lists the named snapshots."),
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
