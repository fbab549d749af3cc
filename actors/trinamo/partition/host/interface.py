"""What the parts of a host may use of it."""

from collections.abc import Callable, Mapping
from typing import Any, Protocol

from trinamo.base import NodeId, PartitionId
from trinamo.partition.replica.replica import Replica, ReplicaHost


class RecoveryHost(ReplicaHost, Protocol):
    """The part of `Host` that rejoining, takeovers and store rebuilds use."""

    @property
    def replica_actors(self) -> Mapping[PartitionId, Replica]:
        """The replicas that are running."""

    def members(self, partition: PartitionId) -> tuple[NodeId, ...]:
        """Return the nodes that should have a replica of a partition, as this node knows."""

    def is_added(self, partition: PartitionId) -> bool:
        """Whether a move adds the replica of this node to its group."""

    def next_incarnation(self) -> int:
        """Return a number for writes to the log that is higher than all earlier ones."""

    def guard(self, replica: Replica, work: Callable[..., None], *arguments: Any) -> None:
        """Run code of a replica in another task. An exception stops the replica, not the task."""


class RunnerHost(RecoveryHost, Protocol):
    """The part of `Host` that the runner of a replica uses."""

    name_table: Callable[[PartitionId], str | None]

    def add(self, replica: Replica) -> None:
        """Deliver messages and requests to a replica, which has started."""

    def remove(self, replica: Replica) -> None:
        """Deliver no more to a replica, which has stopped."""
