"""What a checkpoint contains, and how the changes that led to one checkpoint are applied to another.

The unit is a name. It stands for the tables of that name in all Regions, with their backups and scalable targets.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

import attrs

from trinamo.gateway.database import Put
from trinamo.model.scaling.targets import ScalableTarget
from trinamo.model.tables.specs import TableAddress
from trinamo.partition.state.stored import encode_value
from trinamo.server.checkpoints.reverts import Mark
from trinamo.server.checkpoints.seeds import Rows
from trinamo.server.checkpoints.spooled_rows import RawRow, item_in, raw_rows, with_rows
from trinamo.server.checkpoints.stream_copies import StreamCopy
from trinamo.supervisor.tables.table_snapshots import SavedTable
from trinamo.world.spool import Spool

COPY_SIZE_MAX: Final = 16 << 20  # a revert searches the copy without a pause

Written = frozenset[bytes] | None
"""The keys that were written under a name, even if their items stayed the same. None means all keys."""


@attrs.define(eq=False)
class Saved:
    """What a checkpoint has under one name."""

    copies: Sequence[SavedTable] | None = None
    """None for an initial table of a sandbox."""
    initial_rows: Mapping[TableAddress, Rows] = attrs.Factory(dict)
    streams: Mapping[TableAddress, StreamCopy] = attrs.Factory(dict)
    targets: Sequence[ScalableTarget] = ()
    mark: Mark | None = None
    """The present tables differ from this state only by their changes since the mark."""
    name: str = ""
    table_ids: Collection[str] = ()
    """The name and the IDs of the tables that last had this state. A restore gives them new IDs."""

    def rows(self, table: TableAddress, keys: Collection[bytes]) -> Rows | None:
        """Return at least the saved items with these keys, or None if that would take long."""
        for copy in self.copies or ():
            if copy.record.address == table and copy.end - copy.start <= COPY_SIZE_MAX:
                return {row.key: Put(row.key, row.item, row.size) for row in copy.rows() if row.key in keys}
        return self.initial_rows.get(table)

    def copy_at(self, table: TableAddress) -> SavedTable | None:
        return next((copy for copy in self.copies or () if copy.record.address == table), None)

    def has(self, table: TableAddress) -> bool:
        return table in self.initial_rows or self.copy_at(table) is not None

    def raw_rows(self, table: TableAddress) -> Iterator[RawRow]:
        if (copy := self.copy_at(table)) is not None:
            yield from raw_rows(copy)
        for key, put in sorted(self.initial_rows.get(table, {}).items()):
            yield key, encode_value(0, 0, put.size, put.item)


@attrs.frozen(eq=False)
class Checkpoint:
    """The tables of an account. `before` and `written` describe the changes that led to them."""

    saved: Mapping[str, Saved]
    jobs: Collection[str] = ()
    """The ARNs of the exports and imports that had ended."""
    before: Mapping[str, Saved] = attrs.Factory(dict)
    written: Mapping[str, Written] = attrs.Factory(dict)
    """A name without keys stands for a table that the writer needs, but has not changed."""

    @property
    def has_changes(self) -> bool:
        return bool(self.written) or self.saved != self.before

    def applied_to(self, base: "Checkpoint", spool: Spool) -> "Checkpoint":
        """Return `base` with the changes that led to this checkpoint. What was only inherited is left out."""
        saved = dict(base.saved)
        for name in {*self.before, *self.saved}:
            below, before, after = saved.get(name), self.before.get(name), self.saved.get(name)
            if after is None:
                saved.pop(name, None)
            elif below is before or after.copies is None:
                saved[name] = after if after is not before else below or after
            elif after is not before or (below is None and name in self.written):
                written = self.written.get(name, frozenset())
                saved[name] = _merged(below or Saved(()), before or Saved(()), after, written, spool)
        return Checkpoint(saved, {*base.jobs, *self.jobs}, base.saved, self.written)


def _merged(below: Saved, before: Saved, after: Saved, written: Written, spool: Spool) -> Saved:
    """Return `below` with the differences between `before` and `after`."""
    copies = [each for each in below.copies or () if not before.has(each.record.address)]
    copies = [each for each in copies if not after.has(each.record.address)]
    streams = {address: each for address, each in below.streams.items() if not after.has(address)}
    for copy in after.copies or ():
        address = copy.record.address
        own = _own_rows(before, after, address, written)
        lower, earlier = below.copy_at(address), before.copy_at(address)
        fits = not copy.record.peers if lower is None else _have_same_rows(lower, copy)
        rows = below.raw_rows(address) if fits else iter(())
        is_redefined = earlier is None or earlier.record.target_spec != copy.record.target_spec
        record = copy.record if lower is None or is_redefined or not fits else lower.record
        copies.append(with_rows(record, rows, own, spool))
        if (stream := after.streams.get(address)) is not None:
            streams[address] = stream.applied_to(below.streams.get(address), before.streams.get(address))
    is_rescaled = after.targets != before.targets or not below.copies
    return Saved(copies, streams=streams, targets=after.targets if is_rescaled else below.targets)


def _have_same_rows(one: SavedTable, other: SavedTable) -> bool:
    """Whether the rows of one table are valid in the other. Those of a global table have stamps."""
    return one.record.spec.keys == other.record.spec.keys and bool(one.record.peers) == bool(
        other.record.peers
    )


def _own_rows(
    before: Saved, after: Saved, table: TableAddress, written: Written
) -> dict[bytes, RawRow | None]:
    """Return the rows that were written between two states, with None for a deleted row."""
    old = {row[0]: item_in(row) for row in before.raw_rows(table)}
    own: dict[bytes, RawRow | None] = dict.fromkeys(written or ())
    for row in after.raw_rows(table):
        if old.pop(row[0], None) != item_in(row) or written is None or row[0] in written:
            own[row[0]] = row
    return own | dict.fromkeys(old)
