"""Requests to a partition that is being split, and their answers.

`split` is the name of the split as a consumer of the feed. The partition refuses the request when that split is over
(docs/design/splits.md, rule 9).
"""

from trinamo.base import frozen
from trinamo.partition.messages.requests import Done, PartitionRequest
from trinamo.wire import Message


@frozen
class RangeEnded(Message):
    """Whether the partition no longer serves the keys from the new end on. If not, it does so after another request."""

    WIRE = "split.range_ended"
    done: bool


@frozen
class EndRange(PartitionRequest[RangeEnded]):
    """Stop serving the keys from `end` on. Their items stay until they are purged.

    If transactions have locked some of them, refuse new locks there for `refuse_s` seconds.
    """

    WIRE = "split.end_range"
    end: bytes
    split: str = ""
    refuse_s: float = 0.05


@frozen
class SplitCancelled(Message):
    """Whether the split is cancelled. If not, the range has ended before, and the split can only be completed."""

    WIRE = "split.cancelled"
    done: bool


@frozen
class CancelSplit(PartitionRequest[SplitCancelled]):
    """Stop recording changes for a split at the key `end`, and never end the range for it."""

    WIRE = "split.cancel"
    end: bytes
    split: str


@frozen
class InheritCursors(PartitionRequest[Done]):
    """Give a new partition the cursors of the old one, as they were when its range ended.

    This has no effect once the new partition has settings. From then on it may be in force, and the cursors of the old
    partition may be ahead of its own.
    """

    WIRE = "split.inherit_cursors"
    positions: dict[str, int]
    clock: int = 0
    """The last hybrid timestamp of the old partition. Those of the new one follow it, so the changes of an item stay in order."""


@frozen
class SubtractMoved(PartitionRequest[Done]):
    """Subtract the `counts` of the items from `end` on from those of the partition, once. Another one counts them now."""

    WIRE = "split.subtract_moved"
    end: bytes
    counts: tuple[int, ...]
    split: str = ""


@frozen
class PurgeProgress(Message):
    """Whether all items that another partition has taken over are deleted."""

    WIRE = "split.purge_progress"
    done: bool


@frozen
class Purge(PartitionRequest[PurgeProgress]):
    """Delete some of the items from `end` on, where the partition's range ends according to the catalog.

    Moved items before that key stay: their split is not complete, and may have to copy them again.
    """

    WIRE = "split.purge"
    end: bytes = b""
