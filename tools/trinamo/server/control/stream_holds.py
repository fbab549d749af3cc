"""Sends a trigger's holds to the partitions of its shards."""

from contextlib import suppress
from typing import Final

from trinamo.base import OperatingError
from trinamo.model.streams.streams import read_sequence_number, read_shard_id
from trinamo.partition.messages.feed import HoldStream
from trinamo.server.control.live_cluster import LiveCluster, live_node

HOLD_MAX_S: Final = 1.0  # the next renewal tries again


async def hold_shard(cluster: LiveCluster, reader: str, shard_id: str, sequence_number: str | None) -> None:
    """Keep a shard's records from a sequence number on. None ends the reader's hold."""
    shard = read_shard_id(shard_id)
    position = read_sequence_number(sequence_number) if sequence_number else None
    node = live_node(cluster) if cluster.nodes else None
    if shard is None or node is None:
        return
    routes = (route for table in node.view.tables.values() for route in table.partitions)
    if (route := next((each for each in routes if each.partition == shard.partition), None)) is not None:
        entry = None if position is None else max(0, position.entry - route.log_offset)
        with cluster.clock.cancel_scope(cluster.clock.monotonic() + HOLD_MAX_S), suppress(OperatingError):
            await node.router.call(route, HoldStream(route.epoch, f"{reader} {shard_id}", entry))
