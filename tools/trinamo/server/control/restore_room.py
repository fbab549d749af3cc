"""Ends a restore before it uses up the memory or the disk, which would make the server reject the writes to all tables.

The old tables stay until the restored ones are complete, so both must fit. The size of indexes and the compression of RocksDB are
not known in advance. So the least that the items need is checked first, and then the most that each batch may need.
"""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Final

from trinamo.base.byte_sizes import size_text
from trinamo.cluster import TableRecord
from trinamo.cluster.filling import NoSpace
from trinamo.lsm.memory import portable_of
from trinamo.lsm.memory_probe import exceeds_memory
from trinamo.lsm.row_memory import VARIABLE as BUDGET_VARIABLE
from trinamo.lsm.sorted_rows import ROW_OVERHEAD
from trinamo.node.node import Node
from trinamo.supervisor.tables.table_snapshots import SavedTable
from trinamo.world.disk_space import free_and_kept
from trinamo.world.shared_disk import COPIES

FREEING_MAX_S: Final = 3.0  # for the nodes to delete the tables of a reset or restore just before
CHECK_S: Final = 0.1
_DISK_COPIES: Final = 2 * COPIES  # a store also owes the output of a compaction
_ROWS_PER_INDEX: Final = 2  # its entry, and the record of the change feed that leads to it


class RestoreRoom:
    """The room for one attempt of a restore, as `node` sees it. Its methods raise `NoSpace`.

    `processes` is the number of processes that share the replicas, and `directory` is the data directory.
    """

    def __init__(
        self,
        node: Node,
        copies: Sequence[SavedTable],
        processes: int,
        directory: Path | None,
        *,
        is_named: bool,
    ) -> None:
        self._node = node
        self._processes = processes
        self._directory = directory
        self._is_named = is_named
        self._is_portable = portable_of(node.store.engine) is not None
        self._in_flight = 0.0
        self._copies = copies
        self._size = sum((each.end - each.start) * self._replicas_here(each.record) for each in copies)

    async def require(self) -> None:
        """Fail if the items alone cannot fit."""
        if not self._is_portable:
            return
        rows = sum([await each.count_rows() * self._replicas_here(each.record) for each in self._copies])
        await self._wait(self._size + rows * ROW_OVERHEAD, self._size)

    @asynccontextmanager
    async def for_batch(self, table: TableRecord, count: int, size: int) -> AsyncIterator[None]:
        """Reserve the room of some rows while they are written."""
        indexes = len(table.indexes) + len(table.spec.local_indexes)
        needed = (size + count * ROW_OVERHEAD) * (1 + _ROWS_PER_INDEX * indexes) * self._replicas_here(table)
        await self._wait(needed, needed * _DISK_COPIES, needed)
        try:
            yield
        finally:
            self._in_flight -= needed

    def _replicas_here(self, table: TableRecord) -> float:
        return min(len(table.partitions[0].replicas), len(self._node.view.topology.nodes)) / self._processes

    async def _wait(self, memory: float, disk: float, reserved: float = 0.0) -> None:
        clock = self._node.world.clock
        deadline = clock.monotonic() + FREEING_MAX_S
        while shortage := self._shortage(memory + self._in_flight, disk + self._in_flight * _DISK_COPIES):
            if self._in_flight:  # those batches may need less than they have reserved
                deadline = clock.monotonic() + FREEING_MAX_S
            elif clock.monotonic() >= deadline:
                raise NoSpace(
                    f"its tables do not fit beside the present ones {shortage}{self._reset_advice()}"
                )
            await clock.sleep_until(clock.monotonic() + CHECK_S)
        self._in_flight += reserved

    def _reset_advice(self) -> str:
        if not self._is_named:  # a reset would delete this snapshot
            return ""
        return ". Or first run `trinamo reset`, which deletes all tables, backups and unnamed snapshots"

    def _budget_advice(self) -> str:
        if self._is_named and self._directory is not None:
            return f"Start the server again with a higher {BUDGET_VARIABLE}, or delete tables or backups"
        return (
            f"Delete tables or backups. A higher {BUDGET_VARIABLE} needs a restart, which ends this snapshot"
        )

    def _shortage(self, memory: float, disk: float) -> str | None:
        """Return what is lacking, and how to get it."""
        if self._is_portable and memory and (described := exceeds_memory(int(memory))):
            return f"(with them, {described}). {self._budget_advice()}"
        shared = self._node.world.storage.disk
        if shared is None or self._directory is None or not disk:
            return None
        try:
            free, kept = free_and_kept(self._directory)
        except OSError:
            return None  # the write reports the cause
        spare = shared.count_room() - kept // 2  # only a client's request may borrow from the kept space
        margin = min(self._size, kept)  # during a flush, a store's rows count twice
        if spare < disk + margin:
            return f"(the disk has {size_text(free)} left, and would be almost full). Make room on it"
        return None
