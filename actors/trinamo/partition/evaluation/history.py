"""Commands and evaluations for the history of a partition, and for filling a new one (docs/design/backups.md).

RANGE  "filled"    present when the partition has all items of its copy or import
"""

from itertools import islice
from typing import Final

from trinamo.base import frozen
from trinamo.lsm.layout import Kind
from trinamo.partition.evaluation.evaluation import Evaluation
from trinamo.partition.evaluation.writes import change_item
from trinamo.partition.messages.history import Fill, Filled, RaiseClock, TrimHistory
from trinamo.partition.messages.requests import Done
from trinamo.partition.state.command import Command, PendingValue
from trinamo.partition.state.state_update import StateUpdate
from trinamo.partition.state.stored import Value
from trinamo.wire import Message

TRIM_AT_ONCE: Final = 200  # versions that one command removes
_FILLED: Final = b"filled"


@frozen
class SetTime(Command):
    """Gives the following changes of its entry this time in the history; 0 for the timestamp of the entry."""

    time_us: int

    def apply(self, update: StateUpdate) -> None:
        update.commit_time_us = self.time_us


@frozen
class RemoveVersions(Command):
    """Removes versions from the history, each given by its key and time."""

    versions: list[tuple[bytes, int]]

    def apply(self, update: StateUpdate) -> None:
        if self.versions:
            update.remove_versions(self.versions)

    def log_bytes(self) -> int:
        return sum(len(key) + 16 for key, _ in self.versions)


@frozen
class EndFilling(Command):
    """Records that the partition has all items of its copy."""

    filled: bool = True

    def apply(self, update: StateUpdate) -> None:
        update.put(Kind.RANGE, _FILLED, b"")

    def pending(self) -> list[PendingValue]:
        return [(Kind.RANGE, _FILLED, Value(0, b""))]


def raise_clock(request: RaiseClock, evaluation: Evaluation) -> Message:
    """Commit an entry with a later timestamp, unless one is applied."""
    commit_clock(request.time_us, evaluation)
    return Done()


def commit_clock(time_us: int, evaluation: Evaluation) -> None:
    """Make sure that no leader ever gives an entry after the next one a timestamp up to `time_us`."""
    if evaluation.state.applied.clock < time_us:
        evaluation.timestamp(time_us)
        evaluation.add(SetTime(0))


def trim_history(request: TrimHistory, evaluation: Evaluation) -> Message:
    """Remove the oldest versions. The partition's own settings say which are kept: a worker's catalog may be old."""
    history, settings = evaluation.state.history, evaluation.settings()
    kept_after = settings.history_kept_after(evaluation.timestamp())
    held_after = None if request.forced else settings.held_after_us
    up_to = request.up_to_us if held_after is None else min(request.up_to_us, held_after)
    removed: list[tuple[bytes, int]] = []
    for key, time_us, _ in islice(history.oldest(), TRIM_AT_ONCE):
        if time_us > max(kept_after, up_to):
            break
        removed.append((key, time_us))
    if removed:
        evaluation.add(RemoveVersions(removed))
    return Done()


def fill(request: Fill, evaluation: Evaluation) -> Message:
    """Put items, unless the partition is complete: a late request must not overwrite what users have written since."""
    if evaluation.get(Kind.RANGE, _FILLED) is not None:
        return Filled(complete=True)
    if evaluation.lagging_index is not None:
        return Filled(lagging_index=evaluation.lagging_index)
    for key, size, item in request.rows:
        change_item(key, Value(size, item), evaluation)
        evaluation.propose_if_large()
    if request.last:
        evaluation.add(EndFilling())
    return Filled()
