"""Requests for a partition's change feed and its consumers' cursors, and their answers."""

from trinamo.base import immutable
from trinamo.partition.messages.requests import Done, PartitionRequest, WholePartitionRequest
from trinamo.wire import Message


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
class HoldStream(PartitionRequest[Done]):
    """Keep the records from `entry` on for a few seconds, even beyond the bound on size. None ends the reader's hold."""

    WIRE = "partition.hold_stream"
    reader: str
    entry: int | None


@immutable
class AdvanceCursors(PartitionRequest[Done]):
    """Move cursors forward, and trim the records of entries before `trim_below` that no consumer needs.

    Cursors of consumers that the partition no longer has stay where they are. `shards` are the shards to delete. Each is
    identified by the last entry before it. With `for_size`, the cursor of the streams passes no hold.
    """

    WIRE = "partition.advance_cursors"
    positions: dict[str, int]
    trim_below: int = 0
    shards: tuple[int, ...] = ()
    for_size: bool = False
