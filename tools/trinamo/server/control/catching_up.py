"""Waits until every copy of some tables has their items, so that a test finds its fixtures with an eventually consistent read."""

from collections.abc import Iterable
from contextlib import suppress
from typing import Any, Final

from trinamo.base import OperatingError, PartitionId, WrongEpoch
from trinamo.base.log import Logger
from trinamo.cluster import PartitionRecord, TableRecord
from trinamo.cluster.filling import wait_for_index
from trinamo.model.tables.specs import TableStatus
from trinamo.node.node import Node
from trinamo.partition.messages.transactions import ReadPrepared
from trinamo.partition.replica.replica import STALE_MAX_S
from trinamo.server.control.live_cluster import LiveCluster, everywhere, live_node

POLL_S: Final = 0.005

_log = Logger("trinamo.cluster")


async def wait_for_copies(cluster: LiveCluster, tables: Iterable[TableRecord]) -> None:
    """Wait for the GSIs that no fault delays, and in realistic mode for all followers. Raises operating errors."""
    node = live_node(cluster)
    readable = [each for each in tables if each.is_visible and each.status is not TableStatus.DELETING]
    for table in readable:
        with suppress(WrongEpoch):  # the table was removed or split meanwhile
            await _wait_for_indexes(node, table)
    if not node.config.settled:
        await _wait_for_followers(cluster, [route for each in readable for route in each.all_partitions])


async def wait_for_stream(cluster: LiveCluster, table: str) -> None:
    """Wait until any replica would return all records so far of the tables with this name or ARN."""
    if not cluster.nodes or (node := live_node(cluster)).config.settled:
        return
    name = table.rpartition("/")[2]
    # The stream of a deleted table stays readable.
    tables = [each for each in node.view.tables.values() if each.streams and each.user_address.name == name]
    with suppress(OperatingError):  # a partition without a leader soon serves no reads
        await _wait_for_followers(cluster, [route for each in tables for route in each.partitions])


async def _wait_for_followers(cluster: LiveCluster, routes: Iterable[PartitionRecord]) -> None:
    router = live_node(cluster).router
    entries: list[tuple[int, int]] = []
    for route in routes:
        with suppress(WrongEpoch):  # the table was removed or split meanwhile
            at_leader = await router.call(route, ReadPrepared(route.epoch))
            entries.append((route.partition, at_leader.applied))
    if entries:
        await everywhere(cluster, "wait applied", entries=entries)


async def _wait_for_indexes(node: Node, table: TableRecord) -> None:
    for index in table.indexes:
        if index.status is TableStatus.ACTIVE and not node.delays_index(table.address, index.name):
            for route in table.partitions:
                await wait_for_index(node.router, route, index.index_id)


async def wait_applied(cluster: LiveCluster, parameters: dict[str, Any]) -> None:
    """Wait until the replicas of this process have applied some `entries`. A replica that lags for longer serves no reads."""
    clock = cluster.clock
    deadline = clock.monotonic() + STALE_MAX_S
    for partition, entry in parameters["entries"]:
        while any(_lacks(node, partition, entry) for node in cluster.nodes):
            if clock.monotonic() >= deadline:
                _log.info("stopped waiting for a follower", partition=partition, limit_s=STALE_MAX_S)
                return
            await clock.sleep_until(clock.monotonic() + POLL_S)


def _lacks(node: Node, partition: PartitionId, entry: int) -> bool:
    replica = node.host.replicas.get(partition)
    return replica is not None and replica.state.applied.index < entry
