"""Lambda's part of one trigger. It runs in a thread of the world, and each call of the handler gets another thread.

    wait for a change -> wait for the lag -> read the stream -> deliver each batch until it is finished -> repeat

1. The records of one item arrive in order. Only a run with a seed changes the order of different items.
2. The handler has one call at a time.
"""

import copy
import uuid
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from random import Random
from typing import Any, Final

import attrs

from trinamo.bugs.findings.text import counted
from trinamo.server.triggers.functions import TIMEOUT_S, LambdaContext, name_of, takes_context
from trinamo.testing.simulation.sim import SimulatedTrigger, TriggerDeclaration
from trinamo.testing.simulation.stream_order import batches
from trinamo.testing.simulation.streams.reader import StreamCursor
from trinamo.testing.simulation.verdicts.endings import shown
from trinamo.testing.simulation.virtual import Promise, SimulationStopped, Strand, VirtualWorld
from trinamo.triggers import Delivery, Discarded, discarded_event, lambda_event, read_reply
from trinamo.triggers.delivery import Record, sequence_number
from trinamo.triggers.events import ALL_FAILED, lambda_record

LAG_S: Final = 0.25  # Lambda polls a shard four times a second
BACKOFF_MAX_S: Final = 300.0
FAILURES_MAX: Final = 25  # of one batch; they take over an hour, so the lock of a killed call can expire
CALLS_MAX: Final = 1_000  # in one run

NoteEnding = Callable[[str, str | None, BaseException | None], None]
"""Adds a caller's text to the timeline, or else its error. A failed assertion ends the run."""


@attrs.define(eq=False)
class Poller:
    """Delivers the records of one trigger. A `Delivery` of `trinamo.triggers` decides the retries of one batch.

    `_late_s` delays each read, and comes from the run's plan. `_random` is None in a run without a seed.
    """

    trigger: SimulatedTrigger
    declared: TriggerDeclaration
    cursor: StreamCursor
    _world: VirtualWorld
    _note: NoteEnding
    _late_s: float
    _random: Random | None
    has_news: bool = False
    """Whether the table may have changed since the last read."""
    is_busy: bool = False
    """Whether a thread is in `run`. `RunTriggers` sets it when it starts that thread."""
    is_reporting: bool = False
    """Whether `on_failure` is running. It stands for a destination of Lambda, so it gets no faults."""
    reads: list[list[str]] = attrs.Factory(list)
    """For each read of a shard, the items of its records."""
    call: Strand | None = None
    """The latest call of the handler."""

    def __str__(self) -> str:
        return f"the trigger {self.trigger.name} of the table {self.cursor.table}"

    def run(self) -> None:
        """Return when the handler has caught up. Raises `SimulationStopped`."""
        mapping = self.declared.mapping
        while self.has_news:
            _sleep(LAG_S + self._late_s + mapping.batching_window_s)
            self.has_news = False
            for shard, records in self.cursor.read().items():
                wanted = [each for each in records if mapping.matches(lambda_record(each, self.cursor.arn))]
                self.reads.append([_item_of(each) for each in wanted])
                for batch in batches(wanted, _item_of, mapping.batch_size, self._random):
                    self._deliver(shard, Delivery(mapping, batch))
        self.is_busy = False

    def _deliver(self, shard: str, delivery: Delivery) -> None:
        while not delivery.over:
            discarded = delivery.discard_expired(self._world.wall)
            if discarded is None:
                discarded = self._attempt(delivery)
            if discarded is not None:
                self._discard(shard, discarded)

    def _attempt(self, delivery: Delivery) -> Discarded | None:
        """Call the handler with the batch once, and back off if it fails. Return the records that are given up, if any."""
        records = delivery.next()
        if self.trigger.calls >= CALLS_MAX:
            raise SimulationStopped(
                f"{self} does not catch up after {CALLS_MAX:,} calls. "
                "If the handler writes to its own table, leave out those records with filters=."
            )
        self.trigger.calls += 1
        self._note(self.trigger.name, _arrival(records, is_repeat=delivery.calls > 1), None)
        call = self._invoke(self.declared.handler, lambda_event(records, self.cursor.arn))
        first_failed = self._first_failed(call, records)
        if first_failed is None:
            delivery.succeeded()
            return None
        discarded = delivery.failed(first_failed)
        if self.declared.mapping.retries_forever and delivery.calls >= FAILURES_MAX:
            raise SimulationStopped(
                f"{self} does not catch up: one batch has failed {FAILURES_MAX} times. "
                "On AWS, it would block its shard for a day. Fix the handler, or set retries=."
            ) from call.error
        if discarded is None:
            _sleep(min(LAG_S * 2 ** min(delivery.calls, FAILURES_MAX), BACKOFF_MAX_S))
        return discarded

    def _first_failed(self, call: Strand, records: Sequence[Record]) -> str | None:
        """Return the sequence number from which Lambda would retry, `ALL_FAILED`, or None after a success."""
        if call.killed or call.error is not None:
            return ALL_FAILED
        if self.declared.mapping.report_failures:
            return read_reply(call.result, [sequence_number(each) for each in records])
        return None

    def _invoke(self, function: Callable[..., Any], event: dict[str, Any]) -> Strand:
        """Call the handler or `on_failure` in a new thread, and wait for it. Kill it at Lambda's timeout."""
        name = self.trigger.name
        # The handler may change the event, and a retry needs the original.
        arguments: list[Any] = [copy.deepcopy(event)]
        if takes_context(function):
            arguments.append(LambdaContext(self._request_id(), name_of(function), name_of(function)))
        call = self.call = self._world.spawn(name, partial(function, *arguments))
        call.join(TIMEOUT_S)
        if not call.is_done:
            self._world.kill(name)
            self._note(name, f"TIMES OUT after {TIMEOUT_S:g} s", None)
        elif call.error is not None:
            self.trigger._errors.append(call.error)
            self._note(name, None, call.error)
        elif not call.killed:
            self._note(name, f"returns {shown(call.result)}", None)
        return call

    def _discard(self, shard: str, discarded: Discarded) -> None:
        self.trigger.discarded += lambda_event(discarded.records, self.cursor.arn)["Records"]
        text = f"DISCARDS {counted(len(discarded.records), 'record')}: {discarded.condition}"
        self._note(self.trigger.name, text, None)
        if self.declared.on_failure is not None:
            event = discarded_event(
                discarded,
                stream_arn=self.cursor.arn,
                shard_id=shard,
                function=name_of(self.declared.handler),
                called=discarded.calls > 0,
                request_id=self._request_id(),
                now_s=self._world.wall,
            )
            self.is_reporting = True
            self._invoke(self.declared.on_failure, event)
            self.is_reporting = False

    def _request_id(self) -> str:
        return str(uuid.uuid5(uuid.NAMESPACE_OID, f"{self.trigger.name}{self.trigger.calls}"))


def _sleep(seconds: float) -> None:
    """Sleep in virtual time. This avoids `time.sleep`, which a test may have mocked."""
    with suppress(TimeoutError):
        Promise().wait(seconds)


def _item_of(record: Record) -> str:
    return repr(sorted(record["dynamodb"]["Keys"].items()))


def _arrival(records: Sequence[Record], *, is_repeat: bool) -> str:
    changes = []
    for record in records:
        key = "/".join(value for typed in record["dynamodb"]["Keys"].values() for value in typed.values())
        changes.append(f"{record['eventName']} {key}")
    return f"gets {counted(len(records), 'stream record')}{' AGAIN' * is_repeat}: {', '.join(changes)}"
