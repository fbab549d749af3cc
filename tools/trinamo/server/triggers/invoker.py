"""The invoker: delivers batches of stream records to a trigger's function, with retries.

After each part of a batch that was processed or discarded, a checkpoint is written. So each record is delivered at
least once. `trinamo.triggers.delivery` decides which records the next call gets.
"""

from collections.abc import Callable
from typing import Any, Final

import attrs

from trinamo.base.log import Logger
from trinamo.server.triggers.blockages import Batch, Blockages, Failure
from trinamo.server.triggers.functions import Function, FunctionFailed, NotInvoked
from trinamo.server.triggers.shard_reader import WAIT_S, Pause, TriggerContext
from trinamo.triggers import (
    Delivery,
    Discarded,
    EventSourceMapping,
    discarded_event,
    lambda_event,
    read_reply,
)
from trinamo.triggers.delivery import AT, SKIPPED, Record, sequence_number
from trinamo.triggers.events import lambda_record

RETRY_MIN_S: Final = 0.05
RETRY_MAX_S: Final = 10.0
DISCARDED_KEPT: Final = 100
STUCK_CALLS: Final = 3
"""If so many calls with the same records fail in a row, the function probably has a bug."""
FEW_RETRIES: Final = 5  # their pauses take about 1.5 seconds
STUCK_NOT_INVOKED: Final = 7
"""If so many calls in a row do not reach the function, which takes 3 seconds, it probably is not there."""

_log = Logger("trinamo.node")


@attrs.define
class Statistics:
    """Counts of a trigger: calls of its function, calls that failed, records processed, and records discarded.

    `not_invoked` are the failed calls that did not reach the function.
    """

    calls: int = 0
    failures: int = 0
    records: int = 0
    discarded: int = 0
    not_invoked: int = 0


@attrs.frozen
class DiscardedRecords:
    """Discarded records, Lambda's description of them, and the error of the last call, None if there was no call."""

    note: dict[str, Any]
    records: tuple[Record, ...]
    error: str | None


