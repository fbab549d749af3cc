"""Global tables as `GET /_trinamo/regions` shows them: their members, the lag between these, and the writes that were lost."""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from itertools import permutations
from typing import Any, Final

from trinamo.base import OperatingError, Tree
from trinamo.cluster import PartitionRecord, TableRecord
from trinamo.cluster.global_tables import journal_of, members_of, witness_of
from trinamo.cluster.tasks import for_each
from trinamo.faults import Fault
from trinamo.faults.regions import RegionFaults
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.model.tables.keys import decode_key
from trinamo.model.tables.specs import TableAddress, TableStatus
from trinamo.model.values.items import decode_item
from trinamo.node.node import Node
from trinamo.partition.messages.replication import LostWrite, ReadReplication, ReplicationState
from trinamo.partition.state.replication import LOST_KEPT
from trinamo.partition.state.settings import region_of
from trinamo.server.control.live_cluster import LiveCluster
from trinamo.server.control.majority import majority_node, on_majority
from trinamo.world import Timeline

LOST_SHOWN: Final = 20

States = dict[str, list[ReplicationState]]
"""The states of the partitions that have answered, by the Region of their table."""


def region_routes(cluster: LiveCluster) -> list[Route]:
    return [
        Route(
            "GET",
            "regions",
            partial(_show, cluster),
            Scope.OWN_ACCOUNT,
            "the list of global tables",
            summary="Lists the global tables, with their lag and lost writes.",
        )
    ]


async def _show(cluster: LiveCluster, request: ControlRequest) -> Tree:
    """Return a tree for JSON. The query may have `table`, `account`, and `lost`: how many lost writes of a table to list.

    Raises `BadControlRequest`.
    """
    query = request.parameters
    lost_max = str(query.get("lost", LOST_SHOWN))
    if not (lost_max.isascii() and lost_max.isdigit() and len(lost_max) < 9 and int(lost_max) <= LOST_KEPT):
        raise BadControlRequest(f"lost must be an integer from 0 to {LOST_KEPT}, not {lost_max!r}")
    with suppress(OperatingError):  # a node that was just cut off would report no partition
        await majority_node(cluster)
    return await on_majority(cluster, partial(_read, query, lost_max), failed="the catalog cannot be read")


async def _read(query: Tree, lost_max: str, node: Node) -> Tree:
    faults, shown = node.database.replicas.faults, []
    for members in (*global_tables(node), *_last_members(node)):
        first = members[0]
        account = query.get("account", first.account)
        if node.config.shared:  # only a sandbox has tables of its own
            account = node.config.namespace.of(account).account
        if query.get("table", first.spec.name) == first.spec.name and account == first.account:
            for member in members:
                await node.database.replicas.receive(member)
            journal = journal_of(first, node.view.tables)
            states = await read_states(node, [*members, journal] if journal else members, int(lost_max))
            table = _table(members, states, faults, int(lost_max), node.world.timeline)
            if first.shared_replicas or any(each.peers for each in members) or table["lost_writes"]:
                shown.append(table)
    return {"shared": node.config.shared, "down": faults.down, "cuts": faults.groups, "tables": shown}


def global_tables(node: Node) -> list[list[TableRecord]]:
    """Return the members of each global table in the view of a node, by account and name."""
    tables = node.view.tables
    groups = {
        record.member.group if record.member else record.table_id: record
        for record in tables.values()
        if (record.peers and not record.is_journal) or (record.shared_replicas and record.is_visible)
    }
    ordered = sorted(groups.values(), key=lambda record: (record.account, record.spec.name))
    return [members_of(record, tables) for record in ordered]


def _last_members(node: Node) -> list[list[TableRecord]]:
    """Return the tables whose other replicas are gone. They are shown if they have lost writes."""
    found = [
        each for each in node.view.tables.values() if each.is_visible and _is_member(each) and not each.peers
    ]
    return [[each] for each in sorted(found, key=lambda each: each.address)]


