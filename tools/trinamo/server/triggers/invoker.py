"""The invoker: delivers batches of stream records to a trigger's function, with retries.

After each part of a batch that was processed or discarded, a checkpoint is written. So each record is delivered at
least once. `trinamo.triggers.delivery` decides which records the next call gets.
"""

from collections.abc import Awaitable, Callable
from typing import Any, Final

import attrs

from trinamo.base.log import Logger
from trinamo.base.text import printable
from trinamo.model.requests.errors import ApiError
from trinamo.server.triggers.blockages import Batch, Blockages, Failure
from trinamo.server.triggers.discards import DiscardedRecords, Discards, Kept, keys_text
from trinamo.server.triggers.functions import (
    Function,
    FunctionFailed,
    NotInvoked,
    NotLoaded,
    reports_failures,
)
from trinamo.server.triggers.shard_reader import FAILURES_BEFORE_WARNING, WAIT_S, Pause, TriggerContext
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
from trinamo.world import Random

RETRY_MIN_S: Final = 0.05
RETRY_MAX_S: Final = 10.0
STUCK_CALLS: Final = 3
"""If so many calls with the same records fail in a row, the function probably has a bug."""
FEW_RETRIES: Final = 5  # their pauses take about 1.5 seconds
STUCK_NOT_INVOKED: Final = 7
"""If so many calls in a row do not reach the function, which takes 3 seconds, it probably is not there."""
_REPORTED: Final = "the function reported failures"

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
        self.discards = Discards(trigger, context.checkpoints)
        self.unreported: BaseException | None = None
        """The error of the first discard that no destination has taken, and no wait has raised or allowed."""
        self.stuck: dict[str, BaseException] = {}
        """The shards whose records fail in every call and are retried without limit, and the last exception of each."""
        self.failed_calls: dict[str, int] = {}
        """The shards whose present records have failed for any reason, with the number of those calls."""
        self.blockages = Blockages(trigger)
        self._on_stuck = on_stuck
        self._has_warned_of_reply = False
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

    def retry_stuck(self) -> None:
        """Call the function again now for each stuck shard, since it may have been repaired."""
        for shard_id in self.stuck:
            if (batch := self.blockages.batches.get(shard_id)) is not None:
                batch.pause.end()
        self.stuck.clear()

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
        error: FunctionFailed | None = None
        while not delivery.over:
            unfinished = len(delivery.unfinished)
            discarded, is_forwarded = delivery.discard_expired(self._context.wall()), False
            if discarded is not None:
                self.failed_calls.pop(shard_id, None)
                batch.failure = None
                await self._discard(discarded, stream_arn, shard_id, error)
            else:
                batch.calls_begun += 1
                error, discarded = await self._call(batch, stream_arn, shard_id)
                batch.calls_ended += 1
                if calls := max(delivery.calls, self._not_invoked.get(shard_id, 0)):
                    self.failed_calls[shard_id] = calls
                else:
                    self.failed_calls.pop(shard_id, None)
                if discarded is not None:
                    is_forwarded = await self._discard(discarded, stream_arn, shard_id, error)
                elif error is not None and not batch.is_narrowing:
                    await batch.pause.wait(_pause_s(calls) * (0.5 + self._context.random.random()))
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
    ) -> tuple[FunctionFailed | None, Discarded | None]:
        """Call the function with the next part. Returns its error, if any, and the records that are discarded because of it."""
        delivery = batch.delivery
        records = delivery.next()
        numbers = [sequence_number(record) for record in records]
        not_invoked = self._not_invoked.pop(shard_id, 0)
        self.statistics.calls += 1
        first_failed: str | None = None
        error: FunctionFailed | None = None
        has_raised = False
        self.stuck.pop(shard_id, None)
        try:
            reply = await self._function(
                lambda_event(records, stream_arn), new_request_id(self._context.random)
            )
        except NotInvoked as failure:
            delivery.not_invoked()
            has_loaded = not isinstance(failure, NotLoaded)
            batch.failure = Failure(records, str(failure), was_invoked=False, has_loaded=has_loaded)
            self.statistics.not_invoked += 1
            calls = self._not_invoked[shard_id] = not_invoked + 1
            calls_max = STUCK_NOT_INVOKED if has_loaded else STUCK_CALLS
            self._record_failure(failure, len(records), warns=calls == calls_max)
            if calls >= calls_max and (self._mapping.record_age_max_s == -1 or not has_loaded):
                self._record_stuck(shard_id, failure)
            return failure, None
        except FunctionFailed as failure:
            error, has_raised = failure, True
        else:
            if self._mapping.report_failures:
                first_failed = read_reply(reply, numbers)
                error = None if first_failed is None else FunctionFailed(_REPORTED)
            elif reports_failures(reply) and not self._has_warned_of_reply:
                self._has_warned_of_reply = True
                _log.warning(
                    "trigger ignores batchItemFailures, as Lambda does without ReportBatchItemFailures",
                    trigger=self._trigger,
                )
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
        left = Failure(records[processed:], str(error), is_alone=is_alone, is_reported=is_reported)
        batch.failure = left if discarded is None else None
        self._record_failure(error, len(records), warns=delivery.calls == STUCK_CALLS and not is_skipped)
        is_lasting = delivery.calls >= STUCK_CALLS and self._mapping.retries_forever and not is_skipped
        if has_raised and is_lasting:
            self._record_stuck(shard_id, error.of_handler)
        return error, discarded

    async def redeliver(self, kept: Kept) -> None:
        """Call the function with one discarded record, and forget that record unless this raises `FunctionFailed`."""
        self.statistics.calls += 1
        try:
            reply = await self._function(
                lambda_event([kept.record], kept.stream_arn), new_request_id(self._context.random)
            )
            if (
                self._mapping.report_failures
                and read_reply(reply, [sequence_number(kept.record)]) is not None
            ):
                raise FunctionFailed(_REPORTED)
        except FunctionFailed as failure:
            self._record_failure(failure, 1, warns=False)
            if not isinstance(failure, NotInvoked):
                self.discards.set_error(kept, str(failure))
                await self._until_stored(self.discards.save)
            raise
        self.statistics.records += 1
        self.finished_records += 1
        self.discards.remove(kept)
        await self._until_stored(self.discards.save)

    async def load_discards(self) -> None:
        await self._until_stored(self.discards.load)

    async def _until_stored(self, request: Callable[[], Awaitable[None]]) -> None:
        clock, failures = self._context.clock, 0
        while True:
            try:
                return await request()
            except ApiError as error:
                failures += 1
                if failures == FAILURES_BEFORE_WARNING:
                    _log.warning(
                        "trigger waits for its table of discarded records",
                        trigger=self._trigger,
                        reason=str(error),
                    )
                await clock.sleep_until(clock.monotonic() + WAIT_S)

    def _record_failure(self, error: FunctionFailed, records: int, *, warns: bool) -> None:
        self.statistics.failures += 1
        reason = self.last_error = str(error)
        _log.info("trigger's function failed", trigger=self._trigger, records=records, reason=reason)
        if warns:
            _log.warning("trigger keeps failing", trigger=self._trigger, reason=reason)

    def _record_stuck(self, shard_id: str, raised: BaseException) -> None:
        self.stuck[shard_id] = raised
        self._on_stuck()

    async def _discard(
        self, discarded: Discarded, stream_arn: str, shard_id: str, error: FunctionFailed | None
    ) -> bool:
        """Keep discarded records, and report them to the destination for failures. Returns whether one has taken the report."""
        reason, keys = None if error is None else str(error), keys_text(discarded.records)
        _log.warning(
            "trigger discarded records",
            trigger=self._trigger,
            records=len(discarded.records),
            keys=keys,
            condition=discarded.condition,
            reason=reason,
        )
        request_id = new_request_id(self._context.random)
        note = discarded_event(
            discarded,
            stream_arn=stream_arn,
            shard_id=shard_id,
            function=self._trigger,
            called=discarded.calls > 0,
            request_id=request_id,
            now_s=self._context.wall(),
        )
        self.discards.add(DiscardedRecords(note, discarded.records, reason))
        await self._until_stored(self.discards.save)
        self.statistics.discarded += len(discarded.records)
        is_forwarded = await self._forward(note, request_id)
        if not is_forwarded and discarded.condition != SKIPPED and self.unreported is None:
            self.unreported = (error or FunctionFailed("the records were too old")).of_handler
            self.unreported.add_note(
                printable(
                    f"The trigger {self._trigger} has discarded the records of {keys} ({discarded.condition}). "
                    "If the test expects that, call caught_up(allow_discards=True)."
                )
            )
        return is_forwarded

    async def _forward(self, note: dict[str, Any], request_id: str) -> bool:
        if self._on_failure is None:
            return False
        try:
            await self._on_failure(note, request_id)
        except FunctionFailed as failure:
            _log.warning("trigger's destination failed", trigger=self._trigger, reason=str(failure))
            return False
        return True


def new_request_id(random: Random) -> str:
    digits = random.randbytes(16).hex()
    return "-".join([digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]])


def _pause_s(failed_calls: int) -> float:
    """The pause doubles with each call that fails with the same records."""
    doublings = min(max(failed_calls - 1, 0), 16)
    return min(RETRY_MIN_S * (1 << doublings), RETRY_MAX_S)
