"""A snapshot keeps the records that triggers have not processed, or is refused (`trinamo.server.triggers.unprocessed`).

A named snapshot keeps none, because the server may have other triggers by the time of its restore.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from trinamo.base import Tree
from trinamo.base.commands import ServerCommands
from trinamo.base.log import Logger
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_members import member
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.server.control.live_cluster import LiveCluster, everywhere
from trinamo.server.triggers.blockages import blockage_text
from trinamo.world.spool import Spool

_log = Logger("trinamo.cluster")


class KeptRecords(NamedTuple):
    """The records of one trigger. Their batches are in the snapshot's spool, between `start` and `end`."""

    trigger: str
    stored_name: str
    account: str | None
    start: int
    end: int


async def keep_records(
    cluster: LiveCluster, table_ids: Sequence[str], spool: Spool, *, is_named: bool
) -> list[KeptRecords]:
    """Copy the unprocessed records of these tables, while requests are held back. Raises `BadControlRequest`."""
    request = {"tables": table_ids, "keeps": not is_named}
    found = await everywhere(cluster, "find unprocessed", **request)
    is_down = any(each["declared"] for each in found) and not any(each["started"] for each in found)
    if is_down and cluster.processes is not None:
        raise BadControlRequest("the snapshot failed: the process that runs the triggers is down")
    stopped = await cluster.functions["find unprocessed of stopped"](request | {"running": _running(found)})
    kept = []
    for behind in [*(behind for each in found for behind in each["behind"]), *stopped]:
        if behind["batches"] is None:
            raise BadControlRequest(_refusal(behind, is_named=is_named))
        start = spool.end
        for batch in behind["batches"]:
            spool.append(batch)
        kept.append(KeptRecords(behind["name"], behind["stored_name"], behind["account"], start, spool.end))
    return kept


def _running(found: Iterable[Tree]) -> list[Tree]:
    return [identity for each in found for identity in each["running"]]


def _refusal(behind: Tree, *, is_named: bool) -> str:
    records = "unprocessed records, which a named" if is_named else "more unprocessed records than a"
    problem = f"the trigger {behind['name']} has {records} snapshot {'cannot' if is_named else 'can'} keep"
    if behind.get("stopped"):
        forget = ServerCommands(None).trinamo("triggers", "forget", arguments=[behind["name"]])
        return (
            f"the snapshot was not taken: {problem}. It is not running, so start the server with it again. "
            f"If it is gone for good, run `{forget}`"
        )
    if not behind["blocked"]:
        return f"the snapshot was not taken: {problem}. Stop the writers, and try again when it has caught up"
    return (
        f"the snapshot was not taken: {problem}. Repair its handler, or run `trinamo triggers skip`. "
        f"It is blocked because {blockage_text(behind['blocked'][0])}"
    )


async def give_back(cluster: LiveCluster, kept: Iterable[KeptRecords], spool: Spool) -> list[Tree]:
    """Let the triggers that still exist replay their records.

    Returns each `trigger` with its `account` and `records`, and with `stopped` if no process runs it.
    """
    replayable: list[Tree] = []
    for each in kept:
        running = stopped = 0
        for batch in spool.read(each.start, each.end):
            request = {"name": each.trigger, "trigger": (each.stored_name, each.account), "batch": batch}
            running += sum(await everywhere(cluster, "give back unprocessed", **request))
            if not running:
                stopped += await cluster.functions["give back to stopped"](request)
        if count := running + stopped:
            _log.warning("restored records wait for a replay", trigger=each.trigger, records=count)
            shown = {"trigger": each.trigger, "account": each.account, "records": count}
            replayable.append(shown if running else shown | {"stopped": True})
    return replayable


def forget_route(cluster: LiveCluster) -> Route:
    async def forget(request: ControlRequest) -> Tree:
        if list(request.parameters) != ["trigger"]:
            raise BadControlRequest('this request takes {"trigger": NAME}')
        name = member(request.parameters, "trigger", str)
        running = _running(await everywhere(cluster, "find unprocessed", tables=[]))
        if not await cluster.functions["forget stopped"]({"name": name, "running": running}):
            raise BadControlRequest(f"no trigger {name!r:.200} of an earlier start is stopped now")
        return {}

    summary = "Lets snapshots ignore a `trigger` of an earlier start that is not running."
    return Route("POST", "triggers/forget", forget, Scope.WHOLE_CLUSTER, summary=summary)
