"""The fault `short_pages` for GetRecords and DescribeStream.

A reader of a stream also polls idle shards. So the fault counts only the pages that it has shortened.
"""

from collections.abc import Iterable, Sequence
from typing import Final

import attrs
import orjson

from trinamo.faults import Fault
from trinamo.gateway.database import Streams
from trinamo.gateway.database.streams import ShardSlice
from trinamo.model.streams.stream_records import stream_record
from trinamo.model.streams.streams import Position, Shard, ShardId, Stream, StreamName

PAGED_OPERATIONS: Final = ("GetRecords", "DescribeStream")


@attrs.define
class StreamPage:
    """The page of one request, which a fault ends early."""

    fault: Fault
    is_shortened: bool = False
    _count: int = 0
    _size: int = 0

    def take(self, sizes: Iterable[int]) -> int:
        """Add records or shards of these sizes until the page is full. Return how many were added."""
        fields, before = self.fault.fields, self._count
        for size in sizes:
            if self._count == fields.get("items") or self._size > fields.get("bytes", self._size):
                self.is_shortened = True
                break
            self._count, self._size = self._count + 1, self._size + size
        return self._count - before

    def with_fewer_shards(self, answer: bytes) -> bytes:
        """Return the response of DescribeStream, with the shards that fit."""
        tree = orjson.loads(answer)
        description = tree.get("StreamDescription", {})
        shards = description.get("Shards") or []
        count = self.take(len(orjson.dumps(shard)) for shard in shards)
        if not self.is_shortened:
            return answer
        description |= {"Shards": shards[:count], "LastEvaluatedShardId": shards[count - 1]["ShardId"]}
        return orjson.dumps(tree)


@attrs.frozen
class FaultyStreams:
    """Ends the records of one GetRecords when its page is full."""

    _streams: Streams
    _page: StreamPage

    def now_ms(self) -> int:
        return self._streams.now_ms()

    def admit(self, stream: Stream, id: ShardId) -> None:
        self._streams.admit(stream, id)

    async def every(self, account: str, region: str) -> Sequence[Stream]:
        return await self._streams.every(account, region)

    async def find(self, name: StreamName) -> Stream | None:
        return await self._streams.find(name)

    async def shards(self, stream: Stream) -> Sequence[Shard]:
        return await self._streams.shards(stream)

    async def shard(self, stream: Stream, id: ShardId) -> Shard | None:
        return await self._streams.shard(stream, id)

    async def first_since(self, stream: Stream, id: ShardId, time_s: float) -> Position:
        return await self._streams.first_since(stream, id, time_s)

    async def read(
        self, stream: Stream, id: ShardId, start: Position, *, count_max: int, size_max: int
    ) -> ShardSlice:
        if (items := self._page.fault.fields.get("items")) is not None:
            count_max = min(count_max, items + 1)  # one more shows whether the page is shortened
        piece = await self._streams.read(stream, id, start, count_max=count_max, size_max=size_max)
        count = self._page.take(stream_record(stream, id, change).size for change in piece.changes)
        if count == len(piece.changes):
            return piece
        return ShardSlice(piece.changes[:count], piece.changes[count].position, caught_up=True)
