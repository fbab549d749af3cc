"""Raft without I/O: one `RaftCore` for each group that a node is a member of. Begin with `core.py`.

It may import `base` and `wire`; its file storage.py also `lsm` and `world`.
"""

from trinamo.raft.config import RaftConfig, Rng
from trinamo.raft.core import RaftCore
from trinamo.raft.entry import Entry, EntryKind, HardState
from trinamo.raft.hibernation import NodeContacts
from trinamo.raft.leader import Leader
from trinamo.raft.log import RaftLog
from trinamo.raft.log_receiver import EntriesLost, LogDiverged
from trinamo.raft.membership import Membership
from trinamo.raft.messages import (
    RAFT_MESSAGES,
    Append,
    AppendAck,
    AppendReject,
    Heartbeat,
    HeartbeatAck,
    Hibernate,
    PreVote,
    PreVoteReply,
    RaftMessage,
    TimeoutNow,
    Vote,
    VoteReply,
)
from trinamo.raft.ready import Leadership, Outgoing, PeerStatus, RaftStatus, Ready
from trinamo.raft.roles import Candidate, Follower, PreCandidate
from trinamo.raft.support import NodeSupport

__all__ = [
    "RAFT_MESSAGES",
    "Append",
    "AppendAck",
    "AppendReject",
    "Candidate",
    "EntriesLost",
    "Entry",
    "EntryKind",
    "Follower",
    "HardState",
    "Heartbeat",
    "HeartbeatAck",
    "Hibernate",
    "Leader",
    "Leadership",
    "LogDiverged",
    "Membership",
    "NodeContacts",
    "NodeSupport",
    "Outgoing",
    "PeerStatus",
    "PreCandidate",
    "PreVote",
    "PreVoteReply",
    "RaftConfig",
    "RaftCore",
    "RaftLog",
    "RaftMessage",
    "RaftStatus",
    "Ready",
    "Rng",
    "TimeoutNow",
    "Vote",
    "VoteReply",
]
