"""The state of one member: term, vote, log, membership and role, with the transitions between terms and roles.

`elections.py` and `log_receiver.py` act on it; `core.py` is the interface for drivers.
"""

from collections.abc import Sequence

from trinamo.base import Index, NodeId, PartitionId, Term
from trinamo.raft.config import RaftConfig, Rng
from trinamo.raft.entry import CONFIG, Entry, HardState
from trinamo.raft.leader import Leader
from trinamo.raft.log import RaftLog
from trinamo.raft.membership import Membership, Memberships
from trinamo.raft.messages import RaftMessage
from trinamo.raft.ready import PendingReady
from trinamo.raft.roles import Candidate, Follower, PreCandidate
from trinamo.raft.support import NEVER, NodeSupport

Role = Follower | PreCandidate | Candidate | Leader


class Member:
    """The Raft state of one member."""

    __slots__ = (
        "campaign_pending",
        "config",
        "current_at",
        "election_elapsed",
        "election_timeout",
        "first_election_ticks",
        "group",
        "hard_state_changed",
        "hibernating",
        "leadership_changed",
        "led_term",
        "log",
        "memberships",
        "pending",
        "rng",
        "role",
        "starting",
        "support",
        "supported",
        "term",
        "term_durable",
        "vote",
        "vote_withheld_since",
    )

    def __init__(
        self,
        config: RaftConfig,
        group: PartitionId,
        log: RaftLog,
        hard_state: HardState,
        membership: Membership,
        rng: Rng,
        now: float,
        support: NodeSupport,
    ) -> None:
        self.config = config
        self.support = support
        self.supported: NodeId | None = None
        """The leader that this member supports. Its node's heartbeats count like its own (support.py)."""
        self.group = group
        self.log = log
        self.term = hard_state.term
        self.vote = hard_state.vote
        self.memberships = Memberships.since(log.truncated_index, membership)
        self.learn_memberships(log.slice(Index(log.truncated_index + 1), Index(log.last_index + 1)))
        log.commit = max(log.commit, min(hard_state.commit, log.last_index))
        self.pending = PendingReady()
        self.hard_state_changed = False
        self.hibernating = False
        """Whether this member counts no ticks until `RaftCore.wake` (hibernation.py)."""
        self.leadership_changed = False
        if self.term < log.last_term:
            # The applied data survived, but not the hard state of its term. So no vote of that term can have been sent.
            assert not len(log), f"term {self.term} is older than {log!r}"
            self.enter_term(log.last_term, None)
        self.term_durable = self.term > 0
        self.vote_withheld_since = now if self.term > 0 else NEVER
        """For `election_timeout_min` from then on no vote is granted (core.py, 4)."""
        self.current_at = NEVER
        """When a heartbeat last said that this member has all older committed entries."""
        self.campaign_pending = False
        self.starting = True
        """Whether this member has known no leader since it started."""
        self.first_election_ticks = 0
        """For so many more ticks this member campaigns only with the most complete log (core.py, 12)."""
        self.led_term: Term | None = None
        """The last term in which this member has led since it started."""
        self.rng = rng
        self.role: Role = Follower()
        self.election_elapsed = 0
        self.election_timeout = 0
        self.restart_election_timer()

    def __repr__(self) -> str:
        return f"<Member {self.config.node}/p{self.group} {self.role_name} term={self.term} {self.log!r}>"

    @property
    def role_name(self) -> str:
        return type(self.role).__name__.lower()

    @property
    def leader(self) -> NodeId | None:
        """The leader as far as known. A hint, unless it is this member itself."""
        return self.role.leader

    # -- transitions ------------------------------------------------------------------------------------------

    def enter_term(self, term: Term, vote: NodeId | None) -> None:
        assert term > self.term
        self.withdraw_support()
        self.term = term
        self.vote = vote
        self.hard_state_changed = True

    def become_follower(self, term: Term, leader: NodeId | None) -> None:
        """Become a follower in `term`, entering it if it is new."""
        role = self.role
        if isinstance(role, Leader):
            self.pending.dropped_reads.extend(role.rounds.waiting_reads())
            self.pending.snapshots.clear()
        if term != self.term:
            self.enter_term(term, None)
        if leader is not None:
            self.end_start()
        self.role = Follower(leader)
        self.leadership_changed = True
        self.restart_election_timer()

    def end_start(self) -> None:
        """Record that the group has a leader, so that later elections need only a quorum."""
        self.starting = False
        self.first_election_ticks = 0

    def step_down_if_removed(self) -> None:
        """Become a follower if this member leads and a membership without its vote is committed."""
        if isinstance(self.role, Leader) and self.role.removed:
            self.become_follower(self.term, None)

    def on_leader_contact(self, leader: NodeId, term: Term, now: float) -> None:
        """Follow the leader of our term or a newer one, after a message from it."""
        role = self.role
        if not isinstance(role, Follower) or role.leader != leader or term != self.term:
            assert not isinstance(role, Leader) or term != self.term, (
                f"{leader} and {self!r} lead in one term"
            )
            self.become_follower(term, leader)
        self.election_elapsed = 0
        self.campaign_pending = False
        self.vote_withheld_since = now
        self.supported = leader

    def withdraw_support(self) -> None:
        """Stop supporting the leader. The vote stays withheld for as long as the last answer to its node has promised."""
        if self.supported is not None:
            self.vote_withheld_since = self.last_contact()
            self.support.withdraw(self.supported)
            self.supported = None

    def last_contact(self) -> float:
        """Return when this member last heard a leader, or the node of the leader that it supports."""
        if self.supported is None:
            return self.vote_withheld_since
        return max(self.vote_withheld_since, self.support.heard_at(self.supported))

    # -- elections --------------------------------------------------------------------------------------------

    def vote_withheld(self, now: float) -> bool:
        """Whether this member must not vote, because it hears a leader or may have heard one before it started."""
        if isinstance(self.role, Leader):
            return True
        if now - self.last_contact() >= self.config.election_timeout_min:
            return False
        return self.memberships.current.voters != (self.config.node,)

    def may_vote_for(self, last_index: Index, last_term: Term) -> bool:
        """Whether the log of a candidate is at least as complete as this one (Raft 5.4.1), and this one counts (core.py, 10)."""
        is_new = not self.log.last_index and self.config.node in self.memberships.current.learners
        return not is_new and self.log.is_up_to_date(last_index, last_term)

    def restart_election_timer(self) -> None:
        """Draw the next election timeout, from one to two times `election_ticks`.

        If voters whose timers began together campaigned together, none might win. So each draws from numbers that have
        their own remainder when divided by the number of voters.
        """
        ticks, node, voters = self.config.election_ticks, self.config.node, self.memberships.current.voters
        self.election_elapsed = 0
        choice = range(ticks, 2 * ticks)
        if node in voters and len(voters) <= ticks:
            choice = choice[(voters.index(node) - ticks) % len(voters) :: len(voters)]
        self.election_timeout = choice[self.rng.randrange(0, len(choice))]

    # -- for elections and replication ------------------------------------------------------------------------

    def learn_memberships(self, entries: Sequence[Entry]) -> None:
        """Add the memberships in appended entries, which are in force at once."""
        for entry in entries:
            if entry.kind is CONFIG:
                self.memberships.append(entry.index, Membership.decode(entry.payload))

    def send(self, to: NodeId, message: RaftMessage) -> None:
        self.pending.messages.append((to, message))

    def send_after_sync(self, to: NodeId, message: RaftMessage) -> None:
        """Send a message when all writes so far are durable."""
        self.pending.messages_after_sync.append((to, message))
