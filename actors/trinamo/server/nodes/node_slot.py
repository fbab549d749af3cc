"""The place of a node in its cluster. It outlasts crashes: a restart creates a new `Node` with the same storage."""

import attrs

from trinamo.actor import Backoff
from trinamo.base import NodeId
from trinamo.node.node import Node
from trinamo.server.nodes.machines import Disk


@attrs.define
class NodeSlot:
    """The storage of a node, and the `Node` that uses it now or used it last."""

    id: NodeId
    storage: Disk
    backoff: Backoff
    node: Node | None = None

    @property
    def alive(self) -> bool:
        return self.node is not None and self.node.alive
