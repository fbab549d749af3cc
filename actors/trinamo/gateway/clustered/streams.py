"""Implements the streams of tables with the catalog and the partitions.

The catalog has the list of streams, and the leader of each partition has its shards. In settled mode the leader also
returns the records, so that a reader sees every write so far. In realistic mode any replica returns them, and may lack
the latest ones.
"""

import math
from collections.abc import Sequence
from typing import Final

from trinamo.access.caller_tables import CallerTables
from trinamo.cluster import PartitionRecord, Router, TableRecord
from trinamo.cluster.records import TableStream
from trinamo.gateway.clustered.records import TableRecords
from trinamo.gateway.clustered.replicas import Replicas
from trinamo.gateway.clustered.routing import retry_after_split
from trinamo.gateway.database import ShardSlice
from trinamo.model.requests.errors import shard_not_found, stream_limit_exceeded, trimmed_data_access
from trinamo.model.streams.stream_records import StreamChange
from trinamo.model.streams.streams import (
    Position,
    Shard,
    ShardId,
    Stream,
    StreamName,
    StreamStatus,
    read_shard_id,
)
from trinamo.model.tables.specs import TableStatus
from trinamo.partition.messages.shards import ShardRecord
from trinamo.partition.messages.streams import ReadShard, ReadShards, SeekTimestamp, ShardList
from trinamo.partition.state.feed import EXPIRED, HIDDEN, decode_change
from trinamo.world import Clock

READS_PER_SECOND_MAX: Final = 10  # DynamoDB: two readers of a shard, each five times a second


