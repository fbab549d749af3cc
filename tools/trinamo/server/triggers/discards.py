"""The records that a trigger has discarded. They wait here for a replay, like messages in an on-failure queue.

If checkpoints are stored, so are these records, and before the checkpoint that passes them. Each is JSON in parts that fit
an item, in the table of the checkpoints:

    trigger: "discarded NAME" | shard: "NUMBER EVENT_ID PART" | json (S)

A record that lacks a part was being written or deleted during a crash, and is ignored.
"""

import itertools
import json
from collections.abc import Iterable, Mapping
from typing import Any, Final

import attrs
import orjson
import trio

from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.server.triggers.checkpoints import Checkpoints
from trinamo.triggers.delivery import Record, sequence_number
from trinamo.triggers.events import lambda_record

RECORDS_MAX: Final = 10_000
SIZE_MAX: Final = 32 << 20  # bytes of JSON
KEYS_NAMED: Final = 3
LAST_SHOWN: Final = 5
_PART_SIZE: Final = 300_000

_log = Logger("trinamo.node")


@attrs.frozen
class DiscardedRecords:
    """Discarded records, Lambda's description of them, and the error of the last call, None if there was no call."""

    note: dict[str, Any]
    records: tuple[Record, ...]
    error: str | None

    def show(self) -> Tree:
        """Return the `records` as a handler gets them, the `error`, and Lambda's `condition` and `timestamp`, as JSON."""
        stream_arn = self.note["DDBStreamBatchInfo"]["streamArn"]
        return {
            "records": [lambda_record(record, stream_arn) for record in self.records],
            "error": self.error,
            "condition": self.note["requestContext"]["condition"],
            "timestamp": self.note["timestamp"],
        }


