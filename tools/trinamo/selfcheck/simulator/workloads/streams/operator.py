"""An operator who unblocks a trigger, as with `trinamo triggers bisect` and `skip`, and sometimes names the wrong record.

1. Only a record that was named, and that the function cannot process, is skipped.
2. After a skip is confirmed, the function never gets that record again, even if the trigger crashes.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final

import attrs

from trinamo.gateway.control_errors import BadControlRequest
from trinamo.selfcheck.simulator.workloads.requests import POLL_S, WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.delivery_checker import Record
from trinamo.server.triggers.blockages import Blockages
from trinamo.triggers.delivery import sequence_number

POISON_EVERY: Final = 25  # writes


def is_poison(record: Record) -> bool:
    image = record["dynamodb"].get("NewImage")
    return image is not None and int(image["v"]["S"].removeprefix("v")) % POISON_EVERY == 3


@attrs.define(eq=False)
class Operator:
    """A skipped record is added to `_delivered`, in its place among the processed ones."""

    _context: WorkloadContext
    _delivered: list[Record]
    violations: list[str] = attrs.Factory(list)
    _offered: dict[str, Record] = attrs.Factory(dict)
    """The records that the function has got, by event ID."""
    _named: set[str] = attrs.Factory(set)
    _confirmed: set[str] = attrs.Factory(set)
    _alone: dict[str, Record] = attrs.Factory(dict)
    """The last record with each sequence number that the function has got alone. Shards may repeat numbers."""

    def note_call(self, records: Sequence[Record]) -> None:
        for record in records:
            self._offered[record["eventID"]] = record
            if record["eventID"] in self._confirmed:
                self.violations.append(f"{_text(record)} was skipped, but delivered again")
        if len(records) == 1:
            self._alone[sequence_number(records[0])] = records[0]

    def has_named(self, records: Sequence[Record]) -> bool:
        return any(record["eventID"] in self._named for record in records)

    async def on_failure(self, note: dict[str, Any], request_id: str) -> None:
        batch = note["DDBStreamBatchInfo"]
        record = self._alone.get(batch["startSequenceNumber"])
        if batch["batchSize"] != 1 or record is None:
            self.violations.append(f"records were skipped that have not failed alone: {batch}")
        elif record["eventID"] not in self._named or not is_poison(record):
            self.violations.append(f"the innocent record {_text(record)} was skipped")
        else:
            self._delivered.append(record)

    async def watch(self, blockages: Blockages) -> None:
        """Unblock the trigger until cancelled."""
        rng = self._context.rng
        while True:
            await self._context.sleep(POLL_S)
            for blocked in blockages.show():
                event_id = None
                if blocked["record"] and is_poison(self._offered[blocked["record"]["eventID"]]):
                    event_id = blocked["record"]["eventID"]
                elif rng.random() < 0.5 and (batch := blockages.batches.get(blocked["shard"])):
                    guesses = batch.delivery.unfinished
                    event_id = rng.choice(guesses)["eventID"] if guesses else None
                with suppress(BadControlRequest):  # such as for a wrong guess
                    await self._request(blockages, event_id)

    async def _request(self, blockages: Blockages, event_id: str | None) -> None:
        if event_id is not None:
            self._named.add(event_id)
        blockages.begin(event_id)
        while blockages.outcome(event_id) is None:
            await self._context.sleep(POLL_S)
        if event_id is not None:
            self._confirmed.add(event_id)


def _text(record: Record) -> str:
    return f"{record['eventName']} {record['dynamodb'].get('NewImage') or record['dynamodb']['Keys']}"
