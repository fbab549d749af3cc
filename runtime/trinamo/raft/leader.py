"""The leader: proposals, commitment, heartbeats, leases and transfer of leadership.

1. An entry is committed by counting only if it is of the leader's own term (Raft 5.4.2). This also commits all earlier
   entries. The leader counts itself only for entries that are durable here.
2. A term begins with a no-op, whose commit also commits the entries of older terms.
3. A leader that has not heard a quorum for `election_ticks` steps down.
4. Until the term itself is durable here its messages wait for the sync. With several voters it is durable: their
   votes answered a request that had waited for it. The only voter of a group elects itself without a request, and its
   learners must not see entries of a term that a crash could make it enter twice.
5. While leadership is being transferred, proposals are refused. The transfer ends when a higher term begins, or after
   `election_ticks`.
6. A leader that has sent TimeoutNow uses no lease again in its term T: the message may arrive at any time, and what
   receives it is voted for at once. So a leader whose transfer failed campaigns for T+1 itself, and may use leases
   there. Proof: the message only makes its receiver campaign for T+1, and only while the receiver is still in T.
   If this leader has won T+1, a quorum has voted for it in T+1, and the receiver cannot win that term. To lead a
   later term it has to ask like any other member, and votes are withheld from it while the lease lasts.
7. A quorum commits nothing before it has the entry of its own membership. So a new voter that was counted knows that it
   votes, on which `RaftCore.lead_alone` depends.
"""

from operator import attrgetter

import attrs

from trinamo.base import Index, NodeId, ProposalDropped, Term
from trinamo.raft.config import RaftConfig
from trinamo.raft.entry import Entry, EntryKind
from trinamo.raft.heartbeat_rounds import HeartbeatRounds
from trinamo.raft.log import ENTRY_OVERHEAD, RaftLog, entries_size
from trinamo.raft.membership import Membership, Memberships
from trinamo.raft.messages import AppendAck, AppendReject, Heartbeat, HeartbeatAck, TimeoutNow
from trinamo.raft.progress import Progress
from trinamo.raft.ready import Outgoing, PeerStatus, PendingReady
from trinamo.raft.replicator import Replicator
from trinamo.raft.support import NEVER, NodeSupport

_MATCH = attrgetter("match")
_ROUND = attrgetter("round")


