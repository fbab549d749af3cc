"""The messages between the members of a group.

A message contains neither its group nor its sender, which the driver adds. So the heartbeats of all groups
between two nodes can be sent as one message.

| from          | message     | answer                  | sent before the sync     |
|---------------|-------------|-------------------------|--------------------------|
| leader        | Append      | AppendAck, AppendReject | yes; the ack not         |
| leader        | Heartbeat   | HeartbeatAck            | yes; yes (core.py, 7)    |
| leader        | Hibernate   | HeartbeatAck if refused | yes; yes                 |
| leader        | TimeoutNow  | (Vote)                  | yes                      |
| pre-candidate | PreVote     | PreVoteReply            | yes; yes                 |
| candidate     | Vote        | VoteReply               | no; no                   |

Every message carries the sender's term. If the term of a reply is higher than that of the request, the request was
outdated, and the other fields of the reply mean nothing.
"""

from typing import Final

from trinamo.base import Index, NodeId, Term, immutable
from trinamo.raft.entry import Entry
from trinamo.wire import Message


class RaftMessage(Message):
    """A message for `RaftCore.step`."""

    __slots__ = ()
    term: Term


@immutable
class Append(RaftMessage):
    """Entries that follow (prev_index, prev_term). Without entries it only asks whether the logs agree there."""

    WIRE = "raft.append"
    term: Term
    prev_index: Index
    prev_term: Term
    commit: Index
    entries: tuple[Entry, ...]


@immutable
class AppendAck(RaftMessage):
    """The sender's log equals the leader's up to `match`, durably."""

    WIRE = "raft.append_ack"
    term: Term
    match: Index


@immutable
class AppendReject(RaftMessage):
    """The sender has no entry at `rejected`, or another one. The logs may agree up to the hint: the last index up to
    `rejected` whose term is at most the leader's term at `rejected`."""

    WIRE = "raft.append_reject"
    term: Term
    rejected: Index
    hint_index: Index
    hint_term: Term


@immutable
class Heartbeat(RaftMessage):
    """The sender leads. `commit` never exceeds what the receiver acknowledged; `round` counts within the term.

    `behind` says that the receiver lacks entries that were committed before the last heartbeat.
    """

    WIRE = "raft.heartbeat"
    term: Term
    commit: Index
    round: int
    behind: bool = False


@immutable
class HeartbeatAck(RaftMessage):
    """Answers the heartbeat of `round`. For `election_timeout_min`, by its own clock, the sender votes for no other member."""

    WIRE = "raft.heartbeat_ack"
    term: Term
    round: int


@immutable
class Hibernate(RaftMessage):
    """The sender leads, and sends no more heartbeats until the group wakes (hibernation.py). All its entries are committed;
    (last_index, last_term) is the last one."""

    WIRE = "raft.hibernate"
    term: Term
    last_index: Index
    last_term: Term


@immutable
class PreVote(RaftMessage):
    """Asks whether the receiver would vote for the sender in `term`, which nobody has entered (Raft thesis 9.6)."""

    WIRE = "raft.pre_vote"
    term: Term
    last_index: Index
    last_term: Term


@immutable
class PreVoteReply(RaftMessage):
    """`term` is the proposed one if the vote would be granted, else the sender's. `hears_leader`: the sender withholds
    its vote because it hears a leader; `leader` is that one, if it knows.

    `starting`: the sender has known no leader since it started. `has_more`: its log is more complete than the receiver's.
    """

    WIRE = "raft.pre_vote_reply"
    term: Term
    granted: bool
    hears_leader: bool
    leader: NodeId | None = None
    starting: bool = False
    has_more: bool = False


@immutable
class Vote(RaftMessage):
    """Asks for a vote in `term`. `transfer`: the leader of the term before agrees, and has given up its lease."""

    WIRE = "raft.vote"
    term: Term
    last_index: Index
    last_term: Term
    transfer: bool = False


@immutable
class VoteReply(RaftMessage):
    WIRE = "raft.vote_reply"
    term: Term
    granted: bool


@immutable
class TimeoutNow(RaftMessage):
    """Asks the receiver, whose log is complete, to campaign at once. The sender uses no lease again in this term (Raft thesis
    3.10)."""

    WIRE = "raft.timeout_now"
    term: Term


RAFT_MESSAGES: Final = (
    Append, AppendAck, AppendReject, Heartbeat, HeartbeatAck, Hibernate, PreVote, PreVoteReply, Vote, VoteReply, TimeoutNow,
)  # fmt: skip
"""All classes of messages. A driver registers a receiver for each."""
