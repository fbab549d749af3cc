"""The range of keys that a partition serves. It becomes smaller when another partition takes over its end
(docs/design/splits.md).

    RANGE  (no key)    the end of the range, once it differs from the end in the replica's record
    RANGE  "counted"   the end of the range when moved items were last subtracted from the item counts
    RANGE  "split/ID"  the key up to which the items have records for a split, or its last state (`SetBackfilled`)

1. After the log entry that ends the range, no request for a key beyond it is evaluated or answered, on any replica that
   has applied it. Writes evaluated after it on the leader are refused at once.
2. No item beyond the end is locked by a transaction.
3. The open shard of a stream is closed by the same entry. Its children are the next shard of this partition, and the
   first one of the new partition.
4. The item counts do not contain moved items from the moment on at which the new partition is in force.
"""

from itertools import islice
from typing import TYPE_CHECKING, Final

from trinamo.base import frozen
from trinamo.lsm.layout import Kind
from trinamo.partition.evaluation.evaluation import Evaluation
from trinamo.partition.evaluation.feed_commands import ALL_RECORDED, SYNC, AdvanceCursor, split_state
from trinamo.partition.evaluation.history import commit_clock
from trinamo.partition.evaluation.writes import change_index_entries
from trinamo.partition.messages.requests import Done
from trinamo.partition.messages.splits import (
    EndRange,
    InheritCursors,
    Purge,
    PurgeProgress,
    RangeEnded,
    SubtractMoved,
)
from trinamo.partition.state.command import Command
from trinamo.partition.state.feed import PURGED
from trinamo.partition.state.stored import Value, item_of
from trinamo.wire import Message

if TYPE_CHECKING:
    from trinamo.partition.state.command import PendingValue
    from trinamo.partition.state.state_update import StateUpdate


COUNTED: Final = b"counted"


@frozen
class SetRangeEnd(Command):
    """Ends the range of keys before `end`, and closes the open shard of the stream."""

    end: bytes

    def apply(self, update: "StateUpdate") -> None:
        state = update.state
        state.end = self.end
        update.put(Kind.RANGE, b"", self.end)
        if state.shards.open is not None:
            state.shards.roll(update, state.shards.open.after)

    def pending(self) -> "list[PendingValue]":
        return [(Kind.RANGE, b"", Value(0, self.end))]


@frozen
class SubtractMovedItems(Command):
    """Subtracts the items from `end` on, and their index entries, from the item counts, unless that was done before."""

    end: bytes
    counts: list[int]

    def apply(self, update: "StateUpdate") -> None:
        counted = update.get(Kind.RANGE, COUNTED)
        if update.state.end == self.end and (counted is None or item_of(counted) != self.end):
            update.subtract_counts(self.counts)
            update.put(Kind.RANGE, COUNTED, self.end)

    def pending(self) -> "list[PendingValue]":
        return []


@frozen
class PurgeItem(Command):
    """Deletes an item that another partition has taken over. This is no change for the consumers of the feed, nor for
    the counts."""

    key: bytes

    def apply(self, update: "StateUpdate") -> None:
        update.change_item(self.key, 0, None, 0, PURGED)

    def pending(self) -> "list[PendingValue]":
        return [(Kind.ITEM, self.key, None)]


def end_range(request: EndRange, evaluation: Evaluation) -> Message:
    """End the range of keys, unless a transaction has locked an item beyond the end. The end never moves back."""
    evaluation.require_consumer(request.split)
    state, end = evaluation.state, request.end
    if evaluation.end and evaluation.end <= end:
        return RangeEnded(True)
    assert not request.split or split_state(request.split, evaluation) == ALL_RECORDED, (
        "a worker backfills first"
    )
    if evaluation.pending.has_lock_from(end) or any(key >= end for key in state.locks):
        state.locks.refuse_from(end, evaluation.now + request.refuse_s)
        return RangeEnded(False)
    evaluation.add(SetRangeEnd(end))
    evaluation.range_end = end
    return RangeEnded(True)


def inherit_cursors(request: InheritCursors, evaluation: Evaluation) -> Message:
    """Take over the cursors and the clock of the old partition, unless this one has settings already."""
    if evaluation.get(Kind.SETTINGS, b"") is None:
        for name, position in request.positions.items():
            evaluation.add(AdvanceCursor(name, position))
        commit_clock(request.clock, evaluation)
        if evaluation.commands:
            evaluation.add(SYNC)
    return Done()


def subtract_moved(request: SubtractMoved, evaluation: Evaluation) -> Message:
    """Subtract moved items from the item counts."""
    evaluation.require_consumer(request.split)
    evaluation.add(SubtractMovedItems(request.end, list(request.counts)))
    return Done()


def purge(request: Purge, evaluation: Evaluation) -> Message:
    """Delete the next items beyond the end of the range, with their entries in local indexes."""
    state = evaluation.state
    keyspace = state.keyspace
    if not state.end:
        return PurgeProgress(True)
    prefix, done = len(keyspace.prefix(Kind.ITEM)), True
    for found, _stored in islice(keyspace.scan(Kind.ITEM, max(state.end, request.end)), evaluation.rows_max):
        done = False
        key = found[prefix:]
        current = evaluation.get(Kind.ITEM, key)
        if current is None:
            continue  # an earlier request deletes it, and is not applied yet
        evaluation.add(PurgeItem(key))
        change_index_entries(key, current, None, evaluation, counted=False)
    return PurgeProgress(done)