@attrs.define(eq=False, repr=False)
class Leader:
    """The role of leader in one term."""

    _config: RaftConfig
    term: Term
    _log: RaftLog
    _memberships: Memberships
    _pending: PendingReady
    _support: NodeSupport
    _term_durable: bool
    leader: NodeId = attrs.field(init=False)
    """This member."""
    rounds: HeartbeatRounds = attrs.Factory(HeartbeatRounds)
    replicator: Replicator = attrs.field(init=False)
    first_index: Index = attrs.field(init=False)
    """The index of this term's no-op."""
    transferee: NodeId | None = None
    """The member that leadership is being transferred to."""
    removed: bool = False
    """Whether a membership without this leader as a voter is committed. Then it must step down."""
    _transfer_ticks: int = 0
    _heartbeat_ticks: int = 0
    _quorum_ticks: int = 0
    _quiet_ticks: int = 0
    """Ticks since the last request that needed the group."""
    _quiet_ticks_after_use: int = 0
    """Where that count begins again. During a brief wake, it is nearly complete."""
    _commit_at_heartbeat: Index = attrs.field(init=False)
    """The commit index when the last heartbeats were sent."""
    uncommitted_bytes: int = 0
    """Bytes of the entries that are not committed."""
    _own: Progress = attrs.field(init=False)
    _voters: list[Progress] = attrs.Factory(list)
    """The progress of each voter, including this leader if it is one."""
    _quorum: int = 1
    _is_voter: bool = True
    _is_only_voter: bool = False
    """Whether no other member can be elected, so that no other need be asked."""
    _lease_s: float = attrs.field(init=False)

    def __attrs_post_init__(self) -> None:
        log = self._log
        self.leader, self._lease_s = self._config.node, self._config.lease
        self.replicator = Replicator(self._config, self.term, log, self._pending)
        self.first_index = Index(log.last_index + 1)
        self._commit_at_heartbeat = log.commit
        self._own = Progress(self.first_index)
        self.uncommitted_bytes = entries_size(log.slice(log.commit + 1, self.first_index))
        self._use_membership(self.first_index, active=False)

    @property
    def peers(self) -> dict[NodeId, Progress]:
        """The progress of all other members."""
        return self.replicator.peers

    def peer_statuses(self) -> tuple[PeerStatus, ...]:
        return tuple(
            PeerStatus(
                node,
                peer.match,
                peer.next,
                peer.state.value,
                peer.active or peer.present,
                self._is_behind(peer),
            )
            for node, peer in self.peers.items()
        )

    # -- proposals --------------------------------------------------------------------------------------------

    def begin(self, now: float) -> None:
        """Begin the term with its no-op and a first round of heartbeats."""
        self._append(EntryKind.NOOP, b"", ENTRY_OVERHEAD)
        self.rounds.begin(now)

    def propose(self, kind: EntryKind, payload: bytes) -> Entry:
        """Append an entry. Raises `ProposalDropped` at the bound, and during a transfer."""
        if self.transferee is not None:
            raise ProposalDropped(f"leadership is being transferred to {self.transferee}")
        uncommitted = self.uncommitted_bytes
        cost = len(payload) + ENTRY_OVERHEAD
        if uncommitted and uncommitted + cost > self._config.uncommitted_bytes_max:
            raise ProposalDropped(f"{uncommitted} bytes are uncommitted")
        return self._append(kind, payload, cost)

    def propose_membership(self, membership: Membership) -> Entry:
        """Append a change of membership, which is in force at once (membership.py)."""
        if self._log.commit < max(self.first_index, self._memberships.current_index):
            raise ProposalDropped("a change of membership, or this term's first entry, is not committed yet")
        if not membership.follows(self._memberships.current):
            raise ValueError(f"{membership} may not directly follow {self._memberships.current}")
        entry = self.propose(EntryKind.CONFIG, membership.encode())
        self._memberships.append(entry.index, membership)
        self._use_membership(entry.index, active=True)  # a new member has had no time yet to be heard
        self.rounds.end_lease()
        self._confirm_rounds()
        return entry

    def _append(self, kind: EntryKind, payload: bytes, cost: int) -> Entry:
        self._quiet_ticks = self._quiet_ticks_after_use
        entry = Entry(Index(self._log.last_index + 1), self.term, kind, payload)
        self._log.append(entry)
        self.uncommitted_bytes += cost
        self.replicator.on_entry(cost)
        return entry

    def _use_membership(self, next: int, *, active: bool) -> None:
        """Follow the membership in force: new members, and voters that became learners, get new progress from `next`."""
        membership = self._memberships.current
        former, voters, own = self.peers, self._voters, self._config.node
        peers: dict[NodeId, Progress] = {}
        for node in membership.members:
            if node == own:
                continue
            progress = former.get(node)
            if progress is None or (node in membership.learners and progress in voters):
                progress = Progress(next, active=active)
            progress.is_learner = node in membership.learners
            peers[node] = progress
        self.replicator.peers = peers
        self.replicator.stop_deferring()
        self._voters = [self._own if node == own else peers[node] for node in membership.voters]
        self._quorum = membership.quorum
        self._is_voter = own in membership.voters
        self._is_only_voter = self._is_voter and len(membership.voters) == 1
        if self.transferee not in membership.voters:
            self.transferee = None

    def restart_learner(self, node: NodeId) -> None:
        """Send the whole log to a learner that has lost it. Not for voters: what they acknowledged may have been counted."""
        assert node in self._memberships.current.learners, f"{node} is no learner"
        progress = self.peers[node]
        may_have_had_log = progress.match > 0 or progress.ack_min > 0
        if may_have_had_log and self.transferee is None:
            # The lost log cannot have had this entry, so a late acknowledgement has a lower index.
            self._append(EntryKind.NOOP, b"", ENTRY_OVERHEAD)
        self.replicator.restart(node)

    # -- commitment -------------------------------------------------------------------------------------------

    def append_acked(self, sender: NodeId, message: AppendAck) -> None:
        progress = self.peers.get(sender)
        if progress is None:
            return
        progress.active = True
        match = message.match
        assert match <= self._log.last_index, f"{sender} acknowledged {match}, beyond {self._log!r}"
        if self.replicator.on_ack(progress, match) and match > self._log.commit:
            self._advance_commit()
        if sender == self.transferee:
            self._send_timeout_now()

    def append_rejected(self, sender: NodeId, message: AppendReject) -> None:
        progress = self.peers.get(sender)
        if progress is not None:
            progress.active = True
            self.replicator.on_reject(progress, message)

    def persisted(self, index: Index) -> None:
        """Record that the leader's own log is durable up to `index`, which is of this term."""
        self._term_durable = True
        if index > self._own.match:
            self._own.match = index
            if index > self._log.commit:
                self._advance_commit()

    def _advance_commit(self) -> None:
        """Commit the entries that are durable on a quorum of voters (invariants 1 and 7)."""
        index = sorted(map(_MATCH, self._voters))[-self._quorum]
        log = self._log
        if index > log.commit and index >= self._memberships.current_index and log.term(index) == self.term:
            self.uncommitted_bytes -= entries_size(log.slice(log.commit + 1, index + 1))
            log.commit = index
            self.removed = not self._is_voter
            self.replicator.on_commit(self._voters)

    # -- heartbeats, reads, lease -----------------------------------------------------------------------------

    def tick(self, now: float) -> bool:
        """Count a tick. Returns False if the leader must step down (invariant 3)."""
        self.replicator.stop_deferring()
        self._heartbeat_ticks += 1
        if self._heartbeat_ticks >= self._config.heartbeat_ticks:
            self._heartbeat_ticks = 0
            if self.peers:
                self.rounds.begin(now)
        if self.transferee is not None:
            self._transfer_ticks += 1
            if self._transfer_ticks >= self._config.election_ticks:
                self.transferee = None
        self._quorum_ticks += 1
        if self._quorum_ticks < self._config.election_ticks:
            return True
        self._quorum_ticks = 0
        return self._check_quorum()

    def hasten_heartbeats(self) -> None:
        """Let the next tick begin a heartbeat round."""
        self._heartbeat_ticks = self._config.heartbeat_ticks

    def _check_quorum(self) -> bool:
        self._own.active = True
        active = sum([progress.active for progress in self._voters])
        for progress in self.peers.values():
            progress.present, progress.active = progress.active, False
        return active >= self._quorum

    # -- hibernation (hibernation.py) -------------------------------------------------------------------------

    def stay_awake(self) -> None:
        """Begin to count the quiet ticks again, because there was a request."""
        self._quiet_ticks = self._quiet_ticks_after_use

    def count_quiet_tick(self) -> bool:
        """Count a tick. Returns whether the group may hibernate: it is quiet, and all members that answer have the whole log."""
        self._quiet_ticks += 1
        if not 0 < self._config.hibernate_ticks < self._quiet_ticks:
            return False
        log, rounds, last = self._log, self.rounds, self._log.last_index
        return (
            log.commit == log.applied == self._own.match == last
            and rounds.is_idle
            and self.transferee is None
            and not self._memberships.current.learners
            and all(
                (peer.match == last and peer.round == rounds.round) or not (peer.present or peer.active)
                for peer in self.peers.values()
            )
        )

    def wake(self, now: float) -> None:
        """Begin a heartbeat round after hibernation. All members get the time of one election to answer it.

        If nobody uses the group, it hibernates again after two rounds.
        """
        self._quorum_ticks = self._heartbeat_ticks = 0
        self._quiet_ticks_after_use = 0
        self._quiet_ticks = self._config.hibernate_ticks - 2 * self._config.heartbeat_ticks
        for peer in self.peers.values():
            peer.present = True
        if self.peers:
            self.rounds.begin(now)

    def wake_briefly(self) -> None:
        """Wake without a heartbeat round, until a whole tick passes without a request."""
        self._heartbeat_ticks = 0
        self._quorum_ticks = -self._config.heartbeat_ticks  # the first round gets the time of one election
        self._quiet_ticks = self._quiet_ticks_after_use = self._config.hibernate_ticks - 1
        self.replicator.stop_deferring()
        for peer in self.peers.values():
            peer.present, peer.active = True, False  # only new answers count for invariant 3

    @property
    def has_messages(self) -> bool:
        """Whether `send` may have messages to send."""
        return self.replicator.due or self.rounds.unsent

    def send(self) -> None:
        """Send the heartbeats of a new round, and the appends that are due."""
        pending = self._pending
        outgoing = pending.messages if self._term_durable else pending.messages_after_sync
        if self.rounds.unsent:
            self._send_heartbeats(outgoing)
        if self.replicator.due:
            self.replicator.send(outgoing, self.rounds.round)

    def _send_heartbeats(self, outgoing: list[Outgoing]) -> None:
        self.rounds.unsent = False
        if self._is_only_voter:
            self._confirm_rounds()
        commit, round = self._log.commit, self.rounds.round
        common = Heartbeat(self.term, commit, round)
        for peer, progress in self.peers.items():
            if progress.match >= commit:
                outgoing.append((peer, common))
            else:
                outgoing.append(
                    (peer, Heartbeat(self.term, progress.match, round, self._is_behind(progress)))
                )
        self._commit_at_heartbeat = commit

    def _is_behind(self, progress: Progress) -> bool:
        """Whether a member lacks entries that were committed before the last heartbeat."""
        return progress.match < self._commit_at_heartbeat

    def heartbeat_acked(self, sender: NodeId, message: HeartbeatAck) -> None:
        progress = self.peers.get(sender)
        if progress is None:
            return
        progress.active = True
        self.replicator.on_heartbeat_ack(sender, progress, message.round)
        if message.round > progress.round:
            progress.round = message.round
            if message.round > self.rounds.confirmed:
                self._confirm_rounds()

    def _confirm_rounds(self) -> None:
        """Find the latest round that a quorum has answered. The leader counts as having answered the current one."""
        self._own.round = self.rounds.round
        confirmed = sorted(map(_ROUND, self._voters))[-self._quorum]
        if confirmed > self.rounds.confirmed:
            self._pending.reads.extend(self.rounds.confirm(confirmed))

    def read_index(self, context: int, now: float) -> None:
        # Before the no-op is committed, `commit` may be less than what an older leader committed; the no-op is not.
        index = max(self._log.commit, self.first_index)
        if self._is_only_voter:
            self._pending.reads.append((context, index))
        else:
            self.rounds.add_read(context, index, now)

    @property
    def committed_in_term(self) -> bool:
        """Whether an entry of this term is committed: only then is `commit` known to be the group's."""
        return self._log.commit >= self.first_index

    def lease_valid(self, now: float) -> bool:
        rounds = self.rounds
        if rounds.lease_disabled or self._log.commit < self.first_index:
            return False
        if self._is_only_voter:
            return True
        if rounds.lease_start is None:
            return False
        if now < rounds.supported_until or now < rounds.lease_start + self._lease_s:
            return True
        rounds.supported_until = self._supported_at(rounds.lease_start) + self._lease_s
        return now < rounds.supported_until

    def _supported_at(self, round_start: float) -> float:
        """Return the latest time at which a quorum supported this leader. The last confirmed round began at `round_start`."""
        confirmed = self.rounds.confirmed
        times = [
            self._support.supported_at(node, round_start)
            for node, peer in self.peers.items()
            if peer.round >= confirmed and not peer.is_learner
        ]
        needed = self._quorum - self._is_voter
        return sorted(times)[-needed] if len(times) >= needed else NEVER

    # -- transfer of leadership -------------------------------------------------------------------------------

    def transfer(self, target: NodeId) -> None:
        """Begin to transfer leadership to another voter. A request for any other node is ignored."""
        if target == self.transferee or target == self._config.node:
            return
        if target not in self._memberships.current.voters:
            return
        self.transferee = target
        self._transfer_ticks = 0
        self.replicator.stop_deferring()
        self._send_timeout_now()

    def _send_timeout_now(self) -> None:
        """Ask the transferee to campaign, if it has the whole log. Otherwise its next acknowledgement calls this again."""
        assert self.transferee is not None
        if self.peers[self.transferee].match == self._log.last_index:
            self.rounds.lease_disabled = True
            self._pending.messages.append((self.transferee, TimeoutNow(self.term)))
        else:
            self.replicator.due = True

    @property
    def transfer_failed(self) -> bool:
        """Whether TimeoutNow was sent and the transfer has ended without a higher term (invariant 6)."""
        return self.rounds.lease_disabled and self.transferee is None
