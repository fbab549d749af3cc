"""Waits until the GSIs have the seeds. A large seed is written faster than the index workers follow."""

from collections.abc import Sequence
from functools import partial
from typing import Final

from trinamo.base import OperatingError
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.model.tables.specs import TableAddress, TableStatus
from trinamo.partition.messages.indexes import WaitForIndex
from trinamo.server.control.live_cluster import LiveCluster, live_node
from trinamo.world import move_on_at

WAIT_MAX_S: Final = 60.0  # for all GSIs together
RETRY_S: Final = 0.05


async def wait_for_seeded_indexes(cluster: LiveCluster, tables: Sequence[TableAddress]) -> list[str]:
    """Wait for the GSIs of these tables, except those that a fault delays. Return a line if the wait is given up."""
    pending = list(dict.fromkeys(tables))
    deadline = cluster.clock.monotonic() + WAIT_MAX_S
    if await move_on_at(cluster.clock, deadline, partial(_wait, cluster, pending)):
        return []
    names = ", ".join(f"table {each.name} in {each.region}" for each in pending)
    return [
        f"stopped waiting for GSIs after {WAIT_MAX_S:g} seconds; those of {names} may still lack initial items"
    ]


async def _wait(cluster: LiveCluster, pending: list[TableAddress]) -> None:
    """Remove each table from `pending` when its GSIs have caught up."""
    while pending:
        for address in list(pending):
            if await _has_caught_up(cluster, address):
                pending.remove(address)
        if pending:
            await cluster.clock.sleep_until(cluster.clock.monotonic() + RETRY_S)


async def _has_caught_up(cluster: LiveCluster, address: TableAddress) -> bool:
    """Wait briefly. The table and the faults are looked up each time, because clients can change them during a reset."""
    try:
        node = live_node(cluster)
        table = node.view.tables.get(address)
        if table is None or table.status is TableStatus.DELETING:
            return True
        for index in table.indexes:
            if index.status is TableStatus.ACTIVE and not node.delays_index(table.address, index.name):
                for route in table.partitions:
                    request = WaitForIndex(route.epoch, route.end, index.index_id)
                    if not (await node.router.call(route, request)).in_time:
                        return False
    except OperatingError, BadControlRequest:  # a split, an election or a crash
        return False
    return True
