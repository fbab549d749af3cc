"""Workers: tasks that a control loop starts and restarts."""

from abc import abstractmethod
from collections.abc import Iterable
from itertools import chain
from typing import ClassVar

import trio

from trinamo.actor import Backoff
from trinamo.base import OperatingError, PartitionId
from trinamo.base.log import Logger
from trinamo.cluster.records import TableRecord
from trinamo.supervisor.loop.control_context import ControlContext
from trinamo.supervisor.loop.control_loop import TableLoop

_log = Logger("trinamo.cluster")


class Worker:
    """A task that a `WorkerSet` runs, again and again while it is wanted."""

    def __init__(self) -> None:
        self.scope = trio.CancelScope()
        self._notified = trio.Event()

    def notify(self) -> None:
        """Make the worker check at once if there is work."""
        self._notified.set()

    @abstractmethod
    async def run(self) -> None:
        """Work until there is nothing to do. Raises operating errors."""

    def ended(self) -> None:
        """Called once, when the worker will not run again."""


class WorkerSet[K](TableLoop):
    """Keeps one worker running for each key that is wanted."""

    retry_s: ClassVar[float] = 0.1  # a worker runs again after its work has ended or failed

    def __init__(self, context: ControlContext) -> None:
        super().__init__(context)
        self._workers: dict[K, Worker] = {}
        self._keys: dict[str, dict[PartitionId | None, list[K]]] = {}
        """The workers that each table wanted last, by `partition_of`."""
        self._wanted_by: dict[K, str] = {}  # the table that has last wanted each worker
        self._nursery: trio.Nursery | None = None

    def __repr__(self) -> str:
        return f"<{self.name} {self.context.node} {len(self._workers)} workers>"

    def notify(self, table_id: str | None = None) -> None:
        super().notify(table_id)
        self._notify_workers(
            self._workers if table_id is None else chain(*self._keys.get(table_id, {}).values())
        )

    def notify_partition(self, table_id: str, partition: PartitionId) -> None:
        super().notify_partition(table_id, partition)
        self._notify_workers(self._keys.get(table_id, {}).get(partition, ()))

    def _notify_workers(self, keys: Iterable[K]) -> None:
        for key in keys:
            if key in self._workers:
                self._workers[key].notify()

    async def run(self) -> None:
        self._workers.clear()  # of a run that failed
        self._keys.clear()
        self._wanted_by.clear()
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            await super().run()

    def has_work(self, table: TableRecord) -> bool:
        wanted = self._wanted_by_partition(table)
        return wanted != self._keys.get(table.table_id, {}) or not self._are_running(chain(*wanted.values()))

    def has_work_in(self, table: TableRecord, partition: PartitionId) -> bool:
        wanted = list(self.wanted_in(table, partition))
        return wanted != self._keys.get(table.table_id, {}).get(partition, []) or not self._are_running(
            wanted
        )

    def _are_running(self, keys: Iterable[K]) -> bool:
        return all(key in self._workers for key in keys)

    def _wanted_by_partition(self, table: TableRecord) -> dict[PartitionId | None, list[K]]:
        wanted: dict[PartitionId | None, list[K]] = {}
        for key in self.wanted(table):
            wanted.setdefault(self.partition_of(key), []).append(key)
        return wanted

    async def reconcile_table(self, table_id: str, table: TableRecord | None) -> bool:
        wanted = {} if table is None else self._wanted_by_partition(table)
        for partition in dict.fromkeys((*self._keys.get(table_id, ()), *wanted)):
            self._keep_running(table_id, partition, wanted.get(partition, []))
        return True

    async def reconcile_partition(self, table: TableRecord, partition: PartitionId) -> bool:
        self._keep_running(table.table_id, partition, list(self.wanted_in(table, partition)))
        return True

    def _keep_running(self, table_id: str, partition: PartitionId | None, wanted: list[K]) -> None:
        """Start the wanted workers of a partition, and cancel its other workers."""
        assert self._nursery is not None, "it runs"
        keys = self._keys.setdefault(table_id, {})
        for key in keys.pop(partition, ()):
            if key not in wanted and key in self._workers:
                self._workers[key].scope.cancel()
        if wanted:
            keys[partition] = wanted
        elif not keys:
            del self._keys[table_id]
        for key in wanted:
            self._wanted_by[key] = table_id
            if key not in self._workers:
                worker = self._workers[key] = self.make_worker(key)
                self._nursery.start_soon(self._run_worker, key, worker)

    async def _run_worker(self, key: K, worker: Worker) -> None:
        clock = self.context.clock
        backoff = Backoff(clock)
        try:
            with worker.scope:
                while True:
                    await (
                        trio.lowlevel.checkpoint_if_cancelled()
                    )  # it may have been cancelled after it was scheduled
                    backoff.on_start()
                    try:
                        await worker.run()
                    except OperatingError as error:
                        _log.info(
                            "worker failed",
                            loop=self.name,
                            node=self.context.node,
                            key=key,
                            reason=str(error),
                        )
                    except Exception as error:  # noqa: BLE001  # whatever is wrong, it ends this worker only
                        _log.error(
                            "worker failed", loop=self.name, node=self.context.node, key=key, exc_info=error
                        )
                        await backoff.wait()
                    await clock.sleep_until(clock.monotonic() + self.retry_s)
        finally:
            worker.ended()
            del self._workers[key]
        # The key may be wanted again, perhaps by the next table that uses the same partition.
        table_id, partition = self._wanted_by.pop(key), self.partition_of(key)
        if partition is None:
            super().notify(table_id)
        else:
            super().notify_partition(table_id, partition)

    @abstractmethod
    def wanted(self, table: TableRecord) -> Iterable[K]:
        """Return the keys of all workers that this node must run now for a table, in order. No other present table has the same."""

    def partition_of(self, key: K) -> PartitionId | None:
        """Return the partition that this node must lead to run a worker, None if the worker belongs to the whole table."""
        return None

    def wanted_in(self, table: TableRecord, partition: PartitionId) -> Iterable[K]:
        """Return those keys of `wanted` that belong to a partition, without visiting the other partitions."""
        return ()

    @abstractmethod
    def make_worker(self, key: K) -> Worker:
        """Return a new worker for a key."""