def _is_member(table: TableRecord) -> bool:
    is_last = table.member is not None and table.member.group and table.status is not TableStatus.DELETING
    return bool(table.peers or is_last)


async def read_states(node: Node, members: Sequence[TableRecord], lost_max: int = 0) -> States:
    """Ask all partitions of the members. One that does not answer is left out."""
    states: States = {member.region: [] for member in members}

    async def read(part: tuple[str, PartitionRecord]) -> None:
        region, route = part
        try:
            states[region].append(await node.router.call(route, ReadReplication(route.epoch, lost_max)))
        except OperatingError:
            return

    await for_each(
        [(each.region, route) for each in members if _is_member(each) for route in each.partitions], read
    )
    return states


def _table(
    members: Sequence[TableRecord], states: States, faults: RegionFaults, lost_max: int, timeline: Timeline
) -> dict[str, Any]:
    first = members[0]
    statuses = {each.region: first.status for each in first.shared_replicas}
    statuses = statuses or {each.region: each.status for each in members}
    lost = [
        (region, write) for region, found in states.items() for state in found for write in state.last_lost
    ]
    lost.sort(key=lambda pair: (pair[1].winning_time_us, pair[0], pair[1].key), reverse=True)
    journal = next((each.journal for each in members if each.journal), "")
    pairs = permutations([each.region for each in members], 2)
    shown = {
        "account": first.account,
        "name": first.spec.name,
        "consistency": "STRONG" if journal else "EVENTUAL",
        "members": [{"region": region, "status": status.value} for region, status in statuses.items()],
        "links": [_link(first.address, *pair, journal, states, faults) for pair in pairs],
        "lost_writes": sum(state.lost for found in states.values() for state in found),
        "last_lost_writes": [_lost(first, region, write, timeline) for region, write in lost[:lost_max]],
        "complete": all(
            len(states[each.region]) == len(each.partitions) for each in members if _is_member(each)
        ),
    }
    if journal:
        cut_off = [each.region for each in members if each.peers and faults.cut(journal, each.region)]
        return shown | {"witness": witness_of(first), "without_quorum": cut_off}
    return shown


def _link(
    table: TableAddress, sender: str, receiver: str, journal: str, states: States, faults: RegionFaults
) -> dict[str, Any]:
    """The writes of a strong table wait in its journal, whichever Region has made them."""
    waiting = states.get(journal or sender, ())
    received = [state.received[sender] for state in states[receiver] if sender in state.received]
    cut = faults.cut(sender, receiver, table)
    fault: Fault | None = cut or faults.lag(table._replace(region=sender), receiver)
    return {
        "from": sender,
        "to": receiver,
        "cut": cut is not None,
        "fault": None if fault is None else fault.id,
        "lag_ms": round(1000 * max((state.lags_s.get(receiver, 0.0) for state in waiting), default=0.0), 1),
        "writes": sum(each.writes for each in received),
        "write_units": sum(each.units for each in received),
        "latency_ms_sum": round(sum(each.latency_us for each in received) / 1000, 1),
        "last_latency_ms": round(max((each.last_latency_us for each in received), default=0) / 1000, 1),
    }


def _lost(table: TableRecord, region: str, write: LostWrite, timeline: Timeline) -> dict[str, Any]:
    key, time_us = decode_key(table.spec.keys, write.key), timeline.wall_of(write.time_us)
    if write.is_undelivered:
        return {"key": key, "lost": _write(region_of(write.winner), time_us, write.item), "won": None}
    return {
        "key": key,
        "lost": _write(region, time_us, write.item),
        "won": _write(write.winner, timeline.wall_of(write.winning_time_us), write.winning_item),
    }


def _write(region: str, time_us: int, item: bytes | None) -> dict[str, Any]:
    """A delete has the item None. An item that was too large to be kept is left out."""
    shown = {"region": region, "time": time_us / 1e6}
    return shown if item == b"" else shown | {"item": item and decode_item(item)}
