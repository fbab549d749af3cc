"""The interface of streams: their shards, and the changes in a shard."""

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from trinamo.model.streams.stream_records import StreamChange
from trinamo.model.streams.streams import Position, Shard, ShardId, Stream, StreamName


class ShardSlice(NamedTuple):
    """Some changes of a shard, in order. `rest` is the position at which to continue, None at the end of a closed shard.

    `caught_up` is true if the reader has seen every change so far.
    """

    changes: Sequence[StreamChange]
    rest: Position | None
    caught_up: bool


class Streams(Protocol):
    """All streams that can be read, including those that were disabled within the last day."""

    def now_ms(self) -> int:
        """Return the present time in milliseconds since 1970."""
        ...

    def admit(self, stream: Stream, id: ShardId) -> None:
        """Count a GetRecords request of a shard. In realistic mode raises `stream_limit_exceeded` if there are too many."""
        ...

    async def every(self, account: str, region: str) -> Sequence[Stream]:
        """Return all streams of an account in a Region, in ascending order of their ARNs."""
        ...

    async def find(self, name: StreamName) -> Stream | None:
        """Return a stream, None if there is none."""
        ...

    async def shards(self, stream: Stream) -> Sequence[Shard]:
        """Return the shards of a stream as they are now, in ascending order of their ids."""
        ...

    async def shard(self, stream: Stream, id: ShardId) -> Shard | None:
        """Return one shard, None if there is none."""
        ...

    async def first_since(self, stream: Stream, id: ShardId, time_s: float) -> Position:
        """Return the position of the first change at or after a time. If there is none yet, return the next position."""
        ...

    async def read(
        self, stream: Stream, id: ShardId, start: Position, *, count_max: int, size_max: int
    ) -> ShardSlice:
        """Read changes from a position on: at most `count_max` changes, and about `size_max` bytes.

        The slice may end earlier, even if more changes follow. Raises `shard_not_found`, `trimmed_data_access`.
        """
        ...