class Invoker:
    """Delivers batches to the function of one trigger."""

    def __init__(
        self,
        trigger: str,
        mapping: EventSourceMapping,
        function: Function,
        on_failure: Function | None,
        context: TriggerContext,
        on_stuck: Callable[[], None],
    ) -> None:
        self.statistics = Statistics()
        self.finished_records = 0
        """Records that were processed, or discarded and reported.

        A wait for several triggers repeats until this stays the same, because a function may write to a table whose
        trigger was already waited for. The count of calls cannot show that, since it rises before the call's writes.
        """
        self.discarded: list[DiscardedRecords] = []
        """The last `DISCARDED_KEPT` discards."""
        self.stuck: dict[str, BaseException] = {}
        """The shards whose records fail in every call and are retried without limit, and the last exception of each."""
        self.failed_calls: dict[str, int] = {}
        """The shards whose present records have failed for any reason, with the number of those calls."""
        self.blockages = Blockages(trigger)
        self._on_stuck = on_stuck
        self._not_invoked: dict[str, int] = {}  # by shard: the calls in a row that did not reach the function
        self.last_error: str | None = None
        """Why the function failed the last time."""
        self._trigger = trigger
        self._mapping = mapping
        self._function = function
        self._on_failure = on_failure
        self._context = context

    def __repr__(self) -> str:
        return f"<Invoker of {self._trigger} {self.statistics}>"

    def keeps_failing(self, shard_id: str) -> bool:
        """Whether a shard's present records have failed `STUCK_CALLS` times, and will not be discarded soon."""
        is_invoked = shard_id not in self._not_invoked  # otherwise a call uses up no retry
        ends_soon = is_invoked and 0 <= self._mapping.retries_max <= FEW_RETRIES
        return self.failed_calls.get(shard_id, 0) >= STUCK_CALLS and not ends_soon

    def forget_shards(self) -> None:
        """Forget the failures of a stream that has ended."""
        self.stuck.clear()
        self.failed_calls.clear()
        self._not_invoked.clear()
        self.blockages.batches.clear()

    async def deliver(
        self, records: list[Record], stream_arn: str, shard_id: str, following: str | None
    ) -> None:
        """Deliver a batch. Returns when every record was processed or discarded. `following` is the next record's number."""
        batches = self.blockages.batches
        batch = batches[shard_id] = Batch(Delivery(self._mapping, records), Pause(self._context.clock))
        try:
            await self._deliver(batch, stream_arn, shard_id, following)
        finally:
            batches.pop(shard_id, None)

    async def _deliver(self, batch: Batch, stream_arn: str, shard_id: str, following: str | None) -> None:
        delivery, checkpoints = batch.delivery, self._context.checkpoints
        error: str | None = None
        pause_s = RETRY_MIN_S
        while not delivery.over:
            unfinished = len(delivery.unfinished)
            discarded, is_forwarded = delivery.discard_expired(self._context.wall()), False
            if discarded is not None:
                self.failed_calls.pop(shard_id, None)
                batch.failure = None
                await self._discard(discarded, stream_arn, shard_id, error)
            else:
                error, discarded = await self._call(batch, stream_arn, shard_id)
                if calls := max(delivery.calls, self._not_invoked.get(shard_id, 0)):
                    self.failed_calls[shard_id] = calls
                else:
                    self.failed_calls.pop(shard_id, None)
                if discarded is not None:
                    is_forwarded = await self._discard(discarded, stream_arn, shard_id, error)
                elif error is not None and not batch.is_narrowing:
                    await batch.pause.wait(pause_s * (0.5 + self._context.random.random()))
                pause_s = RETRY_MIN_S if error is None else min(2 * pause_s, RETRY_MAX_S)
            self.finished_records += unfinished - len(delivery.unfinished)
            if delivery.done is not None:
                is_shared = delivery.done == (delivery.pending or following)
                at = AT + delivery.done if is_shared else delivery.done
                await checkpoints.write(self._trigger, shard_id, at)
                if discarded is not None and discarded.condition == SKIPPED:
                    while not checkpoints.is_saved(self._trigger, shard_id):  # a restart would undo the skip
                        await batch.pause.wait(WAIT_S)
                        await checkpoints.write(self._trigger, shard_id, at)
                    record = lambda_record(discarded.records[0], stream_arn)
                    self.blockages.end_skip(batch, record, is_forwarded=is_forwarded)

    async def _call(
        self, batch: Batch, stream_arn: str, shard_id: str
    ) -> tuple[str | None, Discarded | None]:
        """Call the function with the next part. Returns its error, if any, and the records that are discarded because of it."""
        delivery = batch.delivery
        records = delivery.next()
        numbers = [sequence_number(record) for record in records]
        not_invoked = self._not_invoked.pop(shard_id, 0)
        self.statistics.calls += 1
        first_failed: str | None = None
        error: str | None = None
        raised: BaseException | None = None
        self.stuck.pop(shard_id, None)
        try:
            reply = await self._function(lambda_event(records, stream_arn), self._request_id())
        except NotInvoked as failure:
            delivery.not_invoked()
            batch.failure = Failure(records, str(failure), was_invoked=False)
            self.statistics.not_invoked += 1
            self._not_invoked[shard_id] = not_invoked + 1
            self._record_failure(str(failure), len(records), warns=not_invoked + 1 == STUCK_NOT_INVOKED)
            if not_invoked + 1 >= STUCK_NOT_INVOKED and self._mapping.record_age_max_s == -1:
                self._record_stuck(shard_id, failure)
            return str(failure), None
        except FunctionFailed as failure:
            error, cause = str(failure), failure.__cause__
            raised = cause if isinstance(cause, Exception) else failure  # others would end the event loop
        else:
            if self._mapping.report_failures:
                first_failed = read_reply(reply, numbers)
                error = None if first_failed is None else "the function reported failures"
        if error is None:
            self.statistics.records += len(records)
            delivery.succeeded()
            batch.failure = None
            return None, None
        processed, is_reported, is_alone = 0, False, len(records) == 1
        if first_failed:
            processed, is_reported = (
                numbers.index(first_failed),
                len(reply["batchItemFailures"]) < len(records),
            )
        self.statistics.records += processed
        is_skipped = is_alone and records[0]["eventID"] in batch.to_skip
        discarded = delivery.skip() if is_skipped else delivery.failed(first_failed or None)
        left = Failure(records[processed:], error, is_alone=is_alone, is_reported=is_reported)
        batch.failure = left if discarded is None else None
        self._record_failure(error, len(records), warns=delivery.calls == STUCK_CALLS and not is_skipped)
        is_lasting = delivery.calls >= STUCK_CALLS and self._mapping.retries_forever and not is_skipped
        if raised is not None and is_lasting:
            self._record_stuck(shard_id, raised)
        return error, discarded

    def _record_failure(self, error: str, records: int, *, warns: bool) -> None:
        self.statistics.failures += 1
        self.last_error = error
        _log.info("trigger's function failed", trigger=self._trigger, records=records, reason=error)
        if warns:
            _log.warning("trigger keeps failing", trigger=self._trigger, reason=error)

    def _record_stuck(self, shard_id: str, raised: BaseException) -> None:
        self.stuck[shard_id] = raised
        self._on_stuck()

    async def _discard(self, discarded: Discarded, stream_arn: str, shard_id: str, error: str | None) -> bool:
        """Report discarded records to the destination for failures. Returns whether one has taken the report."""
        self.statistics.discarded += len(discarded.records)
        _log.warning(
            "trigger discarded records",
            trigger=self._trigger,
            records=len(discarded.records),
            condition=discarded.condition,
            reason=error,
        )
        request_id = self._request_id()
        note = discarded_event(
            discarded,
            stream_arn=stream_arn,
            shard_id=shard_id,
            function=self._trigger,
            called=discarded.calls > 0,
            request_id=request_id,
            now_s=self._context.wall(),
        )
        kept = self.discarded[1 - DISCARDED_KEPT :]
        self.discarded = [*kept, DiscardedRecords(note, discarded.records, error)]
        if self._on_failure is None:
            return False
        try:
            await self._on_failure(note, request_id)
        except FunctionFailed as failure:
            _log.warning("trigger's destination failed", trigger=self._trigger, reason=str(failure))
            return False
        return True

    def _request_id(self) -> str:
        digits = self._context.random.randbytes(16).hex()
        return "-".join([digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]])
