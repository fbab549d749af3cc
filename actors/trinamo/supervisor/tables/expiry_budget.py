"""The queues of expiring items on a node share one bound (`trinamo.partition.evaluation.expiry`).

A shorter queue loses no item. Its partition is only read again sooner.
"""

from typing import Final

from trinamo.base import PartitionId
from trinamo.partition.evaluation.expiry import KNOWN_MAX, ExpiryQueue

NODE_KNOWN_MAX: Final = 4 * KNOWN_MAX
STEP_MAX: Final = 1024  # items that are forgotten at once: under a millisecond


class ExpiryBudget:
    """Shortens the longest queue when all queues have too many items."""

    def __init__(self) -> None:
        self._queues: dict[PartitionId, ExpiryQueue] = {}
        self._estimate = 0  # the items at the last count, plus those that were added since

    def add(self, partition: PartitionId, queue: ExpiryQueue) -> None:
        """Count an empty queue, in place of the partition's earlier one."""
        self._queues[partition] = queue
        queue.on_added = self._on_added

    def remove(self, partition: PartitionId) -> None:
        self._queues.pop(partition, None)

    def _on_added(self) -> None:
        self._estimate += 1
        if self._estimate <= NODE_KNOWN_MAX:
            return
        self._estimate = sum(map(len, self._queues.values()))
        # Leave room even if the count is just under the bound. Otherwise each write would count again.
        room = NODE_KNOWN_MAX // 256
        while self._estimate > NODE_KNOWN_MAX - room:
            longest = max(self._queues.values(), key=len)
            if len(longest) <= 1:  # a queue without its next item would be read again and again
                return
            count = min(STEP_MAX, len(longest) // 2)
            longest.forget_last(count)
            self._estimate -= count
