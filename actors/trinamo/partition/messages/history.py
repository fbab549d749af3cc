"""Requests about the past of a partition, and those that fill a new one with a copy (docs/design/backups.md)."""

from trinamo.base import immutable
from trinamo.partition.messages.requests import Done, PartitionRequest, WholePartitionRequest, are_in_range
from trinamo.wire import Message


@immutable
class HistoryState(Message):
    """The last hybrid timestamp of a partition, the time before which it cannot be read, and the bytes of its history."""

    WIRE = "history.state"
    clock: int
    horizon_us: int
    size: int


@immutable
class ReadHistoryState(PartitionRequest[HistoryState]):
    """Read the state of the history."""

    WIRE = "history.read_state"


@immutable
class ChangeTimes(Message):
    """Times of versions, in ascending order."""

    WIRE = "history.change_times"
    times: tuple[int, ...]


@immutable
class ReadChangeTimes(PartitionRequest[ChangeTimes]):
    """Read the time of the first version in each of `count` intervals, which have `step_us` each from `start_us` on."""

    WIRE = "history.read_change_times"
    start_us: int
    step_us: int
    count: int


@immutable
class Changes(Message):
    """For each version its time and the CRC-32 of its key, which is enough to notice an item that changes again."""

    WIRE = "history.changes"
    rows: tuple[tuple[int, int], ...]


@immutable
class ReadChanges(PartitionRequest[Changes]):
    """Read the first or the `last` `count` versions in the period [start_us, end_us). The `key` b"" means all items."""

    WIRE = "history.read_changes"
    key: bytes
    start_us: int
    end_us: int
    count: int
    last: bool


@immutable
class RaiseClock(WholePartitionRequest[Done]):
    """Make all later hybrid timestamps of the partition greater than `time_us`."""

    WIRE = "history.raise_clock"
    time_us: int


PastRow = tuple[bytes, int, bool, int, bytes | None]
"""A key, the time of its last change until the moment (0 if unknown), whether it has changed since, and the size and bytes of
its item then."""


@immutable
class PastRows(Message):
    """Rows in the order of their keys. `rest` is the key at which to continue, None at the end of the range.

    They are only correct if the moment is not before `horizon_us`.
    """

    WIRE = "history.rows"
    rows: tuple[PastRow, ...]
    rest: bytes | None
    horizon_us: int


@immutable
class ReadPast(PartitionRequest[PastRows]):
    """Read the next keys of the range [start, end) as they were at a moment. The end b"" means no end.

    Without `items`, only keys with versions are read. If the range is not `checked`, a split may have ended it.
    """

    WIRE = "history.read"
    start: bytes
    end: bytes
    moment_us: int
    items: bool = True
    checked: bool = True

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return not self.checked or (self.start >= start and (not end or (bool(self.end) and self.end <= end)))


@immutable
class TrimHistory(PartitionRequest[Done]):
    """Remove the oldest versions: those that the settings no longer keep, and those with a time up to `up_to_us`.

    Versions that are held for a copy or an export stay, unless the request is `forced`. One request removes a bounded number.
    """

    WIRE = "history.trim_up_to"
    up_to_us: int = 0
    forced: bool = False


@immutable
class Filled(Message):
    """The answer to `Fill`. No item was written if the partition is `complete`, or if a global index lags."""

    WIRE = "history.filled"
    complete: bool = False
    lagging_index: str | None = None


@immutable
class Fill(PartitionRequest[Filled]):
    """Put (key, size, item bytes) into a table that users cannot write yet. With `last`, no later `Fill` has an effect."""

    WIRE = "history.fill"
    rows: tuple[tuple[bytes, int, bytes], ...]
    last: bool = False

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return are_in_range(tuple(row[0] for row in self.rows), start, end)

    def adds_data(self) -> bool:
        return bool(self.rows) or not self.last  # a request with neither asks whether there is space
