"""Requests to a replica, and their answers.

Every request has the epoch of the partition as the sender knows it. A replica refuses a request with another epoch, or
with keys outside its range. Keys are those of `trinamo.model.tables.keys`, or any bytes in the system partition. Items
are encoded bytes, which only evaluation decodes.
"""

import enum
from typing import ClassVar, Final, TypeVar

from trinamo.actor import Request
from trinamo.base import immutable
from trinamo.model.indexes.indexes import IndexKey
from trinamo.partition.messages.shards import ShardRecord
from trinamo.wire import Message

R = TypeVar("R", bound=Message)


@immutable
class PartitionRequest(Request[R]):
    """A request to one partition. By default only the leader may answer it."""

    IDEMPOTENT: ClassVar[bool] = True
    """Whether the request may be executed twice, so that it is sent again if its answer is lost."""

    epoch: int

    def needs_leader(self) -> bool:
        """Return whether only the leader may answer. Otherwise any replica answers from its applied state."""
        return True

    def needed_entry(self) -> int:
        """Return the log entry that any replica except the leader must have applied to answer."""
        return 0

    def needs_all_writes(self) -> bool:
        """Return whether this is a client's strong read, which only the open journal of a strong table may answer."""
        return False

    def fits_range(self, start: bytes, end: bytes) -> bool:
        """Return whether all keys of the request are in the range [start, end). The end b"" means no end."""
        return True

    def adds_data(self) -> bool:
        """Return whether the request is refused when the disk is almost full. Deletes are still accepted then."""
        return False


@immutable
class WholePartitionRequest(PartitionRequest[R]):
    """A request about all items of a partition. The sender knows that its range of keys ends at `end`.

    The partition refuses it if a split has ended the range earlier, since another partition has the other items. With the
    `end` None, the sender only wants the items that this partition still has.
    """

    end: bytes | None

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return self.end is None or not end or (bool(self.end) and self.end <= end)


def are_in_range(keys: "tuple[bytes, ...]", start: bytes, end: bytes) -> bool:
    """Return whether all keys are in the range [start, end). The end b"" means no end."""
    for key in keys:  # noqa: SIM110  # every read passes here, and this is faster
        if key < start or (end and key >= end):
            return False
    return True


class WriteKind(enum.IntEnum):
    """The kinds of writes. A CHECK evaluates its condition and changes nothing; only transactions have it."""

    PUT = 0
    DELETE = 1
    UPDATE = 2
    CHECK = 3


PUT: Final = WriteKind.PUT  # for every write: members of an enum are slow to look up


@immutable
class ExpressionText(Message):
    """An expression that was checked. `values` are its values, encoded as an item; b"" for none."""

    WIRE = "partition.expression"
    text: str
    names: dict[str, str] | None
    values: bytes


@immutable
class ItemWrite(Message):
    """One write. A PUT has `item` and its `size`; an UPDATE has the attributes of the key in `item`.

    An UPDATE is refused if the item becomes too large.
    """

    WIRE = "partition.item_write"
    kind: WriteKind
    key: bytes
    item: bytes
    size: int
    condition: ExpressionText | None = None
    update: ExpressionText | None = None
    return_old: bool = False
    index_keys: tuple[IndexKey, ...] = ()
    """The key attributes of indexes, whose types an UPDATE must respect."""


@immutable
class WriteError(Message):
    """An error of the API that the evaluation of a write raised."""

    WIRE = "partition.write_error"
    code: str
    text: str


@immutable
class WriteResult(Message):
    """The result of one write. `Written` in `trinamo.gateway.database` explains the fields."""

    WIRE = "partition.write_result"
    condition_met: bool
    old_size: int
    new_size: int
    old: bytes | None = None
    error: WriteError | None = None
    collection_size: int | None = None


@immutable
class WriteResults(Message):
    """The results of a request's writes, in their order."""

    WIRE = "partition.write_results"
    results: tuple[WriteResult, ...]


@immutable
class Write(PartitionRequest[WriteResults]):
    """Write items, each atomically by itself."""

    WIRE = "partition.write"
    IDEMPOTENT = False
    writes: tuple[ItemWrite, ...]

    def fits_range(self, start: bytes, end: bytes) -> bool:
        for write in self.writes:  # noqa: SIM110  # every write passes here, and this is faster
            if write.key < start or (end and write.key >= end):
                return False
        return True

    def adds_data(self) -> bool:
        return any(write.kind is not WriteKind.DELETE for write in self.writes)


