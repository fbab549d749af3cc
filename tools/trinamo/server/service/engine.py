"""What a `Cluster` needs of the engine that stores its data. There are three engines:

Nodes       our own nodes                         nodes/engine.py
Upstream    another endpoint (`--upstream`)       upstream/upstream.py
Compared    both, side by side (`--compare`)      compare/compared.py
"""

from collections.abc import Mapping
from contextlib import AbstractAsyncContextManager
from typing import Any, Protocol

import trio

from trinamo.base import Tree
from trinamo.gateway.control_routes import RouteHandler
from trinamo.gateway.http.protocol import Handle
from trinamo.server.checkpoints.sets import History
from trinamo.server.nodes.engine import Nodes


class EngineSnapshots(Protocol):
    """See `trinamo.server.control.snapshots.Snapshots`."""

    async def take(self, account: str | None = None, region: str | None = None) -> str: ...

    async def require(self, id_: str) -> None: ...

    async def restore(self, id_: str) -> list[Tree]: ...

    async def is_of(self, id_: str, account: str) -> bool: ...

    def remove(self, id_: str) -> None: ...

    def remove_of(self, account: str) -> None: ...

    async def clear_everywhere(self) -> None: ...


class ServiceEngine(Protocol):
    """Performs the requests that have passed the layers. Its methods raise `BadControlRequest` for what it cannot do.

    `own_nodes` is None if only another endpoint stores the data.
    """

    @property
    def answer(self) -> Handle: ...

    @property
    def own_nodes(self) -> Nodes | None: ...

    @property
    def snapshots(self) -> EngineSnapshots: ...

    @property
    def views(self) -> Mapping[str, RouteHandler]:
        """The GET routes whose handlers it replaces, by path."""

    def open(self) -> AbstractAsyncContextManager[None]:
        """Hold the disks or the connections for one run."""

    async def start(self, nursery: trio.Nursery) -> None:
        """Start the engine's tasks, and return when it can serve requests."""

    async def finish(self) -> list[str]:
        """End the use of another endpoint, after the last request. Return what the user must be told."""

    async def remove_tables(self, account: str | None, region: str | None) -> None:
        """Remove the tables of an account and a Region; None means any."""

    async def history(self) -> History | None:
        """Return the writes that another endpoint has received, for a checkpoint. Our own nodes have none."""

    def replaying(self, history: Any) -> AbstractAsyncContextManager[None]:
        """Return another endpoint to a `history`. The block restores the tables of our own nodes."""
