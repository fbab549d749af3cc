"""The roles of a member that does not lead; `leader.py` has the leader.

    Follower --timeout--> PreCandidate --quorum would vote--> Candidate --quorum voted--> Leader
       ^  ^-- refused, or a leader heard --'                      |                          |
       '-- refused, a leader heard, or a higher term -------------'    higher term, quorum   |
       '------------------------------------------------------ not heard, removed -----------'

A role holds the state that has a meaning only in this role. A change of role therefore discards it.
"""

import enum
from typing import ClassVar

import attrs

from trinamo.base import NodeId
from trinamo.raft.membership import Membership


class VoteResult(enum.Enum):
    """The state of an election."""

    PENDING = "pending"
    WON = "won"
    LOST = "lost"


@attrs.define(eq=False)
class VoteCount:
    """The answers to one request for votes."""

    votes: dict[NodeId, bool] = attrs.Factory(dict)
    """Whether a member granted its vote. Its first answer counts."""

    def result(self, membership: Membership) -> VoteResult:
        """Count the answers of voters; those of other members do not matter."""
        granted = refused = 0
        for voter in membership.voters:
            match self.votes.get(voter):
                case True:
                    granted += 1
                case False:
                    refused += 1
                case None:
                    pass
        if granted >= membership.quorum:
            return VoteResult.WON
        if len(membership.voters) - refused < membership.quorum:
            return VoteResult.LOST
        return VoteResult.PENDING


@attrs.define(eq=False)
class Follower:
    """Receives entries from a leader."""

    leader: NodeId | None = None
    """None until a leader of this term is heard. After a lost pre-vote it is the leader that others hear: a hint."""


@attrs.define(eq=False)
class PreCandidate:
    """Asks whether others would vote for it, without entering a new term (Raft thesis 9.6)."""

    leader: ClassVar[None] = None
    count: VoteCount = attrs.Factory(VoteCount)
    refused_for_leader: bool = False
    """Whether a voter refused because it hears a leader."""
    reported_leader: NodeId | None = None
    """The leader that such a voter hears."""
    not_ahead: set[NodeId] = attrs.Factory(set)
    """The members that have answered, and whose logs are not more complete than this one."""


@attrs.define(eq=False)
class Candidate:
    """Has entered a term and voted for itself, and asks for votes."""

    leader: ClassVar[None] = None
    count: VoteCount = attrs.Factory(VoteCount)
