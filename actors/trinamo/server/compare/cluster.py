"""The service of `--compare`: a cluster with nodes, whose requests also go to another endpoint."""

from pathlib import Path

import trio

from trinamo.gateway.control_routes import BadControlRequest, ControlRequest
from trinamo.server.compare.comparison import Comparison, Local
from trinamo.server.compare.differences import Differences, report
from trinamo.server.compare.mirror import Mirror
from trinamo.server.config import Config
from trinamo.server.control.snapshots import Snapshots
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.status import cluster_status
from trinamo.server.upstream.engine import open_engine
from trinamo.server.upstream.history import WriteLog
from trinamo.server.upstream.names import Tree
from trinamo.world import Clock


class ComparedCluster(Cluster):
    """Resets and snapshots apply to the other endpoint too. Differences outlast them."""

    def __init__(self, config: Config, *, clock: Clock | None = None) -> None:
        assert config.compare is not None
        assert config.compare.temporary, "a comparison touches no table of others"
        super().__init__(config, clock=clock)
        self._remote = config.compare
        self.differences = Differences(self._remote.target, {"wording": config.wording})
        self.reports_at_end = True
        self.snapshots = _MirroredSnapshots(self)
        self.routes.replace("GET", "differences", self._show)
        self.routes.replace("GET", "cluster", self._status)
        self.mirror: Mirror
        self.comparison: Comparison

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        is_realistic = self.config.mode == "realistic"
        local = Local(self.clock, self.wall_clock.now, lambda: self.faults.active, is_realistic)
        async with open_engine(self._remote, self.clock) as engine:
            self.mirror = Mirror(engine, self.clock)
            self.comparison = Comparison(local, self.mirror, self.differences)
            self.layers.wrap_engine(self.comparison.answer)
            await super().run(task_status=task_status)

    async def finish(self) -> list[str]:
        lines = await self.mirror.engine.finish()
        if self.reports_at_end:
            lines += report([self.differences.show()], self.differences.file(1), Path())
        return lines

    async def _remove_tables(self, account: str | None, region: str | None) -> None:
        if account is not None or region is not None:
            raise BadControlRequest("with --compare all accounts and Regions have the same tables")
        async with self.comparison.turn:
            await super()._remove_tables(account, region)
            self.comparison.reads.clear()
            await self.mirror.reset()

    async def _status(self, _: ControlRequest) -> Tree:
        count = len(self.differences.show()["differences"])
        return cluster_status(self) | {"compare": self.mirror.engine.show() | {"differences": count}}

    async def _show(self, request: ControlRequest) -> Tree:
        query = request.parameters
        if "file" not in query:
            return self.differences.show()
        number = query["file"]
        file = self.differences.file(int(number)) if number.isdecimal() and len(number) < 9 else None
        if file is None:
            raise BadControlRequest(f"there is no file of a difference {number[:20]!r}")
        return file


class _MirroredSnapshots(Snapshots):
    """The other endpoint returns to a snapshot by the writes that have led to it."""

    def __init__(self, cluster: ComparedCluster) -> None:
        super().__init__(cluster)
        self._compared = cluster
        self._states: dict[str, tuple[WriteLog, dict[str, str]]] = {}

    async def take(self, account: str | None = None, region: str | None = None) -> str:
        if account is not None or region is not None:
            raise BadControlRequest("with --compare all accounts and Regions have the same tables")
        mirror = self._compared.mirror
        async with self._compared.comparison.turn:
            id_ = await super().take()
            self._states[id_] = mirror.history.copy(), dict(mirror.aside)
        return id_

    async def restore(self, id_: str) -> None:
        async with self._compared.comparison.turn:
            await super().restore(id_)
            self._compared.comparison.reads.clear()
            await self._compared.mirror.restore(*self._states[id_])

    def remove(self, id_: str) -> None:
        super().remove(id_)
        self._states.pop(id_, None)

    def clear(self) -> None:
        super().clear()
        self._states.clear()
