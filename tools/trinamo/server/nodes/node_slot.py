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
    is_starting: bool = False

    @property
    def alive(self) -> bool:
        return self.node is not None and self.node.alive

    @property
    def is_stopping(self) -> bool:
        """Whether the node has crashed, and its last tasks may still use the store."""
        node = self.node
        return node is not None and node.was_ready and not node.alive and not node.ended.is_set()
