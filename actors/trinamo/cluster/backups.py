"""Changes of the catalog that begin and end backups and restores: pure functions for `Catalog.change`.

A backup is a hidden table. It and a restored table are *filled* from a source, which has a `Hold` meanwhile
(docs/design/backups.md). `trinamo.supervisor.tables.table_copies` copies the items.

The catalog records the time since which all partitions of a table have kept a history, and clears that time whenever the
history ends.
"""

from typing import Final

import attrs

from trinamo.cluster.catalog import CatalogChange, Tables
from trinamo.cluster.records import BACKUP, Counters, Filling, Hold, TableRecord
from trinamo.cluster.table_placement import TablePlacement
from trinamo.cluster.transitions import retire
from trinamo.model.backups.backups import Backup, BackupType, backup_arn, system_backup_name
from trinamo.model.tables.specs import TableAddress, TableSpec, TableStatus, with_creation_time

RETIRED_MAX: Final = 16
"""The number of deleted tables that are kept for their streams. Each costs as much as an unused table."""
SYSTEM_BACKUPS_MAX: Final = 64
"""The same for the backups of deleted tables."""


def begin_backup(
    placement: TablePlacement,
    counters: Counters,
    source: TableRecord,
    name: str,
    now: float,
    kind: BackupType = BackupType.USER,
) -> CatalogChange:
    """Return the change that adds a backup of a table as it is now. The backup is its first record."""
    id_, spec = placement.draw_id(), source.spec
    arn = backup_arn(source.address.arn, now, id_)
    bare = TableRecord(
        f"{BACKUP}{source.account}{BACKUP}{id_}",
        source.region,
        id_,
        TableSpec(spec.name, spec.keys.attributes, spec.keys),
        TableStatus.CREATING,
        now,
        (),
        filling=Filling(source.table_id, source.address.arn, now),
        backup=Backup(arn, name, kind, now, source.table_id, source.created_at, spec),
    )
    return _begin_copy(placement, counters, bare, source, None)


def begin_restore(
    placement: TablePlacement,
    counters: Counters,
    source: TableRecord,
    target: TableAddress,
    spec: TableSpec,
    moment: float | None,
    now: float,
    moment_us: int | None = None,
) -> CatalogChange:
    """Return the change that adds a table with the items of a backup, or of a table at a moment. It is the first record.

    The moment None is the present: it includes every write that was acknowledged. `moment_us` is the timestamp of the
    moment, if it differs from the wall-clock time.
    """
    if source.backup is not None:
        moment = source.backup.created_at
    arn = source.address.arn if source.backup is None else source.backup.arn
    bare = TableRecord(
        target.account,
        target.region,
        placement.draw_id(),
        with_creation_time(spec, now),
        TableStatus.CREATING,
        now,
        (),
        filling=Filling(source.table_id, arn, now if moment is None else moment),
    )
    if moment_us is None and moment is not None:
        moment_us = round(moment * 1e6)
    return _begin_copy(placement, counters, bare, source, moment_us)


def _begin_copy(
    placement: TablePlacement,
    counters: Counters,
    bare: TableRecord,
    source: TableRecord,
    moment_us: int | None,
) -> CatalogChange:
    assert source.keeps_replicas, "the source still has its items"
    assert source.filling is None, "the source has all its items"
    placed, used = placement.place_table(bare, counters.partition)
    held = attrs.evolve(source, holds=(*source.holds, Hold(bare.table_id, moment_us)))
    return CatalogChange([placed, held], [], used)


def without_hold(table: TableRecord, name: str) -> TableRecord:
    """Return the table without the hold of this name."""
    return attrs.evolve(table, holds=tuple(hold for hold in table.holds if hold.name != name))


def give_up_backup(tables: Tables, backup: TableRecord) -> CatalogChange:
    """Return the change that removes an unfinished backup, and releases its source."""
    released = [without_hold(each, backup.table_id) for each in tables.values() if each.hold(backup.table_id)]
    return CatalogChange(released, [backup.catalog_key])


def end_deletion(
    placement: TablePlacement, counters: Counters, tables: Tables, table_id: str, now: float
) -> CatalogChange | None:
    """Return the change that removes a table in DELETING.

    It is retired instead while its streams can be read, or its items are copied. With point-in-time recovery they are, into a
    backup. If there are too many retired tables or such backups, the oldest are removed.
    """
    record = next((each for each in tables.values() if each.table_id == table_id), None)
    if record is None or record.is_retired:
        return None
    added: list[TableRecord] = []
    removed, used = [record], 0
    if record.spec.recovery is not None:
        name = system_backup_name(record.spec.name)
        change = begin_backup(placement, counters, record, name, now, BackupType.SYSTEM)
        (backup, record), used = change.tables, change.partitions
        added.append(backup)
        others = [each for each in tables.values() if each.backup and each.backup.type is BackupType.SYSTEM]
        removed += _surplus(sorted(others, key=lambda each: each.created_at), SYSTEM_BACKUPS_MAX)
    if record.streams or record.holds:
        added.append(retire(record))
    if record.streams:  # the others only stay until they are copied
        others = [each for each in tables.values() if each.is_retired and each.streams]
        others.sort(key=lambda each: max(stream.disabled_at or 0 for stream in each.streams))
        removed += _surplus(others, RETIRED_MAX)
    return CatalogChange(added, [each.catalog_key for each in removed], used)


def _surplus(oldest_first: list[TableRecord], count_max: int) -> list[TableRecord]:
    """Return the tables that must go, so that another one fits. Those that are being read stay."""
    unused = [each for each in oldest_first if not each.holds]
    return unused[: max(0, len(oldest_first) + 1 - count_max)]
