"""The engine of `--compare`: our nodes, whose requests also go to another endpoint."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import trio

from trinamo.base import Tree
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.server.compare.comparison import Comparison, Local
from trinamo.server.compare.differences import Differences, report
from trinamo.server.compare.mirror import Mirror
from trinamo.server.control.snapshots import Snapshots
from trinamo.server.nodes.engine import Nodes
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.status import cluster_status
from trinamo.server.upstream.engine import open_engine
from trinamo.server.upstream.history import SavedWrites, WriteLog


class Compared:
    """A `ServiceEngine`. Resets and snapshots apply to the other endpoint too. Differences outlast them."""

    def __init__(self, cluster: Cluster) -> None:
        config = cluster.config
        assert config.compare is not None
        assert config.compare.temporary, "a comparison touches no table of others"
        self._cluster = cluster
        self.own_nodes = Nodes(cluster)
        self._remote = config.compare
        self.differences = Differences(self._remote.target, {"wording": config.wording})
        self.reports_at_end = True
        self.snapshots = _MirroredSnapshots(cluster, self)
        self.views = {"differences": self._show, "cluster": self._status}
        self.mirror: Mirror
        self.comparison: Comparison

    @asynccontextmanager
    async def open(self) -> AsyncIterator[None]:
        cluster = self._cluster
        is_realistic = cluster.config.mode == "realistic"
        local = Local(cluster.clock, cluster.wall_clock.now, lambda: cluster.faults.active, is_realistic)
        async with open_engine(self._remote, cluster.clock) as engine, self.own_nodes.open():
            self.mirror = Mirror(engine, cluster.clock)
            self.comparison = Comparison(local, self.mirror, self.differences)
            yield

    async def start(self, nursery: trio.Nursery) -> None:
        await self.own_nodes.start(nursery)

    async def answer(self, request: ApiRequest) -> bytes | ApiError:
        return await self.comparison.answer(self.own_nodes.answer, request)

    async def history(self) -> SavedWrites:
        async with self.comparison.turn:
            return SavedWrites.of(self.mirror.history, self.mirror.aside)

    @asynccontextmanager
    async def replaying(self, history: SavedWrites) -> AsyncIterator[None]:
        async with self.comparison.turn:
            yield
            self.comparison.reads.clear()
            await self.mirror.restore(history.log(), dict(history.aside))

    async def finish(self) -> list[str]:
        lines = await self.mirror.engine.finish()
        if self.reports_at_end:
            lines += report([self.differences.show()], self.differences.file(1), Path())
        return lines

    async def remove_tables(self, account: str | None, region: str | None) -> None:
        if account is not None or region is not None:
            raise BadControlRequest("with --compare all accounts and Regions share the same tables")
        async with self.comparison.turn:
            await self.own_nodes.remove_tables(account, region)
            self.comparison.reads.clear()
            await self.mirror.reset()

    async def _status(self, _: ControlRequest) -> Tree:
        count = len(self.differences.show()["differences"])
        return cluster_status(self._cluster) | {"compare": self.mirror.engine.show() | {"differences": count}}

    async def _show(self, request: ControlRequest) -> Tree:
        query = request.parameters
        if "file" not in query:
            return self.differences.show()
        number = query["file"]
        file = self.differences.file(int(number)) if number.isdecimal() and len(number) < 9 else None
        if file is None:
            raise BadControlRequest(f"there is no file for difference {number[:20]!r}")
        return file


class _MirroredSnapshots(Snapshots):
    """The other endpoint returns to a snapshot by the writes that have led to it."""

    def __init__(self, cluster: Cluster, compared: Compared) -> None:
        super().__init__(cluster)
        self._compared = compared
        self._states: dict[str, tuple[WriteLog, dict[str, str]]] = {}

    async def take(self, account: str | None = None, region: str | None = None) -> str:
        if account is not None or region is not None:
            raise BadControlRequest("with --compare all accounts and Regions share the same tables")
        mirror = self._compared.mirror
        async with self._compared.comparison.turn:
            id_ = await super().take()
            self._states[id_] = mirror.history.copy(), dict(mirror.aside)
        return id_

    async def restore(self, id_: str) -> list[Tree]:
        async with self._compared.comparison.turn:
            replayable = await super().restore(id_)
            self._compared.comparison.reads.clear()
            await self._compared.mirror.restore(*self._states[id_])
        return replayable

    def remove(self, id_: str) -> None:
        super().remove(id_)
        self._states.pop(id_, None)

    def clear(self) -> None:
        super().clear()
        self._states.clear()
