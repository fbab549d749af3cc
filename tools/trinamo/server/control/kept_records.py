"""A snapshot keeps the records that triggers have not processed, or is refused (`trinamo.server.triggers.unprocessed`).

A named snapshot keeps none, because the server may have other triggers by the time of its restore.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.control.live_cluster import LiveCluster, everywhere
from trinamo.world.spool import Spool

_log = Logger("trinamo.cluster")


class KeptRecords(NamedTuple):
    """The records of one trigger. Their batches are in the snapshot's spool, between `start` and `end`."""

    trigger: str
    account: str | None
    start: int
    end: int


async def keep_records(
    cluster: LiveCluster, table_ids: Sequence[str], spool: Spool, *, is_named: bool
) -> list[KeptRecords]:
    """Copy the unprocessed records of these tables, while requests are held back. Raises `BadControlRequest`."""
    found = await everywhere(cluster, "find unprocessed", tables=table_ids, keeps=not is_named)
    is_down = any(each["declared"] for each in found) and not any(each["running"] for each in found)
    if is_down and cluster.processes is not None:
        raise BadControlRequest("the snapshot failed: the process that runs the triggers is down")
    kept = []
    for behind in (behind for each in found for behind in each["behind"]):
        if behind["batches"] is None:
            raise BadControlRequest(_refusal(behind, is_named=is_named))
        start = spool.end
        for batch in behind["batches"]:
            spool.append(batch)
        kept.append(KeptRecords(behind["name"], behind["account"], start, spool.end))
    return kept


def _refusal(behind: Tree, *, is_named: bool) -> str:
    records = "unprocessed records, which a named" if is_named else "more unprocessed records than a"
    problem = f"the trigger {behind['name']} has {records} snapshot {'cannot' if is_named else 'can'} keep"
    if not behind["blocked"]:
        return f"the snapshot was not taken: {problem}. Stop the writers, and try again when it has caught up"
    return (
        f"the snapshot was not taken: {problem}. Repair its handler, or run `trinamo triggers skip`. "
        f"It is blocked because {behind['blocked'][0]}"
    )


async def give_back(cluster: LiveCluster, kept: Iterable[KeptRecords], spool: Spool) -> list[Tree]:
    """Let the triggers that still exist replay their records. Return each `trigger` with its `account` and `records`."""
    replayable: list[Tree] = []
    for each in kept:
        named, count = {"trigger": each.trigger, "account": each.account}, 0
        for batch in spool.read(each.start, each.end):
            count += sum(await everywhere(cluster, "give back unprocessed", batch=batch, **named))
        if count:
            _log.warning("restored records wait for a replay", trigger=each.trigger, records=count)
            replayable.append(named | {"records": count})
    return replayable
