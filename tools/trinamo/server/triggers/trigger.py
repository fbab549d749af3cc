"""A trigger: reads the streams of a table, shard by shard, and calls its function with the records.

A trigger uses the streams API like any other client, and is affected by the same injected faults. It belongs to the
process, so it continues when nodes crash.

1. Parents before children: a shard is read only when its parent is finished. Other shards are read at the same time.
2. A stream that existed when the trigger was created is read from the starting position. Later streams are read from
   their beginning. With stored checkpoints, the starting position applies only to the first start.
3. If the table or its stream does not exist, the trigger waits for it. It also follows a table that is created again.
4. Under a frozen clock, ARNs and shard IDs repeat after a reset. So an open shard of our own nodes is read, even if a
   checkpoint says that the shard or its stream is finished.
"""

import math
from collections.abc import Callable
from contextlib import suppress
from enum import Enum, auto
from typing import Any, Final

import attrs
import trio

from trinamo.actor import keep_running
from trinamo.base.log import Logger
from trinamo.base.text import printable
from trinamo.model.requests.errors import ApiError
from trinamo.model.streams.streams import RETENTION_S
from trinamo.server.triggers.backlogs import Backlogs
from trinamo.server.triggers.blockages import blockage_text
from trinamo.server.triggers.checkpoints import FINISHED
from trinamo.server.triggers.consumer import Consumer
from trinamo.server.triggers.discards import DiscardedRecords
from trinamo.server.triggers.functions import Function
from trinamo.server.triggers.invoker import Invoker, Statistics
from trinamo.server.triggers.replay import Replay
from trinamo.server.triggers.shard_reader import (
    FAILURES_BEFORE_WARNING,
    WAIT_S,
    Pause,
    Progress,
    ReadFailures,
    ShardReader,
    Skipped,
    TriggerContext,
)
from trinamo.server.triggers.starting_position import last_skipped
from trinamo.server.triggers.stored_names import START_PREFIX
from trinamo.triggers import EventSourceMapping, StartingPosition
from trinamo.triggers.delivery import AT
from trinamo.world import move_on_at

POSITION_MAX_S: Final = 15.0  # longer than several elections
LOOK_MAX_S: Final = 0.5  # a test waits for this, and Alternator has hundreds of shards
DRAIN_CHECK_S: Final = 0.05  # failures do not wake a drain
DRAIN_FAILURES_MAX: Final = 4  # of reads in a row, which takes about a second

_NOT_FOUND: Final = "ResourceNotFoundException"
_DENIED: Final = ("AccessDeniedException", "UnrecognizedClientException", "ExpiredTokenException")

_log = Logger("trinamo.node")


class _End(Enum):
    """Why a trigger has left a stream."""

    FINISHED = auto()
    """The stream is disabled, and all its records were delivered."""
    REMOVED = auto()
    """A reset or restore has removed the stream, or another engine no longer finds it."""
    EXPIRED = auto()
    """The stream's retention ended before the trigger had read its end."""


@attrs.define
class _Stream:
    """The stream that a trigger is reading."""

    arn: str
    enabled_at: float
    """The last wall-clock time at which it was enabled, or else the time at which the trigger found it."""
    table_id: str | None = None
    shards: set[str] | None = None
    """The IDs in its last description, None before the first."""
    scope: trio.CancelScope = attrs.Factory(trio.CancelScope)


