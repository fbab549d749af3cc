"""The batches that block a trigger's shards, and the user's two ways out: bisect a batch, or skip a record.

1. A failed batch does not tell which record is at fault. A record is named only if a call with it alone has failed, or if the
   function has reported it and not the whole batch.
2. A record is skipped only when a call with it alone fails after the request. So a skip cannot overtake a call, and drops
   no record that the function can process.
3. With a data directory, a skip is stored before its request is answered.
"""

from collections.abc import Mapping
from typing import Any, Final

import attrs

from trinamo.base import Tree
from trinamo.base.text import printable
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.triggers.discards import record_summary, record_text
from trinamo.server.triggers.shard_reader import Pause
from trinamo.triggers import Delivery
from trinamo.triggers.delivery import Record
from trinamo.world import Clock

SKIPPED_KEPT: Final = 100  # a request fetches its record at once
RETRY_CHECK_S: Final = 0.05


@attrs.frozen
class Failure:
    """The last failed call of a shard. `records` are those that it has left unprocessed."""

    records: tuple[Record, ...]
    error: str
    was_invoked: bool = True
    has_loaded: bool = True
    is_alone: bool = False
    """Whether the call had only one record."""
    is_reported: bool = False
    """Whether the function has singled out the first record."""

    @property
    def culprit(self) -> Record | None:
        return self.records[0] if self.is_alone or self.is_reported else None


@attrs.define(eq=False)
class Batch:
    """A shard's batch during its delivery. `pause` is that between two calls."""

    delivery: Delivery
    pause: Pause
    failure: Failure | None = None
    is_bisecting: bool = False
    to_skip: set[str] = attrs.Factory(set)
    """Event IDs. One stays until its skip is stored."""
    calls_begun: int = 0
    calls_ended: int = 0

    @property
    def is_narrowing(self) -> bool:
        """Whether a user waits for the next call of a bisection."""
        failure = self.failure
        return self.is_bisecting and (failure is None or (failure.was_invoked and not failure.is_alone))

    def bisect(self) -> None:
        self.is_bisecting = True
        self.delivery.bisect()
        self.pause.end()


class Blockages:
    """The batches of one trigger. `begin` starts a bisection or a skip, and `outcome` is asked until it has one."""

    def __init__(self, trigger: str) -> None:
        self._trigger = trigger
        self.batches: dict[str, Batch] = {}
        """By shard."""
        self._skipped: dict[str, Tree] = {}

    def show(self) -> list[Tree]:
        """Return the shards whose last call has failed, as JSON."""
        return [_shown(shard, each.failure) for shard, each in self.batches.items() if each.failure]

    async def retry(self, clock: Clock) -> None:
        """Return when each failing batch has had a call that began after this one, since its function may have been repaired."""
        failing = {shard: (each, each.calls_begun) for shard, each in self.batches.items() if each.failure}
        for batch, _ in failing.values():
            batch.pause.end()
        for shard, (batch, earlier_calls) in failing.items():
            while self.batches.get(shard) is batch and batch.calls_ended <= earlier_calls:
                await clock.sleep_until(clock.monotonic() + RETRY_CHECK_S)

    def end_skip(self, batch: Batch, record: Record, *, is_forwarded: bool) -> None:
        """Note that a record is skipped for good. It `is_forwarded` if the destination for failures has been told."""
        batch.to_skip.discard(record["eventID"])
        self._skipped[record["eventID"]] = {"skipped": record, "on_failure": is_forwarded}
        if len(self._skipped) > SKIPPED_KEPT:
            del self._skipped[next(iter(self._skipped))]

    def begin(self, event_id: str | None) -> None:
        """Skip a record, or else bisect all failing batches. Raises `BadControlRequest`."""
        failing = [each for each in self.batches.values() if each.failure]
        if event_id is None and not failing:
            raise BadControlRequest(f"nothing blocks the trigger {self._trigger}")
        if event_id is not None:
            failing = [each for each in failing if event_id in map(_id_of, each.delivery.unfinished)]
            if len(failing) != 1:
                raise BadControlRequest(
                    f"no record {event_id!r:.64} blocks the trigger {self._trigger}: `trinamo triggers` shows what does"
                )
            self._skipped.pop(event_id, None)  # under a frozen clock, IDs repeat after a reset
            failing[0].to_skip.add(event_id)
        for batch in failing:
            batch.bisect()

    def outcome(self, event_id: str | None) -> Tree | None:
        """Return the result of `begin`, or None if calls are still needed. Raises `BadControlRequest`."""
        if event_id is None:
            is_narrowing = any(each.is_narrowing for each in self.batches.values())
            return None if is_narrowing else {"blocked": self.show()}
        if event_id in self._skipped:
            return self._skipped[event_id]
        batch = next((each for each in self.batches.values() if event_id in each.to_skip), None)
        if batch is None:
            raise BadControlRequest(
                f"the record {event_id} was not skipped, because it no longer blocks the trigger {self._trigger}"
            )
        if (failure := batch.failure) is None:
            return None
        if not failure.was_invoked:
            reason = f"the function {_not_invoked_text(failure.has_loaded)}: {failure.error}"
        elif failure.is_alone and (other := _id_of(failure.records[0])) not in batch.to_skip:
            reason = f"the record {other} is the one that blocks the trigger: {failure.error}"
        else:
            return None
        batch.to_skip.discard(event_id)
        raise BadControlRequest(f"the record {event_id} was not skipped, because {reason}")


def _id_of(record: Record) -> str:
    return str(record["eventID"])


def _not_invoked_text(has_loaded: bool) -> str:
    return "cannot be reached" if has_loaded else "does not load"


def _shown(shard: str, failure: Failure) -> Tree:
    culprit = failure.culprit
    return {
        "shard": shard,
        "records": len(failure.records),
        "invoked": failure.was_invoked,
        "loaded": failure.has_loaded,
        "error": failure.error,
        "record": culprit and record_summary(culprit),
    }


def blockage_text(shown: Mapping[str, Any]) -> str:
    """Return one line for an entry of `Blockages.show`."""
    if not shown["invoked"]:
        cause = f"its function {_not_invoked_text(shown.get('loaded', True))}"
    elif record := shown["record"]:
        cause = f"{record_text(record)} fails"
    else:
        cause = f"a batch of {shown['records']:,} records fails"
    return printable(f"{cause}: {shown['error']}")


def next_step(trigger: str, shown: Mapping[str, Any]) -> tuple[str, list[str]] | None:
    """Return the verb and the arguments of `trinamo triggers` for an entry of `Blockages.show`, None if only a repair helps."""
    if shown["record"]:
        return "skip", [trigger, shown["record"]["eventID"]]
    return ("bisect", [trigger]) if shown["invoked"] else None
