"""Completes the changes by which a table joins or leaves a global table, for `TableLifecycle`."""

from typing import Final

import attrs

from trinamo.base import DeadlineExceeded, OperatingError, WorkIsOver
from trinamo.base.log import Logger
from trinamo.cluster.announcements import UNCONFIRMED_MAX_S
from trinamo.cluster.filling import wait_for_index
from trinamo.cluster.global_tables import find_peer, without_group
from trinamo.cluster.records import TableRecord
from trinamo.cluster.replication import wait_replicated
from trinamo.model.tables.specs import TableStatus
from trinamo.partition.messages.transactions import ReadPrepared
from trinamo.supervisor.loop.control_context import ControlContext

LEAVING_MAX_S: Final = 10.0  # a member whose writes are not delivered in this time stays
LEAVING_CHECK_S: Final = 0.1

_log = Logger("trinamo.cluster")


async def complete_membership(context: ControlContext, table: TableRecord) -> TableRecord:
    """Wait until a new member has all items, or the others have those of one that leaves. Raises operating errors.

    Returns the next record of the table.
    """
    member = table.member
    assert member is not None
    if table.status is TableStatus.CREATING and member.source:
        source = find_peer(table, member.source, context.view.tables)
        if source is None:
            raise WorkIsOver(f"the source {member.source} has left")
        await wait_replicated(context.router, source, member.name)
        if table.is_journal:
            await _deliver_transactions(context, source, member.name)
        for index in table.indexes:
            for route in table.partitions:
                await wait_for_index(context.router, route, index.index_id)
        if table.is_journal:  # no node may go on reading strongly from the source
            await announce(context)
    elif member.leaving:
        if await _deliver_all(context, table.table_id):
            return without_group(table)
        _log.warning("replica not disassociated: its writes were not delivered", table=table.address.arn)
        return attrs.evolve(table, member=attrs.evolve(member, leaving=False))
    return table


async def _deliver_transactions(context: ControlContext, source: TableRecord, journal: str) -> None:
    """Wait for the writes of transactions that were prepared before the source began to refuse them. Raises operating errors."""
    for route in source.partitions:
        if (await context.router.call(route, ReadPrepared(route.epoch))).transactions:
            raise DeadlineExceeded(f"{source.address.arn} has prepared transactions")
    await wait_replicated(context.router, source, journal)


async def announce(context: ControlContext) -> None:
    """Return when, in settled mode, no node begins a request with an older catalog than this node's."""
    await context.catalog.announce(context.clock.monotonic() + UNCONFIRMED_MAX_S, once=False)


async def _deliver_all(context: ControlContext, table_id: str) -> bool:
    clock = context.clock
    deadline = clock.monotonic() + LEAVING_MAX_S
    while clock.monotonic() < deadline and (routes := context.view.routes.get(table_id)) is not None:
        try:
            for peer in routes.record.peers:
                await wait_replicated(context.router, routes.record, peer.member)
        except OperatingError:
            await clock.sleep_until(clock.monotonic() + LEAVING_CHECK_S)
        else:
            return True
    return False
