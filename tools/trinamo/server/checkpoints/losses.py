"""Warns when a test asks for stream records or PITR history that a return to a checkpoint has not restored.

A replaced table loses its point-in-time recovery (PITR) history, and sometimes its stream records. Most tests never ask
for either, so nothing is logged at the return itself. The warning comes when a client reads that stream from
TRIM_HORIZON, or restores or exports a time before the return. Only the process that has restored a table knows of its
loss.
"""

from collections.abc import Awaitable
from functools import partial
from typing import Final, Protocol

import attrs

from trinamo.base.log import Logger
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.node.node import NodeConfig
from trinamo.server.control.live_cluster import LiveCluster, live_node

TABLES_MAX: Final = 10_000  # beyond that, the table that was restored longest ago is forgotten
_TIME_MEMBERS: Final = {
    "RestoreTableToPointInTime": "RestoreDateTime",
    "ExportTableToPointInTime": "ExportTime",
}

_log = Logger("trinamo.server")


class _Layers(Protocol):
    engine: Handle

    def set_engine(self, engine: Handle) -> None: ...


class _Cluster(LiveCluster, Protocol):
    node_config: NodeConfig

    @property
    def layers(self) -> _Layers: ...


@attrs.define
class Loss:
    """What a restored table lacks. Each part becomes None when it has been logged."""

    table_id: str
    stream_reason: str | None
    """Why the stream records were not restored."""
    history_before: float | None
    """The time of the restore. The table has no history before it."""


class Losses:
    """The losses of a process's restored tables. Requests pass through it from the first loss on."""

    def __init__(self, cluster: _Cluster) -> None:
        self._cluster = cluster
        self._losses: dict[TableAddress, Loss] = {}

    def add(self, table: TableAddress, loss: Loss) -> None:
        # At the first loss, put `_around` in front of the engine. Until then, requests pay nothing for the check.
        if not self._losses:
            self._cluster.layers.set_engine(partial(self._around, self._cluster.layers.engine))
        self._losses.pop(table, None)
        self._losses[table] = loss
        if len(self._losses) > TABLES_MAX:
            del self._losses[next(iter(self._losses))]

    def _around(self, engine: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """Pass a request on to the engine. Warn first if it asks for something that was lost."""
        reads_past = request.operation == "GetShardIterator" or request.operation in _TIME_MEMBERS
        # A `background` request comes from the server itself, such as a trigger, and not from a test.
        if reads_past and not request.background and self._cluster.nodes:
            for table in filter(None, (access.table for access in request.accesses)):
                if (loss := self._find(table)) is not None:
                    _report(request, table.name, loss)
        return engine(request)

    def _find(self, table: TableAddress) -> Loss | None:
        """Return the loss of a table, unless the table was deleted or replaced since."""
        address = self._cluster.node_config.namespace.locate(table)
        record = live_node(self._cluster).view.tables.get(address)
        loss = self._losses.get(address)
        return loss if loss and record and loss.table_id == record.table_id else None


def _report(request: ApiRequest, table: str, loss: Loss) -> None:
    if loss.stream_reason and request.parameters.get("ShardIteratorType") == "TRIM_HORIZON":
        _log.warning("a reset removed the setup's stream records", table=table, reason=loss.stream_reason)
        loss.stream_reason = None
    time = request.parameters.get(_TIME_MEMBERS.get(request.operation, ""))
    if loss.history_before and isinstance(time, int | float) and time < loss.history_before:
        _log.warning(
            "a reset removed the PITR history of that time; write the items in the test", table=table
        )
        loss.history_before = None
