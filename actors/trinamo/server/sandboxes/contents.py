"""The tables of a sandbox: its copy of the initial tables, and a stack of checkpoints.

A checkpoint is a snapshot of one account. Unlike the snapshots of the cluster, it does not hold back the requests of others. It
stays in the process that took it. The caller must hold back the requests of the sandbox.

Most tests only write items. A reset then reverts the tables that they have written (`reverts`). Otherwise it replaces all tables.
"""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

import attrs
import trio

from trinamo.base import OperatingError
from trinamo.cluster import JobLedger, TableRecord
from trinamo.cluster.scalable_targets import copy_targets, replace_targets
from trinamo.gateway.control_routes import BadControlRequest
from trinamo.model.requests.errors import ApiError
from trinamo.model.scaling.targets import ScalableTarget
from trinamo.model.tables.specs import TableSpec
from trinamo.server.control.live_cluster import LiveCluster, everywhere, live_node
from trinamo.server.control.snapshots import reset_catalog, tables_of
from trinamo.server.sandboxes.reverts import can_revert, revert
from trinamo.server.sandboxes.sandbox import ANYTHING, SandboxSpec
from trinamo.supervisor.tables.table_snapshots import SavedTable, restore_snapshot, take_snapshot
from trinamo.world.spool import Spool

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable

ATTEMPTS_MAX: Final = 3  # an election can fail a request, and on a busy machine there are many
CHECKPOINTS_MAX: Final = 32  # an adapter needs one for each level of nested suites

_Layout = dict[str, tuple[int, TableSpec]]
"""The number of partitions and the settings of each table, by its id."""


@attrs.frozen(eq=False)
class _Checkpoint:
    tables: Sequence[SavedTable] = ()
    """The initial state has no copies if its tables are empty."""
    targets: Sequence[ScalableTarget] = ()
    is_initial: bool = False
    written: frozenset[str] = frozenset()
    """The names of the tables in which it differs from the checkpoint before."""


class Contents:
    """Creates, copies and restores the tables of one sandbox. Its methods raise `BadControlRequest`."""

    def __init__(
        self,
        cluster: LiveCluster,
        spec: SandboxSpec,
        initial: Sequence["InitialTable"],
        directory: Path | None,
    ) -> None:
        self.lock = trio.Lock()
        """Held during each control request for the sandbox."""
        self._cluster = cluster
        self._spec = spec
        self._initial = initial
        self._directory = directory
        self._stack = [_Checkpoint(is_initial=True)]
        self._written = {ANYTHING}
        """The names of the tables that may differ from the last checkpoint."""
        self._tables: _Layout = {}
        """The tables at that time. Control requests, splits and auto scaling change tables without a request of the sandbox."""

    def __repr__(self) -> str:
        return f"<Contents {self._spec.id} checkpoint={self.last}>"

    @property
    def last(self) -> int:
        """The number of the last checkpoint."""
        return len(self._stack) - 1

    def mark_changed(self, names: Iterable[str] = (ANYTHING,)) -> None:
        self._written.update(names)

    async def create(self) -> None:
        """Create the initial tables. Their requests pass neither layers nor faults, and are no usage."""
        from trinamo.server.init.loader import InitialLoader

        cluster, spec = self._cluster, self._spec
        for attempt in range(1, ATTEMPTS_MAX + 1):
            loader = InitialLoader(live_node(cluster).handle, cluster.clock, spec.region, account=spec.id)
            try:
                await loader.load(self._initial)
                break
            except (ValueError, OperatingError) as error:
                cause = error.__cause__
                if attempt == ATTEMPTS_MAX or (isinstance(cause, ApiError) and cause.status < 500):
                    raise BadControlRequest(f"the tables of the sandbox were not created: {error}") from error
            await reset_catalog(cluster, spec.id)  # the loader gives no items to a table that exists
        if not self._stack[0].tables and any(table.items for table in self._initial):
            self._stack[0] = attrs.evolve(await self._copy(), is_initial=True)
        self._mark_unchanged()

    async def push(self) -> None:
        """Add a checkpoint with the present tables."""
        if self.last >= CHECKPOINTS_MAX:
            raise BadControlRequest(
                f"the sandbox already has {CHECKPOINTS_MAX} checkpoints; a reset to an earlier checkpoint removes "
                "the later checkpoints"
            )
        written = self._written_since(self.last)
        copy = await self._copy() if written else self._stack[-1]
        self._stack.append(attrs.evolve(copy, written=written))
        self._mark_unchanged()

    async def return_to(self, number: int) -> None:
        """Restore a checkpoint, and remove the later ones."""
        wanted, written = self._stack[number], self._written_since(number)
        self.mark_changed()  # in case it fails
        if written and not await self._revert(wanted, written):
            if wanted.is_initial:
                await reset_catalog(self._cluster, self._spec.id)
                await self.create()
            else:
                await self._restore(wanted)
        del self._stack[number + 1 :]  # only now, so that a failed reset can be repeated
        self._mark_unchanged()

    def _written_since(self, number: int) -> frozenset[str]:
        written = frozenset(self._written).union(*(each.written for each in self._stack[number + 1 :]))
        return written if self._tables == self._present_tables() else written | {ANYTHING}

    def _mark_unchanged(self) -> None:
        self._written, self._tables = set(), self._present_tables()

    async def _revert(self, checkpoint: _Checkpoint, written: frozenset[str]) -> bool:
        """Undo the writes to the items of some tables. Returns False if the tables must be replaced instead."""
        if ANYTHING in written or not live_node(self._cluster).database.tables.settled:
            return False  # in realistic mode, a replica could still return the items of the last test
        node, copies = live_node(self._cluster), {each.record.address: each for each in checkpoint.tables}
        records = [each for each in self._records() if each.is_visible and each.spec.name in written]
        pairs = [(each, copies.get(each.address)) for each in records]
        if not all(can_revert(*pair) for pair in pairs):
            return False
        try:
            for record, copy in pairs:
                if not await revert(node, record, copy):
                    return False
        except (OperatingError, ApiError):
            return False
        return True

    async def _copy(self) -> _Checkpoint:
        node, account, spool = live_node(self._cluster), self._spec.id, Spool(self._directory)
        chosen = tables_of(account, None)
        try:
            for record in filter(chosen, list(node.view.tables.values())):
                await node.database.replicas.receive(record)
            tables = await take_snapshot(
                node.catalog, node.router, chosen, node.world.clock, spool, trio.lowlevel.checkpoint
            )
        except OperatingError as error:
            spool.close()
            raise BadControlRequest(f"the checkpoint failed: {error}") from error
        return _Checkpoint(tables, copy_targets(node.view, account, None))

    async def _restore(self, checkpoint: _Checkpoint) -> None:
        node, account = live_node(self._cluster), self._spec.id
        clock = node.world.clock
        try:
            await JobLedger(node.router).clear(account, None)  # their tables are replaced
            await restore_snapshot(
                node.catalog, node.router, checkpoint.tables, tables_of(account, None), clock
            )
            await replace_targets(node.catalog, account, None, checkpoint.targets, clock.wall())
        except OperatingError as error:
            raise BadControlRequest(f"the checkpoint was not restored: {error}") from error
        await everywhere(self._cluster, "follow catalog", version=node.view.version)

    def _records(self) -> list[TableRecord]:
        return list(filter(tables_of(self._spec.id, None), live_node(self._cluster).view.tables.values()))

    def _present_tables(self) -> _Layout:
        return {each.table_id: (len(each.partitions), each.target_spec) for each in self._records()}
