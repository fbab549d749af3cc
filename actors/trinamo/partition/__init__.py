"""Partitions: the replica actor, its evaluation and application, and the host of a node's replicas.

It may import `actor`, `raft`, `lsm`, `world`, `partiql`, `ring`, `faults`, `triggers` and the packages below them.
"""

from trinamo.partition.host.host import Host
from trinamo.partition.host.membership_changes import Assignment
from trinamo.partition.replica.replica import Replica
from trinamo.partition.replica.view import ReplicaView

__all__ = ["Assignment", "Host", "Replica", "ReplicaView"]