class Trigger:
    """Reads the streams of one table, one after the other. Its stream positions are stored under `name`."""

    def __init__(
        self,
        name: str,
        table: str,
        mapping: EventSourceMapping,
        function: Function,
        on_failure: Function | None,
        context: TriggerContext,
    ) -> None:
        self.name = name
        self.table = table
        self.mapping = mapping
        self.is_running = False
        self._before_stop: Callable[[], None] | None = None
        self._context = context
        self._start = START_PREFIX + table  # the key of a checkpoint; the name may later serve another table
        self._progress = Progress()
        self._skipped = Skipped()
        self._failures = ReadFailures(name, self._on_lasting_failure)
        self._invoker = Invoker(name, mapping, function, on_failure, context, self._progress.notify)
        self._scope = trio.CancelScope()
        self._has_loaded = False  # the discarded records of an earlier start
        self._positioned = trio.Event()
        self._skips = mapping.starting_position is StartingPosition.LATEST  # until it has its position
        self._pause = Pause(context.clock)
        self._streams_at_start: set[str] | None = None
        self._last_at_start: str | None = None
        self._idle_since = -1  # the last generation in which there was no stream or shard left to begin
        self._readers: dict[str, ShardReader] = {}
        self._stream: _Stream | None = None
        self._lacks_stream = False
        self._backlogs = context.hold_shard and Backlogs(name, context.hold_shard, context.clock)
        self._nursery: trio.Nursery | None = None
        self._replay: Replay | None = None  # the last one
        self._open_shards = 0  # the readers that have not reached the end of their shard

    def __repr__(self) -> str:
        return f"<Trigger {self.name} of {self.table} {self.statistics}>"

    @property
    def statistics(self) -> Statistics:
        """Counts of calls and records so far."""
        return self._invoker.statistics

    @property
    def discarded(self) -> list[DiscardedRecords]:
        """The discarded records that `replay` would deliver, in their batches."""
        return self._invoker.discards.batches()

    @property
    def is_idle(self) -> bool:
        """Whether it only waits for new records."""
        return all(reader.is_idle for reader in self._readers.values())

    def show(self) -> dict[str, Any]:
        """Return the name, the table, the counts, the last error, what blocks it, and what has no effect, as JSON."""
        counts = attrs.asdict(self.statistics) | attrs.asdict(self._skipped)
        return {
            "name": self.name,
            "table": self.table,
            **counts,
            "replayable": len(self._invoker.discards),
            "last_discarded": self._invoker.discards.show_last(),
            "last_error": self._invoker.last_error,
            "blocked": self._invoker.blockages.show(),
            "lacks_stream": self._lacks_stream,
            "enabled": self.mapping.enabled,
            "ignored": list(self.mapping.ignored),
        }

    def stop(self) -> None:
        """Stop calling the function. A call in progress is cancelled, and its records count as not processed."""
        self._announce_stop()
        self._scope.cancel()
        self._positioned.set()
        self._progress.notify()

    def _announce_stop(self) -> None:
        callback, self._before_stop = self._before_stop, None
        if callback is not None:
            callback()

    async def wait_positioned(self) -> None:
        """Return when the trigger is certain to read all later writes, even those of a later stream, or if it is stopped.

        If it cannot find the end of our own stream in time, it reads from the oldest record, so that no write is skipped.
        """
        clock = self._context.clock
        if (
            await move_on_at(clock, clock.monotonic() + POSITION_MAX_S, self._positioned.wait)
            or not self._skips
        ):
            return
        if self._context.remote is None:
            self._skips = False
            _log.warning(
                "trigger did not find the latest record; it begins with the oldest", trigger=self.name
            )
        else:
            _log.warning(
                "trigger did not find the latest record; it skips writes until it does", trigger=self.name
            )

    async def caught_up(self, timeout: float | None = None, *, allow_discards: bool = False) -> None:
        """Return when all changes written before this call have been processed or discarded.

        It raises the function's exception if the same records fail again and again. It also raises that exception, once,
        if records were discarded, unless `allow_discards` is true or `on_failure` has taken them. It raises the error of a
        URL that cannot be reached, and that of an upstream that keeps denying access to the stream. After `timeout`
        seconds, it raises `TimeoutError`, which names what blocks the trigger.
        """
        check_timeout(timeout)
        clock = self._context.clock
        if timeout is None:
            await self._catch_up()
        elif not await move_on_at(clock, clock.monotonic() + timeout, self._catch_up):
            raise TimeoutError(self._why_late(timeout))
        error, self._invoker.unreported = self._invoker.unreported, None
        if error is not None and not allow_discards:
            raise error

    async def replay(self) -> int:
        """Give the function each discarded record again, and return their number.

        If a call fails, its record stays discarded, and the function's exception is raised at the end.
        """
        replay = self._begin_replay()
        await replay.ended.wait()
        if replay.failure is not None:
            raise replay.failure.of_handler
        if replay.left:
            raise RuntimeError(f"the trigger {self.name} was stopped or reset during the replay")
        return replay.replayed

    def _begin_replay(self) -> Replay:
        """Return the replay in progress, or a new one. It ends with the trigger, and not with the request for it."""
        if self._replay is None or self._replay.ended.is_set():
            if self._nursery is None:
                raise RuntimeError(f"the trigger {self.name} is not running")
            self._replay = Replay()
            self._nursery.start_soon(self._replay.run, self._invoker.discards, self._invoker.redeliver)
        return self._replay

    def _why_late(self, seconds: float) -> str:
        """Return one line that says why the trigger has not caught up."""
        blockages = self._invoker.blockages
        unreadable = [each.last for each in self._read_failures() if each.count]
        if causes := [blockage_text(each) for each in blockages.show()]:
            cause = "; ".join(causes)
        elif records := sum(len(each.delivery.unfinished) for each in blockages.batches.values()):
            cause = f"its function has not finished {records:,} {'record' if records == 1 else 'records'}"
            cause += ": it may be slow, or may keep writing to its own table"
        elif unreadable:
            cause = f"it cannot read the stream: {unreadable[0]}"
        else:
            cause = "it is still reading the stream"
        return printable(f"the trigger {self.name} has not caught up within {seconds:g} s, because {cause}")

    async def _catch_up(self) -> None:
        clock, remote = self._context.clock, self._context.remote
        began = clock.monotonic()
        if self._context.wait_for_stream is not None:
            await self._context.wait_for_stream(self.table)
        await self._wait_idle()  # the responses to its reads also tell which engine this is
        if remote is not None and remote.delay_s() and not self._scope.cancel_called:
            # Until the engine has published all earlier changes, an empty read proves nothing.
            await clock.sleep_until(max(began + remote.delay_s(), clock.monotonic()))
            await self._wait_idle()

    async def _wait_idle(self) -> None:
        """Return when every shard has been read to its present end, by reads that began after this call."""
        earlier = {each: each.count + 1 for each in self._read_failures()}  # one request may be under way
        generation = self._read_again()
        self._invoker.retry_stuck()
        with self._progress.flushing(math.inf):
            while not self._scope.cancel_called and not self._was_idle_since(generation):
                for exception in self._invoker.stuck.values():
                    raise exception
                await self._progress.changed.wait()
                if self._context.remote is not None:
                    self._raise_denial(earlier)

    def _read_again(self) -> int:
        """End all pauses between reads, and return the generation of the next reads."""
        self._progress.generation += 1
        self._pause.end()
        for reader in self._readers.values():
            reader.wake()
        return self._progress.generation

    def _raise_denial(self, earlier: dict[ReadFailures, int]) -> None:
        """Raise the error of requests that are denied again and again, and more often than `earlier`."""
        for each in self._read_failures():
            lasts = each.count >= FAILURES_BEFORE_WARNING and each.count > earlier.get(each, 0)
            if lasts and each.last is not None and each.last.code in _DENIED:
                raise each.last

    def _read_failures(self) -> list[ReadFailures]:
        return [self._failures, *(reader.failures for reader in self._readers.values())]

    def _on_lasting_failure(self, failures: ReadFailures) -> None:
        """Warn once for all shards, since Alternator has hundreds."""
        if failures.count == FAILURES_BEFORE_WARNING and not any(
            each is not failures and each.count >= FAILURES_BEFORE_WARNING for each in self._read_failures()
        ):
            _log.warning("trigger cannot read the stream", trigger=self.name, reason=str(failures.last))
        self._progress.notify()

    def _was_idle_since(self, generation: int) -> bool:
        return self._idle_since >= generation and all(
            reader.idle_since >= generation for reader in self._readers.values()
        )

    # -- copies and resets. Users hold this object, so the methods for its package are private too. ------------

    def _is_starting(self) -> bool:
        """Whether it has yet to read its stored discarded records."""
        return self.mapping.enabled and not (self._has_loaded or self._scope.cancel_called)

    def _may_have_records(self, before: float) -> bool:
        """Whether it may have yet to process records from before a wall-clock time, and is free to do so."""
        if self._scope.cancel_called or self._context.is_held():
            return False
        times = (each.done_until for each in self._readers.values() if not each.finished)
        return min(times, default=-math.inf) < before

    async def _has_undelivered(self) -> bool:
        """Whether a reset now would drop records. It is False if the stream cannot be read in time."""
        if self._scope.cancel_called:
            return False
        clock = self._context.clock
        with clock.cancel_scope(clock.monotonic() + LOOK_MAX_S), suppress(ApiError):
            for reader in list(self._readers.values()):
                if await reader.has_undelivered():
                    return True
        return False

    async def _drain(self, before: float) -> None:
        """Process the records so far from before a wall-clock time. Wait for no window, and for no shard that keeps failing."""
        if not self._may_have_records(before):
            return
        clock, progress = self._context.clock, self._progress
        if self._context.wait_for_stream is not None:
            await self._context.wait_for_stream(self.table)
        earlier = {each: each.count for each in self._read_failures()}
        generation = self._read_again()
        with progress.flushing(before):
            while self._may_have_records(before) and not self._is_drained(generation, before):
                if any(
                    each.count - earlier.get(each, 0) > DRAIN_FAILURES_MAX for each in self._read_failures()
                ):
                    _log.warning(
                        "stopped waiting for a trigger that cannot read its stream", trigger=self.name
                    )
                    return
                await move_on_at(clock, clock.monotonic() + DRAIN_CHECK_S, progress.changed.wait)

    def _is_drained(self, generation: int, before: float) -> bool:
        failing = set(self._invoker.failed_calls)  # a test may want such records to exceed their maximum age
        if before == math.inf:  # the records behind them would be lost
            failing = set(filter(self._invoker.keeps_failing, failing))
        healthy = (reader for shard, reader in self._readers.items() if shard not in failing)
        has_all_shards = self._idle_since >= generation or bool(failing)  # children wait for a failing shard
        return has_all_shards and all(
            each.idle_since >= generation or each.done_until >= before for each in healthy
        )

    def _position(self, stream_arn: str, shard_id: str | None) -> str | None:
        """Implements `Consumer.position`."""
        if self._skips and not self._positioned.is_set():  # it will begin after the present records
            return FINISHED
        if self._stream is not None and self._stream.arn == stream_arn:
            if shard_id is None:
                return None
            if (reader := self._readers.get(shard_id)) is not None:
                batch = self._invoker.blockages.batches.get(shard_id)
                return reader.unprocessed_from(None if batch is None else batch.delivery)
        return self._context.checkpoints.known(self.name, shard_id or stream_arn)

    def _continue_from(self, statistics: Statistics, discarded: list[DiscardedRecords]) -> None:
        """Begin with a copy of the counts of an earlier trigger."""
        self._invoker.statistics = attrs.evolve(statistics)
        for batch in discarded:
            self._invoker.discards.add(batch)

    def _leave_removed_stream(self) -> None:
        """Drop the batches of the present stream if its table was replaced. The new table's stream may have the same ARN."""
        stream = self._stream
        if stream is not None and stream.table_id != self._context.table_id_of(self.table, stream.arn):
            stream.scope.cancel()
            self._invoker.forget_shards()  # `caught_up` may run before the readers have ended

    def _reread(self, table_id: str) -> None:
        """Drop the batches if they are from this table, and continue at the first unprocessed record of each shard."""
        if self._stream is not None and self._stream.table_id == table_id:
            self._drop_batches()

    def _interrupt(self) -> None:
        """Cancel the calls in progress before a reset removes this trigger. If the reset fails, they are repeated."""
        self._announce_stop()  # while its table still exists
        self._drop_batches()

    def _drop_batches(self) -> None:
        for shard, reader in self._readers.items():
            batch = self._invoker.blockages.batches.get(shard)
            reader.reread([] if batch is None else batch.delivery.unfinished)
        self._invoker.forget_shards()

    # -- streams ----------------------------------------------------------------------------------------------

    async def run(self) -> None:
        """Read the table's streams, one after the other, until stopped."""
        self.is_running = True
        try:
            with self._scope:
                await self._invoker.load_discards()
                self._has_loaded = True
                async with trio.open_nursery() as self._nursery:
                    await keep_running(f"trigger {self.name}", self._read_streams, self._context.clock)
        finally:
            self.is_running, self._nursery = False, None
            self._announce_stop()

    async def _read_streams(self) -> None:
        while True:
            stream_arn = await self._find_stream()
            if stream_arn is not None:
                self._lacks_stream = False
                await self._read_stream(stream_arn)
            else:
                if not self._skips:
                    self._positioned.set()
                await self._wait()

    async def _wait(self) -> None:
        remote = self._context.remote
        await self._pause.wait(WAIT_S if remote is None else remote.list_s)

    async def _find_stream(self) -> str | None:
        """Return the oldest stream of the table that is not finished, None if there is none now."""
        generation = self._progress.generation
        try:
            found = await self._list_streams()
            if self._streams_at_start is None:
                self._streams_at_start = set(found)
                self._last_at_start = found[-1] if found else None
            for stream_arn in found:
                if await self._read_checkpoint(stream_arn) != FINISHED:
                    return stream_arn
            if found and self._context.remote is not None and await self._reopen_latest(found):
                return None
            if found and self._context.remote is None and await self._has_open_shard(found[-1]):
                self._context.checkpoints.forget(self.name, [found[-1]])
                return found[-1]
            await self._store_start()  # all of a later stream is new
        except ApiError as error:
            if error.code != _NOT_FOUND:  # it may wait for its table for any time
                self._failures.record(error)
            return None
        self._failures.count = 0
        self._lacks_stream = True
        self._record_idle(generation)
        return None

    async def _list_streams(self) -> list[str]:
        """Return the ARNs of the table's streams, the oldest first. Raises `ApiError`."""
        try:
            streams = (await self._context.ask("ListStreams", {"TableName": self.table})).get("Streams") or ()
        except ApiError as error:
            if error.code != _NOT_FOUND:
                raise
            return []  # other engines say so if there is no table
        return [each["StreamArn"] for each in sorted(streams, key=lambda each: each.get("StreamLabel", ""))]

    async def _has_open_shard(self, stream_arn: str) -> bool:
        _, shards = await self._shards(stream_arn)
        return any(map(_is_open, shards))

    async def _reopen_latest(self, finished: list[str]) -> bool:
        """Return whether the table still writes to a finished stream. That stream is then read again.

        Alternator may keep the ARN when a stream is enabled again. And a stream that was not found has not ended.
        """
        table = (await self._context.ask("DescribeTable", {"TableName": self.table})).get("Table") or {}
        latest = table.get("LatestStreamArn")
        if latest not in finished or not (table.get("StreamSpecification") or {}).get("StreamEnabled"):
            return False
        self._context.checkpoints.forget(self.name, [str(latest)])
        return True

    def _record_idle(self, generation: int) -> None:
        self._idle_since = generation
        self._progress.notify()

    async def _read_stream(self, stream_arn: str) -> None:
        """Read a stream to its end, and record that end."""
        self._readers = {}
        stream = self._stream = _Stream(stream_arn, self._context.wall())
        end = _End.REMOVED  # if its scope is canceled
        with stream.scope:
            async with trio.open_nursery() as nursery:
                end = await self._follow(stream, nursery)
                nursery.cancel_scope.cancel()
        is_remote = self._context.remote is not None
        if is_remote:  # the next stream may have the same ARN and ids of shards
            self._context.checkpoints.forget(self.name, {*(stream.shards or ()), *self._readers})
            if stream.shards and self._streams_at_start is not None:
                self._streams_at_start.discard(stream_arn)
        self._stream, self._readers = None, {}
        self._invoker.forget_shards()
        # One of our streams that was removed is not marked as finished, because a new one may get its ARN.
        if is_remote or end is _End.FINISHED:
            await self._context.checkpoints.finish(self.name, stream_arn, self._wait)
        elif end is _End.EXPIRED:
            self._skipped.record_gap(self.name, stream_arn)
        elif stream.shards is None:  # a node with an old catalog may list it again
            await self._wait()

    async def _follow(self, stream: _Stream, nursery: trio.Nursery) -> _End:
        """Start a reader for each shard that appears, until the stream ends."""
        new = self._streams_at_start is None or stream.arn not in self._streams_at_start
        from_start = new or not self._skips
        old_shards: set[str] | None = set() if new else None  # they began before the trigger
        while not any(reader.lost_stream for reader in self._readers.values()):
            generation = self._progress.generation
            try:
                status, shards = await self._describe(stream)
                if old_shards is None:
                    old_shards = {shard["ShardId"] for shard in shards}
                if self._skips and await self._read_checkpoint(self._start) == FINISHED:
                    self._skips = False
                from_start = from_start or not self._skips
                waits = await self._read_shards(
                    stream.arn, shards, old_shards, nursery, from_start=from_start
                )
            except ApiError as error:
                if error.code == _NOT_FOUND:
                    if self._context.remote is not None:  # it may be the table's current stream
                        self._failures.record(error)
                    break
                self._failures.record(error)
                await self._wait()
                continue
            self._failures.count = 0
            from_start = True  # shards that appear from now on are children
            is_read = not waits and all(reader.finished for reader in self._readers.values())
            if status == "DISABLED" and is_read:
                return _End.FINISHED
            if new or stream.arn == self._last_at_start:
                await self._store_start()
            if not self._skips:
                self._positioned.set()
            # Another stream may follow. Only our own nodes are certain to end a disabled stream's shards.
            is_ending = status == "DISABLED" and self._context.remote is None
            if not waits and not is_ending:
                self._record_idle(generation)
            await self._hold_backlogs(shards)
            await self._wait()
        return self._end_of_missing(stream)

    async def _hold_backlogs(self, shards: list[dict[str, Any]]) -> None:
        """Keep the records that it has yet to process, unless a failing batch blocks their shard."""
        if self._backlogs is None:
            return
        invoker, unprocessed, waiting = self._invoker, {}, {}
        for shard in shards:
            id_, start = shard["ShardId"], shard["SequenceNumberRange"]["StartingSequenceNumber"]
            if (reader := self._readers.get(id_)) is None:
                waiting[id_] = shard.get("ParentShardId", ""), start
            elif reader.has_backlog and not reader.finished and not invoker.keeps_failing(id_):
                batch = invoker.blockages.batches.get(id_)
                unprocessed[id_] = (batch and batch.delivery.pending) or reader.position or start
        await self._backlogs.renew(unprocessed, waiting)

    async def _describe(self, stream: _Stream) -> tuple[str, list[dict[str, Any]]]:
        """Update what is known of the present stream, and return its status and shards."""
        asked_at = self._context.wall()
        status, shards = await self._shards(stream.arn)
        stream.table_id = stream.table_id or self._context.table_id_of(self.table, stream.arn)
        stream.shards = {shard["ShardId"] for shard in shards}
        if status == "ENABLED":
            stream.enabled_at = asked_at
        return status, shards

    def _end_of_missing(self, stream: _Stream) -> _End:
        """Our own streams are removed only while calls are held, and expire only a day after they were enabled."""
        if self._context.remote is not None or self._context.is_held():
            return _End.REMOVED
        return _End.EXPIRED if self._context.wall() - stream.enabled_at >= RETENTION_S else _End.REMOVED

    async def _store_start(self) -> None:
        """Record that the trigger has its starting position, so that a restart skips nothing more."""
        checkpoints = self._context.checkpoints
        if self.mapping.starting_position is StartingPosition.LATEST and checkpoints.is_stored:
            await checkpoints.write(self.name, self._start, FINISHED)
        self._skips = (
            self._skips and self._context.remote is not None
        )  # another engine's position is not kept
        self._positioned.set()

    # -- shards -----------------------------------------------------------------------------------------------

    async def _shards(self, stream_arn: str) -> tuple[str, list[dict[str, Any]]]:
        """Return the status and all shards of a stream."""
        shards: list[dict[str, Any]] = []
        request: dict[str, Any] = {"StreamArn": stream_arn}
        while True:
            found = (await self._context.ask("DescribeStream", request))["StreamDescription"]
            shards += found.get("Shards") or ()
            last = found.get("LastEvaluatedShardId")
            if last is None:
                return found.get("StreamStatus", "ENABLED"), shards
            request["ExclusiveStartShardId"] = last

    async def _read_shards(
        self,
        stream_arn: str,
        shards: list[dict[str, Any]],
        old_shards: set[str],
        nursery: trio.Nursery,
        *,
        from_start: bool,
    ) -> bool:
        """Begin to read every shard whose parent is finished. Returns True if other shards must wait."""
        known = {shard["ShardId"] for shard in shards} | self._readers.keys()
        waits = False
        for shard in shards:
            id_ = shard["ShardId"]
            if id_ in self._readers:
                continue
            if await self._read_checkpoint(id_) == FINISHED:
                if self._context.remote is not None or not _is_open(shard):
                    continue
                self._context.checkpoints.forget(self.name, [id_])
            parent = shard.get("ParentShardId")
            if parent is not None and await self._read_checkpoint(parent) != FINISHED:
                if parent in known:
                    waits = True
                    continue
                await self._finish_expired(known)
            at = await self._read_checkpoint(id_)
            latest = at is None and not from_start and self._skips
            if latest and not _is_open(shard):
                await self._context.checkpoints.finish(self.name, id_, self._wait)
                continue
            if latest and self._context.remote is None:
                skipped, latest = await last_skipped(self._context.ask, stream_arn, id_), False
                at = skipped if self._skips else None  # `wait_positioned` may have given up meanwhile
                if at is not None and self._context.checkpoints.is_stored:
                    await self._context.checkpoints.write(self.name, id_, at)
            if at is None and id_ not in old_shards and self._context.remote is None:
                # TRIM_HORIZON would hide that its first records have expired.
                at = AT + shard["SequenceNumberRange"]["StartingSequenceNumber"]
            await self._begin(stream_arn, id_, at, nursery, latest=latest)
        return waits

    async def _finish_expired(self, known: set[str]) -> None:
        """Count a gap for each shard that expired after the trigger had stopped in it."""
        for id_ in self._context.checkpoints.unfinished(self.name):
            if id_ not in known:
                self._skipped.record_gap(self.name, id_)
                await self._context.checkpoints.finish(self.name, id_, self._wait)

    async def _begin(
        self, stream_arn: str, shard_id: str, at: str | None, nursery: trio.Nursery, *, latest: bool
    ) -> None:
        reader = ShardReader(
            self._context,
            self.name,
            self.mapping,
            (stream_arn, shard_id),
            at,
            latest=latest,
            deliver=self._invoker.deliver,
            progress=self._progress,
            skipped=self._skipped,
            failures=ReadFailures(self.name, self._on_lasting_failure),
            shards=lambda: self._open_shards,
        )
        self._readers[shard_id] = reader

        async def read(*, task_status: trio.TaskStatus[None]) -> None:
            self._open_shards += 1
            try:
                await reader.run(task_status=task_status)
            finally:
                self._open_shards -= 1
            self._pause.end()  # its children can be read now

        await nursery.start(read)

    async def _read_checkpoint(self, shard: str) -> str | None:
        return await self._context.checkpoints.read(self.name, shard)


def check_timeout(timeout: object) -> None:
    if timeout is not None and not (isinstance(timeout, int | float) and timeout > 0):
        raise ValueError(f"timeout must be a number of seconds above 0, not {timeout!r}")


def _is_open(shard: dict[str, Any]) -> bool:
    return "EndingSequenceNumber" not in shard.get("SequenceNumberRange", ())


def call_before_stop(trigger: Trigger, callback: Callable[[], None]) -> None:
    """Call back once, when a trigger is stopped or cancelled. This is no method, because users see those of `Trigger`."""
    trigger._before_stop = callback


def consumer_of(trigger: Trigger, account: str | None, region: str | None) -> Consumer | None:
    """Return a trigger as a snapshot sees it, or None if it is stopped. This is no method either."""
    if trigger._scope.cancel_called:
        return None
    return Consumer(
        name=trigger.name,
        stored_name=trigger._context.checkpoints.name_in_table(trigger.name),
        table=trigger.table,
        account=account,
        region=region,
        mapping=trigger.mapping,
        position=trigger._position,
        discards=trigger._invoker.discards,
        blockages=trigger._invoker.blockages,
    )