@attrs.frozen
class Kept:
    """One discarded record. `number` orders the records, and `size` is the length of `as_json`."""

    record: Record
    note: dict[str, Any]
    error: str | None
    number: int
    size: int = 0

    @property
    def stream_arn(self) -> str:
        return str(self.note["DDBStreamBatchInfo"]["streamArn"])

    def as_json(self) -> str:
        return json.dumps([self.record, self.note, self.error], separators=(",", ":"))

    def part_keys(self) -> list[str]:
        parts = range(-(-self.size // _PART_SIZE))
        return [f"{self.number:012} {self.record['eventID']} {part:02}" for part in parts]


class Discards:
    """The newest discarded records of one trigger, by event ID. Its async methods raise `ApiError`, and may be repeated."""

    def __init__(self, trigger: str, checkpoints: Checkpoints) -> None:
        self._trigger = trigger
        self._checkpoints = checkpoints
        self._kept: dict[str, Kept] = {}
        self._size = 0
        self._next_number = 0
        self._changes: dict[str, str | None] = {}  # the parts to write or to delete, by key
        self._turn = trio.Lock()

    def __len__(self) -> int:
        return len(self._kept)

    def __contains__(self, kept: Kept) -> bool:
        return self._kept.get(kept.record["eventID"]) is kept

    def oldest_first(self) -> list[Kept]:
        return list(self._kept.values())

    def batches(self) -> list[DiscardedRecords]:
        """Return the records as they were discarded together."""
        groups = itertools.groupby(self.oldest_first(), key=lambda each: (each.note, each.error))
        return [
            DiscardedRecords(note, tuple(each.record for each in group), error)
            for (note, error), group in groups
        ]

    def show_last(self) -> list[Tree]:
        """Return the newest records without their images, each with its `error` and `condition`, as JSON."""
        return [
            record_summary(each.record)
            | {"error": each.error, "condition": each.note["requestContext"]["condition"]}
            for each in itertools.islice(reversed(self._kept.values()), LAST_SHOWN)
        ][::-1]

    def add(self, discarded: DiscardedRecords) -> None:
        """Keep records, and drop the oldest beyond the bounds."""
        for record in discarded.records:
            self._insert(self._written(Kept(record, discarded.note, discarded.error, self._next_number)))
        dropped = []
        while len(self._kept) > RECORDS_MAX or self._size > SIZE_MAX:
            self.remove(oldest := next(iter(self._kept.values())))
            dropped.append(oldest.record)
        if dropped:
            _log.warning(
                "trigger has too many discarded records; the oldest cannot be replayed",
                trigger=self._trigger,
                keys=keys_text(dropped),
            )

    def set_error(self, kept: Kept, error: str) -> None:
        """Replace a record's error. It keeps its place."""
        if kept in self:
            self._unwrite(kept)
            changed = self._kept[kept.record["eventID"]] = self._written(attrs.evolve(kept, error=error))
            self._size += changed.size - kept.size

    def _written(self, kept: Kept) -> Kept:
        """Return the record with its size, and let the next `save` store it."""
        text = kept.as_json()
        kept = attrs.evolve(kept, size=len(text))
        if self._checkpoints.is_stored:
            for part, key in enumerate(kept.part_keys()):
                self._changes[key] = text[part * _PART_SIZE : (part + 1) * _PART_SIZE]
        return kept

    def _unwrite(self, kept: Kept) -> None:
        if self._checkpoints.is_stored:
            self._changes |= dict.fromkeys(kept.part_keys())

    def _insert(self, kept: Kept) -> None:
        if (earlier := self._kept.get(kept.record["eventID"])) is not None:  # delivered again after a crash
            self.remove(earlier)
        self._kept[kept.record["eventID"]] = kept
        self._size += kept.size
        self._next_number = kept.number + 1

    def remove(self, kept: Kept) -> None:
        if kept in self:
            del self._kept[kept.record["eventID"]]
            self._size -= kept.size
            self._unwrite(kept)

    def clear(self) -> None:
        """Forget all records, because a reset has removed all tables."""
        self._kept, self._changes, self._size = {}, {}, 0

    async def load(self) -> None:
        """Read the stored records. Call this before all other methods."""
        parts = await self._checkpoints.read_discarded(self._trigger) if self._checkpoints.is_stored else {}
        for _, group in itertools.groupby(parts, key=lambda key: key.rpartition(" ")[0]):
            keys = list(group)
            text = "".join(parts[key] for key in keys)
            try:
                record, note, error = json.loads(text)
            except ValueError:
                self._changes |= dict.fromkeys(keys)
            else:
                self._insert(Kept(record, note, error, int(keys[0].partition(" ")[0]), len(text)))

    async def save(self) -> None:
        """Store the changes so far. New records come first, since one may replace an earlier copy."""
        async with self._turn:
            for key, text in sorted(self._changes.items(), key=lambda change: change[1] is None):
                await self._checkpoints.write_discarded(self._trigger, key, text)
                if self._changes.get(key, text) is text:
                    self._changes.pop(key, None)


def record_summary(record: Record) -> Tree:
    return {
        "eventID": record["eventID"],
        "eventName": record["eventName"],
        "Keys": record["dynamodb"]["Keys"],
        "SequenceNumber": sequence_number(record),
    }


def record_text(summary: Mapping[str, Any]) -> str:
    return f"the record {summary['eventID']} ({summary['eventName']} {_key_text(summary['Keys'])})"


def _key_text(keys: Mapping[str, Mapping[str, str]]) -> str:
    """Return a record's `Keys` without their types, such as {"id":"o2"}."""
    return orjson.dumps({name: value for name, typed in keys.items() for value in typed.values()}).decode()


def keys_text(records: Iterable[Record]) -> str:
    """Return the keys of the first records, and the number of the others."""
    keys = [record["dynamodb"]["Keys"] for record in records]
    others = f" and {len(keys) - KEYS_NAMED:,} more" if len(keys) > KEYS_NAMED else ""
    return ", ".join(map(_key_text, keys[:KEYS_NAMED])) + others
