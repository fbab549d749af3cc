"""Requests for the shards of a partition's stream, and their answers."""

from trinamo.base import immutable
from trinamo.partition.messages.requests import Done, PartitionRequest, WholePartitionRequest
from trinamo.partition.messages.shards import ShardRecord
from trinamo.wire import Message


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
