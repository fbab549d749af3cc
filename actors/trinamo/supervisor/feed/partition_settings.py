"""Sends partitions the settings that follow from the catalog record of their table.

1. Settings have the version of the record from which they were computed. A partition ignores older ones, so they may
   arrive in any order.
2. Before a transition of a table is committed, the leaders of all its partitions have confirmed the settings of the record that
   announced it.
3. A leader that still has older settings is sent the new ones again (`trinamo.supervisor.feed.retention`).
"""

from bisect import bisect_left
from collections.abc import Sequence

import attrs

from trinamo.cluster.records import PartitionRecord, TableRecord
from trinamo.cluster.router import Router
from trinamo.model.backups.backups import DAY_S
from trinamo.model.tables.specs import TableStatus
from trinamo.partition.messages.requests import Configure, Get
from trinamo.partition.state.settings import FeedConsumer, Replication, Settings, encode_settings
from trinamo.supervisor.feed.feed_consumers import CONSUMER_KINDS


def settings_of(table: TableRecord, route: PartitionRecord) -> Settings:
    """Return the settings of one partition of a table or of its global indexes, by the target spec of the table."""
    splits = [
        FeedConsumer(split.consumer, required=True)
        for split in table.all_splits
        if split.source == route.partition
    ]
    if any(_is_among(route, index.partitions) for index in table.indexes):
        return Settings(consumers=tuple(splits), version=table.version)
    consumers = [consumer for kind in CONSUMER_KINDS for consumer in kind.consumers(table)]
    stream = next((each.label for each in table.streams if each.disabled_at is None), None)
    origin = route.origin
    recovery, holds = (table.target_spec.recovery, table.holds) if table.keeps_history else (None, ())
    return Settings(
        consumers=(*consumers, *splits),
        expiry=None if table.status is TableStatus.DELETING else table.target_spec.time_to_live,
        stream=stream,
        streams=tuple(each.label for each in table.streams),
        version=table.version,
        parent_shard=None if origin is None or stream != origin.stream else origin.shard,
        history_s=0 if recovery is None else recovery.period_days * DAY_S,
        held_after_us=min((hold.moment_us or 0 for hold in holds), default=None),
        replication=_replication_of(table),
    )


def _is_among(route: PartitionRecord, routes: Sequence[PartitionRecord]) -> bool:
    """`routes` are in the order of their keys."""
    at = bisect_left(routes, route.start, key=lambda each: each.start)
    return at < len(routes) and routes[at].partition == route.partition


def _replication_of(table: TableRecord) -> Replication | None:
    """A table that is being restored has no consumers for its peers yet, but takes stamps.

    A deleted replica keeps these settings, so that it rejects writes (`Settings.is_closed`).
    """
    member = table.member
    if member is None:
        return None
    is_global = member.replication.peers and table.status is not TableStatus.DELETING
    is_deleted = member.leaving and not table.is_disassociating
    return member.replication if is_global or is_deleted else None


def is_outdated(settings: Settings, table: TableRecord, route: PartitionRecord) -> bool:
    """Whether the settings of a partition come from an older record of its table, and differ from the present ones."""
    return settings.version < table.version and not _same(settings, settings_of(table, route))


async def configure(router: Router, table: TableRecord, route: PartitionRecord) -> None:
    """Send one partition of a table its settings. Raises operating errors."""
    await router.call(route, Configure(route.epoch, encode_settings(settings_of(table, route))))


async def configure_all(router: Router, table: TableRecord) -> None:
    """Wait until all partitions of a table and its indexes have a leader with current settings. Raises operating errors."""
    deleting = table.status is TableStatus.DELETING
    for index in table.indexes:
        if index.status is not TableStatus.DELETING and not deleting:
            for route in index.partitions:
                await router.call(route, Get(route.epoch, ()))
    is_new = table.status is TableStatus.CREATING
    for route in table.partitions:
        if is_new and _same(settings_of(table, route), Settings()):
            await router.call(route, Get(route.epoch, ()))
        else:
            await configure(router, table, route)


def _same(one: Settings, other: Settings) -> bool:
    """Whether settings are equal, apart from their version."""
    return attrs.evolve(one, version=0) == attrs.evolve(other, version=0)
