"""A node of a simulated cluster."""

from typing import NamedTuple

from trinamo.base import NodeId
from trinamo.cluster import CatalogView
from trinamo.lsm import Store
from trinamo.partition.host.host import Host
from trinamo.world import Clock


class Member(NamedTuple):
    """A running node, as the checker sees it."""

    node: NodeId
    host: Host
    store: Store
    clock: Clock
    disk: int = 1
    """The number of its disk, which grows when the disk is replaced."""
    view: CatalogView | None = None
