"""What a restore of a snapshot writes into the members of a global table (docs/design/regions.md).

1. Members are copied one after another, and a job may write meanwhile. Only the member that has made a write sends it. So each
   also gets its own writes from the copies of the others.
2. A snapshot may be from a later time than the restore, since users move the clock. Stamps raise the clocks of partitions, and
   with them the times in streams and in the history. So all stamps are moved back, by the same amount.
3. A snapshot is taken again if the stable time moves meanwhile.
4. A member that is restored alone is a plain table, as after a restore on AWS: it may have items whose tombstones are gone.
"""

from collections.abc import Iterator, Sequence
from typing import Protocol

import attrs
import trio

from trinamo.cluster.records import GlobalMember, TableRecord
from trinamo.partition.messages.replication import StampedRow
from trinamo.partition.state.stamps import earlier_stamp, is_from, time_of


class MemberCopy(Protocol):
    """The part of `TableCopy` that is used here."""

    @property
    def record(self) -> TableRecord: ...

    def stamped_rows(self) -> Iterator[tuple[StampedRow, ...]]: ...


class RestoredGroup:
    """The copies of the members of one global table, which is restored with the id `group`."""

    def __init__(self, group: str, copies: Sequence[MemberCopy]) -> None:
        self._group = group
        self._copies = copies
        self._ahead_us = 0

    def __repr__(self) -> str:
        return f"<RestoredGroup {self._group} of {len(self._copies)}>"

    async def move_back_to(self, now_us: int) -> None:
        """Find by how much the stamps must be moved back, so that none is later than `now_us`. Raises `StorageError`."""
        for copy in self._copies:
            assert copy.record.member is not None
            last_us = copy.record.member.replication.stable_us
            for rows in copy.stamped_rows():
                last_us = max([last_us, *(time_of(row[3]) for row in rows if row[3])])
                await trio.lowlevel.checkpoint()
            self._ahead_us = max(self._ahead_us, last_us - now_us)

    def member(self, old: GlobalMember) -> GlobalMember:
        """Return a member as it is restored."""
        stable_us = max(0, old.replication.stable_us - self._ahead_us)
        replication = attrs.evolve(old.replication, stable_us=stable_us)
        return attrs.evolve(old, group=self._group, replication=replication, leaving=False)

    def rows(self, own: MemberCopy) -> Iterator[list[StampedRow]]:
        """Yield the rows for the table of one copy, in slices that are in the order of their keys."""
        assert own.record.member is not None
        replication = own.record.member.replication
        for rows in own.stamped_rows():
            yield list(map(self._moved_back, rows))
        for other in self._copies:
            for rows in () if other is own else other.stamped_rows():
                written = (row for row in rows if is_from(row[3], replication.origin))
                yield [self._moved_back(row) for row in written if time_of(row[3]) > replication.stable_us]

    def _moved_back(self, row: StampedRow) -> StampedRow:
        return (*row[:3], earlier_stamp(row[3], self._ahead_us)) if self._ahead_us and row[3] else row
