"""Snapshots of tables, for tests that all start with the same data. They are lost when the process ends."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Final

import trio

from trinamo.base import OperatingError
from trinamo.cluster import TableCopy, TableRecord, TransferLedger, restore_snapshot, take_snapshot
from trinamo.gateway.control import BadControlRequest
from trinamo.node.live_cluster import LiveCluster, elsewhere, everywhere, live_node
from trinamo.world import move_on_at

SNAPSHOTS_MAX: Final = 64
SNAPSHOT_MAX_S: Final = 10.0  # how long requests may be held back for a snapshot

Chosen = Callable[[TableRecord], bool]


class Snapshots:
    """Takes and restores snapshots of a cluster's tables."""

    def __init__(self, cluster: LiveCluster) -> None:
        self._cluster = cluster
        self._taken = 0
        self._snapshots: dict[str, tuple[Chosen, list[TableCopy]]] = {}

    def __repr__(self) -> str:
        return f"<Snapshots {list(self._snapshots)}>"

    async def take(self, account: str | None = None, region: str | None = None) -> str:
        """Copy all tables as of one moment, or those of an account and Region. Return an id for `restore`.

        Raises `BadControlRequest`.
        """
        if len(self._snapshots) >= SNAPSHOTS_MAX:
            raise BadControlRequest(f"there are {SNAPSHOTS_MAX} snapshots already; a reset removes them")
        node, clock, chosen = live_node(self._cluster), self._cluster.clock, tables_of(account, region)
        copies: list[TableCopy] = []
        self._taken += 1
        # Each process has its own snapshots. None must restore that of another, or of one that has ended.
        id_ = f"s{self._taken}"
        if self._cluster.processes is not None:
            id_ += f"-{node.world.random.getrandbits(32):08x}"

        async def copy() -> None:
            async with self._requests_held(id_):
                copies.extend(await take_snapshot(node.catalog, node.router, chosen, node.world.clock))

        try:
            completed = await move_on_at(clock, clock.monotonic() + SNAPSHOT_MAX_S, copy)
        except OperatingError as error:
            raise BadControlRequest(f"the snapshot failed: {error}") from error
        if not completed:
            raise BadControlRequest(
                f"the snapshot was not taken within {SNAPSHOT_MAX_S:.0f} seconds: "
                "the tables are too large, or requests in progress did not end"
            )
        self._snapshots[id_] = (chosen, copies)
        return id_

    @asynccontextmanager
    async def _requests_held(self, snapshot: str) -> AsyncIterator[None]:
        """Hold back the requests of all processes. Those of others come first, because they may need this one."""
        try:
            await elsewhere(self._cluster, "hold requests", id=snapshot, seconds=SNAPSHOT_MAX_S)
            async with self._cluster.barrier.closed():
                yield
        finally:
            with trio.CancelScope(shield=True):
                await elsewhere(self._cluster, "release requests", id=snapshot)

    async def restore(self, id_: str) -> None:
        """Restore the tables of a snapshot, and remove tables that were created after it. Raises `BadControlRequest`."""
        if id_ not in self._snapshots:
            raise BadControlRequest(f"there is no snapshot {id_!r}")
        chosen, copies = self._snapshots[id_]
        node = live_node(self._cluster)
        try:
            await restore_snapshot(node.catalog, node.router, copies, chosen, node.world.clock)
        except OperatingError as error:
            raise BadControlRequest(f"the snapshot was not restored: {error}") from error
        await everywhere(self._cluster, "follow catalog", version=node.view.version)

    def remove(self, id_: str) -> None:
        """Remove a snapshot, if it still exists."""
        self._snapshots.pop(id_, None)

    def clear(self) -> None:
        """Remove all snapshots."""
        self._snapshots.clear()


async def reset_catalog(cluster: LiveCluster, account: str | None = None, region: str | None = None) -> None:
    """Remove all tables, exports and imports, and set the clock offset to 0, or only remove those of an account and Region.

    Raises `BadControlRequest`.
    """
    node = live_node(cluster)
    catalog = node.catalog
    try:
        await TransferLedger(node.router).clear(account, region)
        if account is None and region is None:
            await catalog.reset()
        else:
            await catalog.remove(tables_of(account, region))
    except OperatingError as error:
        raise BadControlRequest(f"the reset failed: {error}") from error
    await everywhere(cluster, "follow catalog", version=catalog.view.version)


def tables_of(account: str | None, region: str | None) -> Chosen:
    """Return a filter for the tables of an account and a Region; None means any."""
    return lambda record: account in (None, record.owner) and region in (None, record.region)
