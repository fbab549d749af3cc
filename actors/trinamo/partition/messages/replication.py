"""Requests to a partition of a global table, and their answers (docs/design/regions.md)."""

from trinamo.base import immutable
from trinamo.partition.messages.requests import (
    Done,
    PartitionRequest,
    WholePartitionRequest,
    Write,
    are_in_range,
)
from trinamo.wire import Message

StampedRow = tuple[bytes, int, bytes | None, bytes]
"""The key, the size and the bytes of an item, None if it is deleted, and its stamp, b"" if it has none."""


@immutable
class JournalWrite(Write):
    """Write items in the journal of a strong table, for a request to `region`."""

    WIRE = "replication.journal_write"
    region: str


@immutable
class Replicated(Message):
    """`complete` is false if the request must be sent again. `applied` are the positions of the rows that won now, each with
    the larger of the item's two sizes. With `return_old`, `replaced` has the size and the bytes of each one's old item."""

    WIRE = "replication.replicated"
    complete: bool
    applied: tuple[tuple[int, int], ...] = ()
    replaced: tuple[tuple[int, bytes | None], ...] = ()


@immutable
class Replicate(PartitionRequest[Replicated]):
    """Write those rows of the member `sender` whose stamps are greater than the partition's own.

    If the rows fill a new table, `copied_at_us` is the stable time of their source. Otherwise stable rows are ignored.
    """

    WIRE = "replication.replicate"
    sender: str
    rows: tuple[StampedRow, ...]
    copied_at_us: int | None = None
    return_old: bool = False

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return all(start <= row[0] and (not end or row[0] < end) for row in self.rows)

    def adds_data(self) -> bool:
        return any(row[2] is not None for row in self.rows)


@immutable
class SaveResync(PartitionRequest[Done]):
    """Store how far the resync of the member `peer` has come, unless that is no longer `expected`.

    With `skip_to`, its cursor moves to that entry as well: the peer is detached from the feed.
    """

    WIRE = "replication.save_resync"
    peer: str
    expected: bytes | None
    resync: bytes
    skip_to: int = 0


@immutable
class StampsDropped(Message):
    """`rest` is the key at which to continue, None at the end."""

    WIRE = "replication.stamps_dropped"
    rest: bytes | None


@immutable
class DropStamps(PartitionRequest[StampsDropped]):
    """Remove the next stamps from `start` on that are stable by the partition's own settings."""

    WIRE = "replication.drop_stamps"
    start: bytes


@immutable
class RaiseExpiryFloor(PartitionRequest[Done]):
    """Stamp all later expiries after `time_us`. Every member must have all writes of users up to that time."""

    WIRE = "replication.raise_expiry_floor"
    time_us: int


@immutable
class StampedRows(Message):
    """Rows in the order of their keys. `rest` is the key at which to continue, None at the end of the range."""

    WIRE = "replication.stamped_rows"
    rows: tuple[StampedRow, ...]
    rest: bytes | None


@immutable
class ReadStamped(WholePartitionRequest[StampedRows]):
    """Read the next items and tombstones from `start` on, with their stamps."""

    WIRE = "replication.read_stamped"
    start: bytes


@immutable
class Received(Message):
    """The writes that a partition has taken from one Region, and their write units.

    `latency_us` is the sum of the times from each write to its arrival, `last_latency_us` that of the last one.
    """

    WIRE = "replication.received"
    writes: int = 0
    units: int = 0
    latency_us: int = 0
    last_latency_us: int = 0


@immutable
class LostWrite(Message):
    """A write of this Region at `time_us` that was overwritten by one of `winner`, which had not seen it.

    `item` is None for a delete, and b"" if it was too large to be kept. So is `winning_item`. If `winner` is a member and
    not a Region (`eu-west-1/7`), nothing won: that member made the write, and was removed at `winning_time_us` without having
    delivered it.
    """

    WIRE = "replication.lost_write"
    key: bytes
    time_us: int
    item: bytes | None
    winner: str
    winning_time_us: int
    winning_item: bytes | None

    @property
    def is_undelivered(self) -> bool:
        """Whether the write was lost with its replica."""
        return "/" in self.winner


@immutable
class Stamps(Message):
    """For each key, its stamp or b"", and whether it has an item."""

    WIRE = "replication.stamps"
    found: tuple[tuple[bytes, bool], ...]


@immutable
class ReadStamps(PartitionRequest[Stamps]):
    """Read the stamps of some keys."""

    WIRE = "replication.read_stamps"
    keys: tuple[bytes, ...]

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return are_in_range(self.keys, start, end)


@immutable
class RecordUndelivered(PartitionRequest[Done]):
    """Count rows as lost with the member `sender` at `time_us`. Rows must come in the order of their keys, and count once."""

    WIRE = "replication.record_undelivered"
    sender: str
    time_us: int
    rows: tuple[StampedRow, ...]


@immutable
class ReplicationState(Message):
    """By Region: for how long the oldest write has waited to be sent there, and what was received from there.

    `lost` is the number of lost writes, and `last_lost` are the last ones.
    """

    WIRE = "replication.state"
    lags_s: dict[str, float]
    received: dict[str, Received]
    lost: int
    last_lost: tuple[LostWrite, ...]


@immutable
class ReadReplication(PartitionRequest[ReplicationState]):
    """Read the state of replication, with up to `lost_max` lost writes."""

    WIRE = "replication.read_state"
    lost_max: int = 0
