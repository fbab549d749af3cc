"""A snapshot keeps the records that triggers have not processed, or is refused (`trinamo.server.triggers.unprocessed`).

A named snapshot keeps none, because the server may have other triggers by the time of its restore.
"""

from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import NamedTuple

from trinamo.base import Tree
from trinamo.base.commands import ServerCommands
from trinamo.base.log import Logger
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_members import member
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.server.control.live_cluster import LiveCluster, everywhere
from trinamo.server.control.quiescence import Places, finish_work
from trinamo.world.spool import Spool

_log = Logger("trinamo.cluster")


class KeptRecords(NamedTuple):
    """The records of one trigger. Their batches are in the snapshot's spool, between `start` and `end`."""

    trigger: str
    stored_name: str
    account: str | None
    start: int
    end: int


class _Refused(BadControlRequest):
    """`blocked` has the identities of the triggers whose records the snapshot cannot keep, and whose last call has failed."""

    def __init__(self, behind: Sequence[Tree], *, is_named: bool) -> None:
        super().__init__(f"the snapshot was not taken: {_refusal(behind[0], is_named=is_named)}")
        self.blocked = [(each["stored_name"], each["account"]) for each in behind if each["blocked"]]


async def after_triggers[T](cluster: LiveCluster, places: Places, take: Callable[[], Awaitable[T]]) -> T:
    """Let the triggers catch up, and `take` a snapshot.

    A failing batch waits many seconds for its next call. So it gets that call before a refusal, which may be outdated.
    """
    await finish_work(cluster, places)
    try:
        return await take()
    except _Refused as refusal:
        if not refusal.blocked:
            raise
        await everywhere(cluster, "retry blocked", triggers=refusal.blocked)
    await finish_work(cluster, places)
    return await take()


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
    all_behind = [*(behind for each in found for behind in each["behind"]), *stopped]
    if refused := [each for each in all_behind if each["batches"] is None]:
        raise _Refused(refused, is_named=is_named)
    kept = []
    for behind in all_behind:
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
        return (
            f"{problem}. It is not running, so start the server with it again. "
            f"If it is gone for good, run `{_command('forget', [behind['name']])}`"
        )
    if not behind["blocked"]:
        return f"{problem}. Stop the writers, and try again when it has caught up"
    shard, remedy = behind["blocked"][0], "Repair its handler"
    if (step := shard["next_step"]) is not None:
        goal = "skip the record" if shard["record"] else "find the record to skip"
        remedy += f", or {goal} with `{_command(step[0], step[1], behind['account'])}`"
    return f"{problem}. {remedy}, and try again. It is blocked because {shard['cause']}"


def _command(verb: str, arguments: Sequence[str], account: str | None = None) -> str:
    options = () if account is None else ("--account", account)
    return ServerCommands(None).trinamo("triggers", verb, *options, arguments=arguments)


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
