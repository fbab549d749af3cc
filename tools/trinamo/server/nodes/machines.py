"""The machines on which a cluster runs its nodes, if not on this one: the simulator provides them."""

from collections.abc import Sequence
from typing import Protocol

import trio

from trinamo.base import NodeId
from trinamo.node.node import Node
from trinamo.world import Random, Storage, World
from trinamo.world.folder import Folder


class Disk(Storage, Protocol):
    """The storage of a node, as its cluster owns it."""

    def close(self) -> None:
        """Close the engine, because the cluster ends."""

    def discard(self) -> None:
        """Delete all data, because the node was removed from its cluster."""


class Machines(Protocol):
    """Gives each node of a cluster a disk, a clock and a network of its own."""

    @property
    def names(self) -> Sequence[NodeId]:
        """The nodes that have a machine, removed ones included."""

    @property
    def random(self) -> Random:
        """Draws the name of the cluster."""

    @property
    def folder(self) -> Folder:
        """Holds the named snapshots."""

    def disk(self, node: NodeId) -> Disk:
        """Return the disk of a node of a new cluster, or of one that joins."""

    def boot(self, node: NodeId) -> World:
        """Return the World for one start of a node."""

    async def run_node(self, node: Node, task_status: trio.TaskStatus[None]) -> None:
        """Do what `Node.run` does, but return if the node's machine crashes."""
