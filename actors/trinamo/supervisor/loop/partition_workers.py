"""Workers that run on the node that leads a partition.

A worker does its work in steps. Between two steps it waits until something has changed, or until the next step is due.
"""

from abc import abstractmethod
from collections.abc import Iterable, Iterator
from typing import NamedTuple

import trio

from trinamo.base import PartitionId
from trinamo.cluster.records import TableRecord
from trinamo.partition import ReplicaView
from trinamo.partition.reads.feed_progress import FeedProgress
from trinamo.supervisor.loop.control_context import ControlContext, LedPartition
from trinamo.supervisor.loop.worker_set import Worker, WorkerSet
from trinamo.world import move_on_at


class WorkerKey(NamedTuple):
    """The partition that a worker works on, and its name there."""

    partition: PartitionId
    name: str


class PartitionWorkers(WorkerSet[WorkerKey]):
    """Keeps workers running on the partitions that this node leads."""

    def wanted(self, table: TableRecord) -> Iterator[WorkerKey]:
        names = list(self.names(table))
        for led in self.context.led(table) if names else ():
            for name in names:
                yield WorkerKey(led.route.partition, name)

    def partition_of(self, key: WorkerKey) -> PartitionId:
        return key.partition

    def wanted_in(self, table: TableRecord, partition: PartitionId) -> Iterable[WorkerKey]:
        keys = [WorkerKey(partition, name) for name in self.names(table)]
        return keys if keys and self.context.find_led_in(table, partition, indexes=False) else ()

    @abstractmethod
    def names(self, table: TableRecord) -> Iterable[str]:
        """Return the names of the workers that each partition of a table needs."""


class PartitionWorker(Worker):
    """Works on one partition, step after step, for as long as this node leads it."""

    def __init__(self, context: ControlContext, key: WorkerKey) -> None:
        super().__init__()
        self.context = context
        self.key = key
        self._followed: FeedProgress | None = None

    async def run(self) -> None:
        clock = self.context.clock
        try:
            while (led := self.context.find_led(self.key.partition)) is not None:
                await trio.lowlevel.checkpoint_if_cancelled()  # one change may both notify and cancel it
                self._notified = trio.Event()
                wait_s = await self.step(led)
                if wait_s is None:
                    await self._notified.wait()
                elif wait_s > 0:
                    await move_on_at(clock, clock.monotonic() + wait_s, self._notified.wait)
        finally:
            self._unsubscribe()
            self.release()

    @abstractmethod
    async def step(self, led: LedPartition) -> float | None:
        """Do the next piece of work. Returns in how many seconds the next one is due.

        None means: after the next notification. After an operating error the worker starts again.
        """

    def follow_feed(self, replica: ReplicaView) -> FeedProgress:
        """Make the replica notify this worker when its feed grows or its settings change."""
        if replica.feed_progress is not self._followed:
            self._unsubscribe()
            self._followed = replica.feed_progress
            self._followed.subscribe(self.notify)
        return replica.feed_progress

    def _unsubscribe(self) -> None:
        if self._followed is not None:
            self._followed.unsubscribe(self.notify)
            self._followed = None

    def release(self) -> None:
        """Discard all state, because this node no longer leads the partition, or because a step has failed."""
