"""Applies the changes that led to one checkpoint to another checkpoint, without a cluster.

pytest's scopes do not always nest. A module fixture puts item A, and then a session fixture puts item B. When the module
ends, the tests need a table with only B, which the cluster has never had. A three-way merge makes it from three saved
states:

    before    what the session fixture found            {A}
    after     what it left                              {A, B}
    below     the state that gets its changes           {}        the result is {B}

The changes are the differences between `before` and `after`, and the keys that were written, even with the same item.
They are the fixture's *own*. Whatever else `after` has, it has *inherited*.

1. What was only inherited is left out: items, stream records, backups, and tables of the same name in other Regions.
2. A table that was written or is needed (`Checkpoint.needed`) stays, even if `below` lacks it. A fixture needs a table that
   it has found with CreateTable, DescribeTable or ListTables, because it might otherwise have created that table.
3. A table that was deleted and created again has none of the items of `below`. A new table has them, if their keys fit.
4. The replicas of a global table stay together. A new replica inherits from the others.
5. The `_INDEPENDENT` settings of a table without replicas are merged one by one, and its tags by their keys. All other
   settings count as one: a fixture that changes one of them keeps them all as it found them.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import NamedTuple

import attrs

from trinamo.cluster import TableRecord
from trinamo.model.tables.specs import TableAddress, Tag
from trinamo.server.checkpoints.saved import Checkpoint, Saved, Written
from trinamo.server.checkpoints.spooled_rows import RawRow, converted, item_in, raw_rows, with_rows
from trinamo.server.checkpoints.stream_copies import StreamCopy
from trinamo.supervisor.tables.table_snapshots import SavedTable
from trinamo.world.spool import Spool

_INDEPENDENT = {"time_to_live", "tags", "resource_policy", "deletion_protection", "table_class", "encryption"}
"""The fields of a `TableSpec` that can be changed without regard to any other field."""


class _Table(NamedTuple):
    copy: SavedTable
    stream: StreamCopy | None


def applied(changed: Checkpoint, base: Checkpoint, spool: Spool) -> Checkpoint:
    """Return `base` with the changes that led to `changed`."""
    saved = dict(base.saved)
    for name in sorted({*changed.before, *changed.saved}):
        # Each is None if its checkpoint lacks the name. Checkpoints share an unchanged state, so `is` compares them.
        below, before, after = saved.pop(name, None), changed.before.get(name), changed.saved.get(name)
        is_needed = name in changed.needed
        is_written = any(table.name == name for table in changed.written)
        is_untouched = after is before and not is_written
        if below is before:  # the changes were made on this very state
            result = after
        elif is_untouched and (below is not None or not is_needed):
            result = below
        elif after is not None and after.copies is None:
            # An initial table has no copy to merge. If the fixture has only inherited it, `below` takes precedence.
            result = (below or after) if after is before else after
        else:
            # `Saved(())` is a state without tables. `Saved()` would be an initial table.
            merge = _Merge(below or Saved(()), before or Saved(()), after or Saved(()), changed.written)
            result = merge.result(spool, is_needed=is_needed)
        if result is not None:
            saved[name] = result
    return Checkpoint(saved, {*base.jobs, *changed.jobs}, base.saved, changed.written, changed.needed)


@attrs.frozen
class _Merge:
    """The merge of the tables of one name."""

    below: Saved
    before: Saved
    after: Saved
    written: Mapping[TableAddress, Written]

    def result(self, spool: Spool, *, is_needed: bool) -> Saved | None:
        """Return the merged state, or None if nothing remains under the name."""
        below, before, after = self.below, self.before, self.after
        merged: dict[TableAddress, _Table] = {}
        # Begin with the tables of `below`, except for those that the changes have deleted.
        for copy in below.copies or ():
            address = copy.record.address
            if after.has(address) or not before.has(address):
                merged[address] = _Table(copy, below.streams.get(address))
        # Then merge each table that the changes have touched or need.
        for replicas in _groups(after.copies or ()):
            own_rows = [self._own_rows(copy, replicas) for copy in replicas]
            is_changed = any(own_rows) or any(map(self._is_redefined, replicas))
            is_changed |= any(map(self._is_split, replicas))
            is_missing = not any(copy.record.address in merged for copy in replicas)
            # A record that is not visible, such as a backup, is never kept only because its name is needed.
            if is_changed or (is_missing and is_needed and replicas[0].record.is_visible):
                for copy, rows in zip(replicas, own_rows, strict=True):
                    merged[copy.record.address] = self._table(copy, replicas, rows, spool)
                merged |= self._other_replicas(replicas, merged, spool)
        # The targets of auto scaling are not merged: all come from one side.
        is_rescaled = after.targets != before.targets or not below.copies
        targets = after.targets if is_rescaled else below.targets
        # No table was merged. An initial table in `below` then stays as it is, unless the changes have deleted it.
        # Otherwise the name remains only if the changes have set targets of auto scaling for it.
        if not merged:
            is_initial = below.copies is None and bool(after.copies)
            if is_initial or after.targets == before.targets or not targets:
                return below if is_initial else None
        streams = {address: stream for address, (_, stream) in merged.items() if stream is not None}
        return Saved([copy for copy, _ in merged.values()], streams=streams, targets=targets)

    def _other_replicas(
        self, replicas: Sequence[SavedTable], merged: Mapping[TableAddress, _Table], spool: Spool
    ) -> dict[TableAddress, _Table]:
        """Give the merged items to the replicas that only `below` has."""
        merged_addresses = {each.record.address for each in replicas}
        table = merged[replicas[0].record.address].copy
        return {
            other.record.address: _Table(with_rows(other.record, raw_rows(table), {}, spool), None)
            for group in _groups(each.copy for each in merged.values())
            if table in group
            for other in group
            if other.record.address not in merged_addresses
        }

    def _is_new(self, address: TableAddress) -> bool:
        """Whether the changes have created this table, perhaps after deleting one with the same name."""
        return address in self.written and self.written[address] is None

    def _is_redefined(self, copy: SavedTable) -> bool:
        """Whether the changes have created a table, or altered its settings or the number of its replicas.

        The `peers` of a record are the other replicas of its global table. Its `target_spec` has its settings,
        including an update that is still in progress.
        """
        earlier, record = self.before.copy_at(copy.record.address), copy.record
        if earlier is None or self._is_new(record.address):
            return True
        has_other_peers = len(earlier.record.peers) != len(record.peers)
        return has_other_peers or earlier.record.target_spec != record.target_spec

    def _is_split(self, copy: SavedTable) -> bool:
        """Whether the changes have split a partition of a table."""
        earlier = self.before.copy_at(copy.record.address)
        return earlier is not None and len(copy.record.partitions) > len(earlier.record.partitions)

    def _own_rows(self, copy: SavedTable, replicas: Sequence[SavedTable]) -> dict[bytes, RawRow | None]:
        """Return the rows that the changes have written, with None for a deleted row."""
        source = _source(self.before, copy, replicas)
        if self._is_new(source):
            return {row[0]: row for row in self.after.raw_rows(copy.record.address)}
        old_items = {row[0]: item_in(row) for row in self.before.raw_rows(source)}
        written_rows: dict[bytes, RawRow | None] = dict.fromkeys(self.written.get(source) or ())
        # A row counts if its item differs from before, or if its key was written. The keys that then remain in
        # `old_items` are missing from `after`, so they were deleted.
        for row in self.after.raw_rows(copy.record.address):
            if old_items.pop(row[0], None) != item_in(row) or row[0] in written_rows:
                written_rows[row[0]] = row
        return written_rows | {key: None for key, item in old_items.items() if item is not None}

    def _table(
        self,
        copy: SavedTable,
        replicas: Sequence[SavedTable],
        written_rows: Mapping[bytes, RawRow | None],
        spool: Spool,
    ) -> _Table:
        """Merge one table of `after` with that of `below`: first its definition, then its rows, and then its stream."""
        below, address = self.below, copy.record.address
        address_before, address_below = _source(self.before, copy, replicas), _source(below, copy, replicas)
        copy_below = below.copy_at(address_below)
        # `inherits` says whether the result has the items of `below` (rule 3).
        if self._is_new(address_before) and self.before.has(address_before):
            inherits = False
        elif copy_below is None:  # initial items, or none
            inherits = self.before.has(address_before)
        else:
            inherits = copy_below.record.spec.keys == copy.record.spec.keys
        record = copy.record
        # The definition is that of `after` for a global table, and for one that inherits nothing. Any other table has
        # that of `below`, with the settings that the changes have altered (rule 5).
        if inherits and copy_below is not None and not record.peers:
            copy_before = None if self._is_new(address) else self.before.copy_at(address)
            if not self._is_redefined(copy):
                record = copy_below.record
            elif copy_before is not None and not (copy_before.record.peers or copy_below.record.peers):
                record = _with_own_settings(copy_below.record, copy_before.record, record)
            if self._is_split(copy):
                record = attrs.evolve(record, partitions=copy.record.partitions)

        def rows_below() -> Iterator[RawRow]:
            return below.raw_rows(address_below) if inherits else iter(())

        table = with_rows(
            record, converted(rows_below(), record), _converted_changes(written_rows, record), spool
        )
        # Only an ordinary table with an enabled stream keeps records. They need a merge if `before` or `below` has
        # some.
        stream = self.after.streams.get(address)
        if stream is None or record.peers or record.target_spec.stream_view is None:
            return _Table(table, None)
        stream_below = below.stream_at(address) if inherits else None
        stream_before = None if self._is_new(address) else self.before.stream_at(address)
        if stream_below is None and stream_before is None:
            return _Table(table, stream)
        return _Table(table, stream.applied_to(stream_below, stream_before, rows_below(), written_rows))


def _with_own_settings(below: TableRecord, before: TableRecord, after: TableRecord) -> TableRecord:
    """Merge the independent settings one by one. The others depend on each other, so they come from one table."""
    spec_below, spec_before, spec_after = (
        attrs.asdict(each.target_spec, recurse=False) for each in (below, before, after)
    )
    # The field "changes" is no setting, but the history of the provisioned throughput.
    changed = {name for name in spec_after if spec_after[name] != spec_before[name]} - {"changes"}
    base = below if changed <= _INDEPENDENT else after
    merged = {name: (spec_after if name in changed else spec_below)[name] for name in _INDEPENDENT}
    merged["tags"] = _with_own_tags(spec_below["tags"], spec_before["tags"], spec_after["tags"])
    # During an update, `next_spec` has the settings that will follow `spec`. Both get the merged ones.
    target = base.next_spec and attrs.evolve(base.next_spec, **merged)
    return attrs.evolve(base, spec=attrs.evolve(base.spec, **merged), next_spec=target)


def _with_own_tags(below: Sequence[Tag], before: Sequence[Tag], after: Sequence[Tag]) -> tuple[Tag, ...]:
    removed = {tag.key for tag in before} - {tag.key for tag in after}
    inherited = {tag.key: tag for tag in below if tag.key not in removed}
    written = {tag.key: tag for tag in after if tag not in before}
    return tuple((inherited | written).values())


def _converted_changes(rows: Mapping[bytes, RawRow | None], table: TableRecord) -> dict[bytes, RawRow | None]:
    """Return changed rows in the form that a table's copy has. None still stands for a deleted row."""
    return dict.fromkeys(rows) | {row[0]: row for row in converted(filter(None, rows.values()), table)}


def _groups(copies: Iterable[SavedTable]) -> Iterable[list[SavedTable]]:
    """Return the replicas of each global table, and each other table alone."""
    groups: dict[str, list[SavedTable]] = {}
    for copy in copies:
        record = copy.record
        group = record.member.group if record.member and record.peers else record.table_id
        groups.setdefault(group, []).append(copy)
    return groups.values()


def _source(saved: Saved, copy: SavedTable, replicas: Sequence[SavedTable]) -> TableAddress:
    """Return where `saved` has the items of a table: at its own address, or at that of another replica."""
    addresses = (each.record.address for each in chain([copy], replicas))
    return next(filter(saved.has, addresses), copy.record.address)
