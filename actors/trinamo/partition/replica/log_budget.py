"""The memory of all logs of a node has one budget (docs/design/storage.md).

Beyond the budget, the node truncates the logs of hibernating partitions, and then three quarters of the largest others. On
disk it flushes `data` first. A leader keeps the entries that a responding follower lacks, unless the logs take twice the
budget. It always keeps the entries after a snapshot that it sends. A node that was down may need more snapshots as a
result.

A write only adds to an estimate. The logs are counted when the estimate exceeds the budget, so a request does not visit them.
"""

from collections.abc import Callable, Collection
from typing import Final, Protocol

ENTRY_MEMORY: Final = 200
"""Bytes that are counted for each entry beside its payload, for its Python objects."""
OVERDRAFT_MAX: Final = 2
"""At so many times the budget, leaders no longer keep the entries that slow followers lack."""


class LogOwner(Protocol):
    """A replica, as the budget sees it."""

    @property
    def log_memory(self) -> int:
        """The bytes that its log takes."""

    @property
    def hibernating(self) -> bool:
        """Whether its group is idle, so that its log is the least likely to be needed."""


class LogBudget:
    """Chooses the logs to truncate when those of a node take too much memory."""

    __slots__ = ("bytes_max", "estimate")

    def __init__(self, bytes_max: int) -> None:
        self.bytes_max = bytes_max
        self.estimate = 0
        """The bytes of all logs at the last count, plus those that were appended since. Logs add to it."""

    def is_exceeded(self, owners: Collection[LogOwner]) -> bool:
        """Return whether the logs of a node take more than the budget."""
        if self.estimate <= self.bytes_max:
            return False
        self.estimate = sum(owner.log_memory for owner in owners)
        return self.estimate > self.bytes_max

    def reduce[Owner: LogOwner](
        self, owners: Collection[Owner], share: float, shorten: Callable[[Owner, bool], None]
    ) -> None:
        """Shorten logs until all take a `share` of the budget: first the idle ones, and first the largest.

        `shorten` is told whether to keep the entries that slow followers lack. Call this directly after `is_exceeded`.
        """
        keep_needed = self.estimate <= OVERDRAFT_MAX * self.bytes_max
        candidates = [owner for owner in owners if owner.log_memory]
        candidates.sort(key=lambda owner: (owner.hibernating, owner.log_memory), reverse=True)
        for owner in candidates:
            if self.estimate <= share * self.bytes_max:
                return
            before = owner.log_memory
            shorten(owner, keep_needed)
            self.estimate -= before - owner.log_memory
