"""Keeps the changes of repeats, and of their undoing, out of moto's Kinesis streams.

A table with a Kinesis destination sends each change to a *sink*, which puts it into moto's stream. A record there cannot be
undone, so the sink discards changes while a call is examined. Delivery is asynchronous, so each switch first waits for it.
"""

from typing import Final

import trio

from trinamo.base import OperatingError
from trinamo.base.log import Logger
from trinamo.model.streams.kinesis_destinations import receiving_destinations
from trinamo.node.node import Node
from trinamo.partition.messages.feed import ReadCursors
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.feed.kinesis_delivery import consumer_name
from trinamo.testing.clusters.moto_kinesis import MotoSink

WAIT_MAX_S: Final = 5.0
POLL_S: Final = 0.002

_log = Logger("trinamo.cluster")


async def discard_later_changes(cluster: Cluster, discards: bool) -> None:
    """Let the sink take all changes so far, and then tell it whether to discard further ones."""
    sink = cluster.config.default_sink
    if not isinstance(sink, MotoSink) or not cluster.nodes:
        return
    with trio.move_on_after(WAIT_MAX_S) as wait:
        while await _has_backlog(cluster.nodes[0]):  # noqa: ASYNC110 - no event tells that a cursor has moved
            await trio.sleep(POLL_S)
    if wait.cancelled_caught:
        _log.warning("a Kinesis destination lags, so its stream may be wrong during chaos's extra run")
    sink.discards = discards


async def _has_backlog(node: Node) -> bool:
    """Whether some partition has changes that a destination has not received. A partition that does not respond may have some."""
    for table in node.view.tables.values():
        names = [consumer_name(each) for each in receiving_destinations(table.spec)]
        for route in table.partitions if names and table.is_visible else ():
            try:
                cursors = await node.router.call(route, ReadCursors(route.epoch))
            except OperatingError:
                return True
            # `recorded` is the position of the partition's last change, and `positions` says how far each consumer has read.
            if any(cursors.positions.get(name, cursors.recorded) < cursors.recorded for name in names):
                return True
    return False
