"""The tables of a sandbox: its copy of the initial tables, and a stack of checkpoints.

A checkpoint is a snapshot of one account. Unlike the snapshots of the cluster, it does not hold back the requests of others. It
stays in the process that took it. The caller must hold back the requests of the sandbox.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

import attrs
import trio

from trinamo.base import OperatingError
from trinamo.cluster import JobLedger
from trinamo.cluster.scalable_targets import copy_targets, replace_targets
from trinamo.gateway.control_routes import BadControlRequest
from trinamo.model.requests.errors import ApiError
from trinamo.model.scaling.targets import ScalableTarget
from trinamo.server.control.live_cluster import LiveCluster, everywhere, live_node
from trinamo.server.control.snapshots import reset_catalog, tables_of
from trinamo.server.sandboxes.sandbox import SandboxSpec
from trinamo.supervisor.tables.table_snapshots import SavedTable, restore_snapshot, take_snapshot
from trinamo.world.spool import Spool

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable

ATTEMPTS_MAX: Final = 3  # an election can fail a request, and on a busy machine there are many
CHECKPOINTS_MAX: Final = 32  # an adapter needs one for each level of nested suites


@attrs.frozen(eq=False)
class _Checkpoint:
    tables: list[SavedTable]
    targets: list[ScalableTarget]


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
        self._stack: list[_Checkpoint | None] = [None]  # None stands for the initial tables
        self._unchanged: set[str] | None = None
        """The ids of the tables while they equal the last checkpoint. A control request may replace tables, too."""

    def __repr__(self) -> str:
        return f"<Contents {self._spec.id} checkpoint={self.last}>"

    @property
    def last(self) -> int:
        """The number of the last checkpoint."""
        return len(self._stack) - 1

    def mark_changed(self) -> None:
        self._unchanged = None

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
        self._unchanged = self._table_ids()

    async def push(self) -> None:
        """Add a checkpoint with the present tables."""
        if self.last >= CHECKPOINTS_MAX:
            raise BadControlRequest(
                f"the sandbox has {CHECKPOINTS_MAX} checkpoints already; a reset to an earlier one removes the later ones"
            )
        self._stack.append(self._stack[-1] if self._unchanged == self._table_ids() else await self._copy())
        self._unchanged = self._table_ids()

    async def return_to(self, number: int) -> None:
        """Restore a checkpoint, and remove the later ones."""
        wanted = self._stack[number]
        is_there = wanted is self._stack[-1] and self._unchanged == self._table_ids()
        del self._stack[number + 1 :]
        if is_there:
            return
        self.mark_changed()
        if wanted is None:
            await reset_catalog(self._cluster, self._spec.id)
            await self.create()
        else:
            await self._restore(wanted)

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
        self._unchanged = self._table_ids()

    def _table_ids(self) -> set[str]:
        records = live_node(self._cluster).view.tables.values()
        return {each.table_id for each in filter(tables_of(self._spec.id, None), records)}
