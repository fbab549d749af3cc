"""The state of a table as operations see it, from its record in the catalog."""

from trinamo.cluster import IndexRecord, TableRecord
from trinamo.gateway.database import IndexState, Table
from trinamo.model.backups.backups import RestoreSummary
from trinamo.model.tables.changes_in_progress import (
    Progress,
)
from trinamo.model.tables.settings import updated_indexes
from trinamo.model.tables.specs import TableStatus


def table_of(record: TableRecord, as_of: float = 0.0) -> Table:
    """Return a table as operations see it."""
    filling, status = record.filling, record.status
    if status is TableStatus.UPDATING and not progress_of(record).is_updating:
        status = TableStatus.ACTIVE
    return Table(
        record.address,
        record.shown_spec,
        record.table_id,
        status,
        record.created_at,
        as_of=as_of,
        index_states={index.name: _index_state(record, index) for index in record.indexes},
        target=record.next_spec,
        restore=RestoreSummary(filling.source_arn, filling.moment) if filling and filling.source else None,
        has_peers=bool(record.peers),
        is_strong=bool(record.journal),
    )


def _index_state(record: TableRecord, index: IndexRecord) -> IndexState:
    """Return the state that users see: UPDATING also while only settings of the index change."""
    is_active = index.status is TableStatus.ACTIVE
    updating = (
        is_active
        and record.next_spec is not None
        and index.name in updated_indexes(record.spec, record.next_spec)
    )
    return IndexState(TableStatus.UPDATING if updating else index.status, index.backfilling)


def progress_of(record: TableRecord) -> Progress:
    new = {index.name: index.backfilling for index in record.indexes if index.status is TableStatus.CREATING}
    return Progress(record.spec, record.target_spec, new)


def is_new_replica(record: TableRecord) -> bool:
    return record.member is not None and record.status is TableStatus.CREATING
