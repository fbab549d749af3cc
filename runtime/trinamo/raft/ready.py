"""`Ready`: the work that a core has for its driver, in order."""

from collections.abc import Sequence

import attrs

from trinamo.base import Index, NodeId, Term, immutable
from trinamo.raft.entry import Entry, HardState
from trinamo.raft.messages import RaftMessage

Outgoing = tuple[NodeId, RaftMessage]


@immutable
class Leadership:
    """The leader that this member knows. If `term` differs from the one reported before, whatever this member led then
    is over, even if it leads again."""

    term: Term
    leader: NodeId | None
    leads: bool


@immutable
class Ready:
    """The work of the driver, in the order of the fields.

    A driver may take the next Ready while writes of the last are not durable yet, if writes become durable in their
    original order.
    """

    hard_state: HardState | None
    """Write this, in one atomic batch with `entries`. Only a new term or vote brings it: a commit index alone is not worth
    a write, because a restarted member learns it again."""
    entries: Sequence[Entry]
    """Write these. They replace everything that was written before from the index of the first one on. When they are
    durable, call `persisted(last.index, last.term)`."""
    messages: Sequence[Outgoing]
    """Send these at once. Messages to the same peer should keep this order."""
    messages_after_sync: Sequence[Outgoing]
    """Send these when the writes of this Ready and of *all before it* are durable, even if this one has none. They
    acknowledge entries or grant votes."""
    committed: Sequence[Entry]
    """Apply these, then call `applied_to`. They need not be durable here yet (log.py, 4)."""
    snapshots: Sequence[NodeId]
    """Send each of these members a snapshot, then call `report_snapshot`."""
    reads: Sequence[tuple[int, Index]]
    """(context, index): serve this read once `index` is applied."""
    dropped_reads: Sequence[int]
    """Contexts of reads that were lost with the leadership."""
    leadership: Leadership | None
    """Set when term, leader or role changed since the last Ready. An entry that was proposed in an older term and is not in
    any `committed` has an unknown outcome."""


@attrs.define(eq=False)
class PendingReady:
    """The work for the next Ready. A list with elements is passed to the driver and replaced. An empty one stays, and
    must not be passed on."""

    messages: list[Outgoing] = attrs.Factory(list)
    messages_after_sync: list[Outgoing] = attrs.Factory(list)
    snapshots: list[NodeId] = attrs.Factory(list)
    reads: list[tuple[int, Index]] = attrs.Factory(list)
    dropped_reads: list[int] = attrs.Factory(list)

    def clear_rare(self) -> None:
        """Begin new lists of what few Readys hold."""
        self.snapshots, self.reads, self.dropped_reads = [], [], []


@immutable
class PeerStatus:
    """The leader's knowledge of one member."""

    node: NodeId
    match: Index
    next: int
    state: str
    active: bool
    """Whether the leader has received a message from it since the check before the last one."""
    behind: bool
    """Whether it lacks entries that were committed before the last heartbeat. A healthy member may lack later ones."""


@immutable
class RaftStatus:
    """A copy of a core's state, for people and tests."""

    node: NodeId
    role: str
    term: Term
    vote: NodeId | None
    leader: NodeId | None
    truncated: Index
    applied: Index
    commit: Index
    last_index: Index
    last_term: Term
    voters: tuple[NodeId, ...]
    learners: tuple[NodeId, ...]
    peers: tuple[PeerStatus, ...]