class ClusterStreams:
    """Implements `trinamo.gateway.database.Streams`."""

    def __init__(self, clock: Clock, records: TableRecords, router: Router, replicas: Replicas) -> None:
        self._clock = clock
        self._records = records
        self._view = records.view
        self._router = router
        self._replicas = replicas
        self._settled = records.settled
        self._streams: dict[StreamName, tuple[TableRecord, TableStream]] = {}
        self._version = -2  # the version of the view that `_streams` was made from
        self._reads: dict[tuple[str, ShardId], int] = {}  # of each shard, in the present second
        self._second_start = 0.0

    def __repr__(self) -> str:
        return f"<ClusterStreams {self._view!r}>"

    def now_ms(self) -> int:
        return int(self._clock.wall() * 1000)

    def admit(self, stream: Stream, id: ShardId) -> None:
        if self._settled:
            return
        now = self._clock.monotonic()
        if now - self._second_start >= 1:
            self._reads, self._second_start = {}, now
        self._reads[stream.arn, id] = reads = self._reads.get((stream.arn, id), 0) + 1
        if reads > READS_PER_SECOND_MAX:
            raise stream_limit_exceeded()

    async def every(self, account: str, region: str) -> Sequence[Stream]:
        await self._records.refresh()
        seen = self._records.seen_by(account, region)
        found = [_stream(*known, seen) for name, known in self._all().items() if name.address in seen]
        return sorted(found, key=lambda stream: stream.arn)

    async def find(self, name: StreamName) -> Stream | None:
        known = await self._find(name)
        if known is None:
            return None
        record, stream = known
        if self._settled and record.status is not TableStatus.ACTIVE:
            await self._records.wait_until_stable(record.address)
            record, stream = await self._find(name) or (record, stream)
        await self._replicas.receive(record)
        return _stream(record, stream, self._records.seen_by(*name.address[:2]))

    async def _find(self, name: StreamName) -> tuple[TableRecord, TableStream] | None:
        name = self._stored_name(name)
        known = self._all().get(name)
        if known is None or known[0].status is not TableStatus.ACTIVE or self._view.is_behind:
            await self._records.refresh()
            known = self._all().get(name)
        return known

    def _stored_name(self, stream: StreamName | Stream) -> StreamName:
        return StreamName(self._records.resolve(stream.address), stream.label)

    def _all(self) -> dict[StreamName, tuple[TableRecord, TableStream]]:
        """Return all streams that this node knows."""
        if self._version != self._view.version:
            self._streams = {
                StreamName(record.user_address, stream.label): (record, stream)
                for record in self._view.tables.values()
                if record.is_visible or record.is_retired
                for stream in record.streams
            }
            self._version = self._view.version
        return self._streams

    async def shards(self, stream: Stream) -> Sequence[Shard]:
        async def read() -> list[Shard]:
            return [shard for route in self._routes(stream) for shard in await self._shards_of(stream, route)]

        return sorted(await retry_after_split(read), key=lambda shard: shard.id)

    async def shard(self, stream: Stream, id: ShardId) -> Shard | None:
        async def read() -> list[Shard]:
            route = await self._route(stream, id)
            return [] if route is None else await self._shards_of(stream, route)

        return next((shard for shard in await retry_after_split(read) if shard.id == id), None)

    async def _shards_of(self, stream: Stream, route: PartitionRecord) -> list[Shard]:
        request = ReadShards(route.epoch, self._end(stream, route), stream.label)
        found = await self._router.call(route, request)
        return [_shard(record, route, found) for record in found.shards]

    async def first_since(self, stream: Stream, id: ShardId, time_s: float) -> Position:
        async def read() -> Position:
            route = await self._existing_route(stream, id)
            first = self._router.timeline.first_at(math.ceil(time_s * 1_000_000), id.began_ms * 1000)
            request = SeekTimestamp(route.epoch, max(0, first))
            found = await self._router.call(route, request)
            return Position(found.index + route.log_offset, found.number)

        return await retry_after_split(read)

    async def read(
        self, stream: Stream, id: ShardId, start: Position, *, count_max: int, size_max: int
    ) -> ShardSlice:
        return await retry_after_split(lambda: self._read(stream, id, start, count_max, size_max))

    async def _read(
        self, stream: Stream, id: ShardId, start: Position, count_max: int, size_max: int
    ) -> ShardSlice:
        route = await self._existing_route(stream, id)
        offset = route.log_offset
        entry, number = max(0, start.entry - offset), start.number
        request = ReadShard(
            route.epoch,
            self._end(stream, route),
            stream.label,
            id.began_ms,
            entry,
            number,
            count_max,
            size_max,
            strong=self._settled,
        )
        found = await (self._router.call if self._settled else self._router.call_any)(route, request)
        if not found.found:
            if self._settled:
                raise shard_not_found()
            return ShardSlice((), start, caught_up=True)  # a replica that lags may not have the shard yet
        if entry < found.trim_horizon:
            raise trimmed_data_access()
        changes = [
            (Position(index + offset, number), decode_change(record)) for index, number, record in found.rows
        ]
        shown = [
            StreamChange(
                position,
                self._router.timeline.wall_of(change.clock),
                change.key,
                change.old,
                change.new,
                change.old_size,
                change.new_size,
                change.reason == EXPIRED,
            )
            for position, change in changes
            if change.reason not in HIDDEN
        ]
        rest = None if found.ended else Position(found.rest[0] + offset, found.rest[1])
        return ShardSlice(shown, rest, caught_up=not found.rows)

    async def _existing_route(self, stream: Stream, id: ShardId) -> PartitionRecord:
        route = await self._route(stream, id)
        if route is None:
            raise shard_not_found()
        return route

    async def _route(self, stream: Stream, id: ShardId) -> PartitionRecord | None:
        """Return the partition of a shard. Only a current catalog may deny it: a consumer would take the shard for finished."""
        if all(route.partition != id.partition for route in self._routes(stream)):
            await self._records.refresh()
        return next((route for route in self._routes(stream) if route.partition == id.partition), None)

    def _routes(self, stream: Stream) -> Sequence[PartitionRecord]:
        known = self._all().get(self._stored_name(stream))
        return () if known is None else known[0].partitions

    def _end(self, stream: Stream, route: PartitionRecord) -> bytes | None:
        """Return the end of a partition's key range: a shard that a split has closed is shown only with both its children.

        None if the table is deleted, since a split in progress is not completed then.
        """
        known = self._all().get(self._stored_name(stream))
        is_deleted = known is None or known[0].is_retired or known[0].status is TableStatus.DELETING
        return None if is_deleted else route.end


def _stream(record: TableRecord, stream: TableStream, seen: CallerTables) -> Stream:
    return Stream(
        seen.as_seen(record.user_address),
        stream.label,
        stream.view,
        _status(record, stream),
        stream.created_at,
        record.spec.keys,
    )


def _status(record: TableRecord, stream: TableStream) -> StreamStatus:
    in_force = record.spec.stream_view is not None and record.spec.stream_label == stream.label
    if stream.disabled_at is None:
        enabled = in_force and record.status is not TableStatus.CREATING
        return StreamStatus.ENABLED if enabled else StreamStatus.ENABLING
    return StreamStatus.DISABLING if in_force else StreamStatus.DISABLED


def _shard(record: ShardRecord, route: PartitionRecord, found: ShardList) -> Shard:
    offset = route.log_offset
    start, next_position = Position(record.after + 1 + offset), Position(found.applied + 1 + offset)
    end = None if record.end is None else Position(record.end.entry + offset, record.end.number)
    return Shard(
        id=record.id_in(route.partition),
        parent=None if record.parent is None else read_shard_id(record.parent),
        start=start,
        end=end,
        trim_horizon=max(start, Position(found.trim_horizon + offset)),
        next_position=next_position if end is None else end.next,
    )
