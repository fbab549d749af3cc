"""Ends the journal of a strong table that has only one replica left, for `TableLifecycle` (docs/design/strong.md).

Its partitions reject writes and reads, the last replica receives all writes that it lacks, and only then is the journal
removed.
"""

import attrs

from trinamo.cluster.catalog import CatalogChange, Tables
from trinamo.cluster.global_tables import peers_of
from trinamo.cluster.records import Counters, TableRecord
from trinamo.cluster.replication import wait_replicated
from trinamo.model.tables.specs import TableStatus
from trinamo.supervisor.feed.partition_settings import configure_all
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.regions.membership import announce


async def end_journal(context: ControlContext, journal: TableRecord) -> None:
    """Close a journal, wait until the last replica has all its writes, and remove it. Raises operating errors."""
    await configure_all(context.router, journal)
    for peer in journal.peers:
        await wait_replicated(context.router, journal, peer.member)
    await announce(context)  # no node may go on reading from the journal
    context.failpoints.crash_point("strong: journal delivered, not removed")

    def decide(_: Counters, tables: Tables) -> CatalogChange | None:
        if tables.get(journal.address) != journal:
            return None
        # An update gives the partitions of the replica the settings by which they take writes again.
        active = [each for each in peers_of(journal, tables) if each.status is TableStatus.ACTIVE]
        return CatalogChange(
            [attrs.evolve(each, status=TableStatus.UPDATING) for each in active], [journal.catalog_key]
        )

    await context.catalog.change(decide)