@immutable
class Found(Message):
    """Stored values (`trinamo.partition.state.stored`), in the order of the requested keys; only the first ones if they are large."""

    WIRE = "partition.found"
    values: tuple[bytes | None, ...]


@immutable
class Get(PartitionRequest[Found]):
    """Read items by key. With `lag_s`, return them as they were that many seconds ago.

    Unless `strong`, any replica answers that has applied the log entry `after`. No state before that entry is returned.
    `consistent` says that a client has asked for a strong read.
    """

    WIRE = "partition.get"
    keys: tuple[bytes, ...]
    strong: bool = True
    lag_s: float = 0.0
    after: int = 0
    consistent: bool = False

    def needs_all_writes(self) -> bool:
        return self.consistent

    def needs_leader(self) -> bool:
        return self.strong

    def needed_entry(self) -> int:
        return self.after

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return are_in_range(self.keys, start, end)


@immutable
class Rows(Message):
    """Keys and stored values in the order of reading. `done` is true at the end of the range.

    If whole items were read through an index, the values are those of the items, and `sizes` are those of the entries.
    """

    WIRE = "partition.rows"
    rows: tuple[tuple[bytes, bytes], ...]
    done: bool
    sizes: tuple[int, ...] = ()


@immutable
class Read(PartitionRequest[Rows]):
    """Read the next rows of the key range [start, end), up to the limits of one request. The end b"" means no end.

    `index` is the number of a local index from 1, or 0 for the items themselves. Reading an index returns its entries,
    or their items if `whole`. `size_max` limits the total size of entries and items. `strong`, `lag_s`, `after` and
    `consistent` are as in `Get`.
    """

    WIRE = "partition.read"
    start: bytes
    end: bytes
    count_max: int
    size_max: int
    forward: bool = True
    strong: bool = True
    lag_s: float = 0.0
    index: int = 0
    whole: bool = False
    after: int = 0
    consistent: bool = False

    def needs_all_writes(self) -> bool:
        return self.consistent

    def needs_leader(self) -> bool:
        return self.strong

    def needed_entry(self) -> int:
        return self.after

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return self.start >= start and (not end or (bool(self.end) and self.end <= end))


@immutable
class Nearest(Message):
    """Entries of a vector index as (rank, key), the nearest first. `rest` is the key at which to continue, None at the end."""

    WIRE = "partition.nearest"
    found: tuple[tuple[float, bytes], ...]
    rest: bytes | None


@immutable
class VectorQuery(Message):
    """A packed vector (`trinamo.model.values.vectors`), and how the vectors in `attribute` are compared with it.

    `searched` are the attributes of the SearchSchema, which the condition may use.
    """

    WIRE = "partition.vector_query"
    attribute: str
    function: str
    searched: tuple[str, ...]
    vector: bytes
    condition: ExpressionText | None = None


@immutable
class SearchEntries(PartitionRequest[Nearest]):
    """Find the nearest entries in the first part of the key range [start, end). The end b"" means no end.

    Only entries with a rank below `rank_max` are returned (`trinamo.partition.reads.vector_ranks`).
    """

    WIRE = "partition.search_entries"
    start: bytes
    end: bytes
    count_max: int
    rank_max: float
    query: VectorQuery

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return self.start >= start and (not end or (bool(self.end) and self.end <= end))


@immutable
class ItemCounts(Message):
    """The numbers and sizes of items and index entries, in the order of `trinamo.partition.state.item_counts`."""

    WIRE = "partition.item_counts"
    counts: tuple[int, ...]


@immutable
class CountItems(WholePartitionRequest[ItemCounts]):
    """Count the items and the entries of each local index."""

    WIRE = "partition.count_items"
    strong: bool = True

    def needs_leader(self) -> bool:
        return self.strong


@immutable
class CompareAndSwapResult(Message):
    """Whether the keys had the expected values. Only then were the new values written."""

    WIRE = "partition.compare_and_swap_result"
    done: bool


@immutable
class CompareAndSwap(PartitionRequest[CompareAndSwapResult]):
    """Write several values in one log entry, if every key of `expected` has the value there, None for no value.

    Every change of the catalog is one of these.
    """

    WIRE = "partition.compare_and_swap"
    IDEMPOTENT = False
    expected: tuple[tuple[bytes, bytes | None], ...]
    writes: tuple[tuple[bytes, bytes | None], ...]


# The change feed


@immutable
class Done(Message):
    """The request is committed and applied."""

    WIRE = "partition.done"


@immutable
class Configure(PartitionRequest[Done]):
    """Set the settings of the partition (`trinamo.partition.state.settings`), unless it has the same or newer ones."""

    WIRE = "partition.configure"
    settings: bytes


