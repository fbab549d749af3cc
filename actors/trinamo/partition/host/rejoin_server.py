"""Receives a node's messages of rejoining (`rejoining.py`) and of takeovers (`takeover.py`), and passes each to its partition."""

from collections.abc import Mapping

from trinamo.actor import ActorSystem
from trinamo.base import NodeId, PartitionId
from trinamo.partition.host.interface import RecoveryHost
from trinamo.partition.host.membership_changes import Assignment
from trinamo.partition.host.rejoining import RejoinAccepted, RejoinRequest, answer_member, answer_rejoin
from trinamo.partition.host.replica_runner import ReplicaRunner
from trinamo.partition.host.takeover import MemberState, StateRequest, answer_state


class RejoinServer:
    """Answers the replicas of other nodes that have no log, and delivers the answers to those of this node."""

    def __init__(
        self,
        host: RecoveryHost,
        system: ActorSystem,
        runners: Mapping[PartitionId, ReplicaRunner],
        assignments: Mapping[PartitionId, Assignment],
    ) -> None:
        self._host = host
        self._runners = runners
        self._assignments = assignments
        system.inline(RejoinRequest, self._on_rejoin_request)
        system.inline(RejoinAccepted, self._on_rejoin_accepted)
        system.inline(StateRequest, self._on_state_request)
        system.inline(MemberState, self._on_member_state)

    def _on_rejoin_request(self, _name: object, sender: NodeId, message: RejoinRequest) -> None:
        assignment = self._assignments.get(message.partition)
        if assignment is not None and sender in assignment.target:
            answer_member(self._host, message.partition, sender, message, answer_rejoin)
        replica = self._host.replica_actors.get(message.partition)
        if replica is not None:
            self._host.guard(
                replica, self._runners[message.partition].takeover.on_rejoin_request, replica, sender
            )

    def report_loss(self, partition: PartitionId, sender: NodeId, number: int) -> int:
        """Report that a node which does not run yet has lost its replica (`Takeover.on_reported_loss`)."""
        replica, numbers = self._host.replica_actors.get(partition), [0]
        if replica is not None:
            takeover = self._runners[partition].takeover
            self._host.wake(replica, self._host.clock.monotonic())
            self._host.guard(
                replica, lambda: numbers.append(takeover.on_reported_loss(replica, sender, number))
            )
        return numbers[-1]

    def _on_state_request(self, _name: object, sender: NodeId, message: StateRequest) -> None:
        state = answer_state(self._host, message)
        if state is not None:
            self._host.tell(sender, message.partition, state)

    def _on_member_state(self, _name: object, sender: NodeId, message: MemberState) -> None:
        replica = self._host.replica_actors.get(message.partition)
        if replica is not None:
            self._host.guard(
                replica, self._runners[message.partition].takeover.on_state, replica, sender, message
            )

    def _on_rejoin_accepted(self, _name: object, _sender: NodeId, message: RejoinAccepted) -> None:
        runner = self._runners.get(message.partition)
        if runner is not None:
            runner.rejoin.on_accepted(message)
