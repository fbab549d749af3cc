"""Requests that fill a GSI or wait for it, and their answers."""

from trinamo.base import immutable
from trinamo.partition.messages.requests import PartitionRequest, WholePartitionRequest
from trinamo.wire import Message


@immutable
class IndexChangesApplied(Message):
    """The last entry of the source whose changes are applied. If it is not `up_to`, the request had no effect."""

    WIRE = "partition.index_changes_applied"
    position: int


@immutable
class ApplyIndexChanges(WholePartitionRequest[IndexChangesApplied]):
    """Apply changes to a partition of a global index, or to one that a split creates.

    They come from one partition of the table, the source.

    `changes` are derived from the source's log entries after `after` and up to `up_to`, as (key, size, entry bytes or
    None). There may be none. The request has no effect if the last applied range did not end at `after`, or if a split
    copies the partition too slowly. If the source is `splitting` into this partition, the changes are copies of its items.
    """

    WIRE = "partition.apply_index_changes"
    source: str
    after: int
    up_to: int
    changes: tuple[tuple[bytes, int, bytes | None], ...]
    splitting: bool = False
    stamps: tuple[tuple[bytes, bytes], ...] = ()
    """The keys and stamps of those copies that have one."""


@immutable
class BackfillProgress(Message):
    """The records are committed. `rest` is the key at which to continue, None at the end."""

    WIRE = "partition.backfill_progress"
    rest: bytes | None


@immutable
class Backfill(PartitionRequest[BackfillProgress]):
    """Add backfill records of the next items from `start` on to the feed, as these are when the records are committed.

    The records are for a `split` or for an `index`, by its name as a consumer. The partition remembers which items have a
    record for a split, and skips them. A split gives the `end` of its items, since the partition's range may have ended
    before them already. Then nobody serves them until they are copied, so the request is `urgent`.
    """

    WIRE = "partition.backfill"
    start: bytes
    split: str = ""
    index: str = ""
    end: bytes | None = None
    urgent: bool = False

    def adds_data(self) -> bool:
        return not self.urgent


@immutable
class IndexCaughtUp(Message):
    """True if the index caught up before the deadline."""

    WIRE = "partition.index_caught_up"
    in_time: bool


@immutable
class WaitForIndex(WholePartitionRequest[IndexCaughtUp]):
    """Wait until a global index has applied all changes that are committed now (docs/design/routing.md, rule 5).

    `index` may also name another Region of a global table (`Replication.synced_name`).
    """

    WIRE = "partition.wait_for_index"
    index: str