@immutable
class FeedRows(Message):
    """Records as (log index, number within the entry, encoded change), in order.

    `rest` is the place at which to continue. The records of entries before `first_kept` were trimmed.
    """

    WIRE = "partition.feed_rows"
    rows: tuple[tuple[int, int, bytes], ...]
    rest: tuple[int, int]
    first_kept: int


@immutable
class ReadFeed(PartitionRequest[FeedRows]):
    """Read the committed records of the change feed from the place (index, number) on."""

    WIRE = "partition.read_feed"
    index: int
    number: int
    count_max: int
    size_max: int


@immutable
class ReadCursors(WholePartitionRequest["Cursors"]):
    """Read the cursors of the feed's consumers. In a partition of an index, these are the positions of its sources."""

    WIRE = "partition.read_cursors"
    end: bytes | None = None


@immutable
class Cursors(Message):
    """The positions of cursors by name. `committed` is the last committed entry, `recorded` the last one with a record."""

    WIRE = "partition.cursors"
    positions: dict[str, int]
    committed: int
    recorded: int = 0
    clock: int = 0
    """The last hybrid timestamp."""


@immutable
class AdvanceCursors(PartitionRequest[Done]):
    """Move cursors forward, and trim the records of entries before `trim_below` that no consumer needs.

    Cursors of consumers that the partition no longer has stay where they are. `shards` are the shards to delete. Each is
    identified by the last entry before it.
    """

    WIRE = "partition.advance_cursors"
    positions: dict[str, int]
    trim_below: int = 0
    shards: tuple[int, ...] = ()


@immutable
class Roll(PartitionRequest[Done]):
    """Close the shard that began after the entry `after`, and open its child. Do nothing if it is already closed."""

    WIRE = "partition.roll"
    after: int


@immutable
class ShardList(Message):
    """The shards of a stream, in order. Changes before the entry `trim_horizon` were removed; `applied` is the last entry."""

    WIRE = "partition.shards_found"
    shards: tuple[ShardRecord, ...]
    trim_horizon: int
    applied: int


@immutable
class ReadShards(WholePartitionRequest[ShardList]):
    """Read the shards of the stream with this label."""

    WIRE = "partition.read_shards"
    label: str


@immutable
class TimestampPosition(Message):
    """A place in the change feed."""

    WIRE = "partition.timestamp_position"
    index: int
    number: int


@immutable
class SeekTimestamp(PartitionRequest[TimestampPosition]):
    """Find the first change made at this hybrid timestamp or later, or the place of the next change if there is none."""

    WIRE = "partition.seek_timestamp"
    clock: int


@immutable
class ShardRows(Message):
    """Changes of a shard, as in `FeedRows`. `ended`: the shard has no more changes. Not `found`: there is no such shard."""

    WIRE = "partition.shard_rows"
    rows: tuple[tuple[int, int, bytes], ...]
    rest: tuple[int, int]
    trim_horizon: int
    ended: bool
    found: bool = True


@immutable
class ReadShard(WholePartitionRequest[ShardRows]):
    """Read the changes of a shard from the place (index, number) on.

    The shard is that of the stream `label` that began at `began_ms`.
    """

    WIRE = "partition.read_shard"
    label: str
    began_ms: int
    index: int
    number: int
    count_max: int
    size_max: int
    strong: bool = True

    def needs_leader(self) -> bool:
        return self.strong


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
class DeleteExpiredResult(Message):
    """The items are deleted, except those in `kept`, which have not expired or may not be deleted yet."""

    WIRE = "partition.expired"
    kept: tuple[bytes, ...]
    lagging_index: str | None = None
    """The id of a global index that lags so much that no item may be deleted."""
    deleted: int = 0


@immutable
class DeleteExpired(PartitionRequest[DeleteExpiredResult]):
    """Delete those of the items in `keys` that have expired (`trinamo.partition.evaluation.expiry`).

    Keys that another partition has taken over are ignored.
    """

    WIRE = "partition.expire"
    keys: tuple[bytes, ...]


@immutable
class IndexCaughtUp(Message):
    """True if the index caught up before the deadline."""

    WIRE = "partition.index_caught_up"
    in_time: bool


@immutable
class WaitForIndex(WholePartitionRequest[IndexCaughtUp]):
    """Wait until a global index has applied all changes that are committed now (docs/design/routing.md, rule 10).

    `index` may also name another Region of a global table (`Replication.synced_name`).
    """

    WIRE = "partition.wait_for_index"
    index: str
