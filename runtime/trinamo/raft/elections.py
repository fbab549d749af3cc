"""Elections: a member's own campaigns, and its votes for others.

A member without contact to its leader asks for pre-votes, which do not disturb the group. With a quorum of them it
enters a new term and asks for votes. Rules 1, 3, 4 and 12 of core.py live here.
"""

from trinamo.base import Index, NodeId, Term
from trinamo.raft.entry import Entry, EntryKind
from trinamo.raft.leader import Leader
from trinamo.raft.member import Member
from trinamo.raft.messages import PreVote, PreVoteReply, RaftMessage, Vote, VoteReply
from trinamo.raft.ready import Outgoing
from trinamo.raft.roles import Candidate, Follower, PreCandidate, VoteResult


class Elections:
    """One member's part in the elections of its group."""

    __slots__ = ("_member",)

    def __init__(self, member: Member) -> None:
        self._member = member

    # -- campaigning ------------------------------------------------------------------------------------------

    def request_campaign(self, now: float) -> None:
        """Campaign as soon as this member may vote for itself."""
        member = self._member
        member.campaign_pending = True
        if not member.vote_withheld(now):
            self.start_pre_vote(now)

    def tick(self, now: float) -> bool:
        """Count a tick without a leader. Returns True if the member starts a campaign."""
        member = self._member
        member.election_elapsed += 1
        if member.first_election_ticks:
            member.first_election_ticks -= 1
        missed_heartbeat = member.election_elapsed > member.config.heartbeat_ticks
        if missed_heartbeat and member.last_contact() > member.vote_withheld_since:
            member.withdraw_support()  # the leader's node is alive, but the leader may have stopped
        due = member.campaign_pending or member.election_elapsed >= member.election_timeout
        if not due or member.vote_withheld(now):
            return False
        self.start_pre_vote(now)
        return True

    def start_pre_vote(self, now: float) -> None:
        """Ask whether others would vote for this member. A new group has no leader to disturb, so it votes at once."""
        member = self._member
        member.campaign_pending = False
        member.withdraw_support()  # otherwise a heartbeat during the pre-vote would promise the vote again
        member.restart_election_timer()
        node, voters = member.config.node, member.memberships.current.voters
        if node not in voters:
            return
        is_new_group = member.term == 0 and not member.first_election_ticks
        if is_new_group or voters == (node,):
            self.campaign(now, transfer=False)
            return
        role = member.role = PreCandidate(not_ahead={node})
        role.count.votes[node] = True
        member.leadership_changed = True
        log = member.log
        self._ask_voters(
            PreVote(Term(member.term + 1), log.last_index, log.last_term), member.pending.messages
        )

    def campaign(self, now: float, *, transfer: bool) -> None:
        """Enter a new term, vote for this member and ask others for their votes. `transfer`: the leader agrees."""
        member, log = self._member, self._member.log
        node = member.config.node
        member.enter_term(Term(member.term + 1), node)
        role = member.role = Candidate()
        role.count.votes[node] = True
        member.leadership_changed = True
        member.restart_election_timer()
        request = Vote(member.term, log.last_index, log.last_term, transfer)
        self._ask_voters(request, member.pending.messages_after_sync)
        self._count_votes(role, now)

    def lead_alone(self, term: Term, now: float) -> None:
        """Lead `term`, which begins with a membership in which the other one of two voters is a learner."""
        member, log = self._member, self._member.log
        (other,) = set(member.memberships.current.voters) - {member.config.node}
        alone = member.memberships.current.with_learner(other)
        member.enter_term(term, member.config.node)
        entry = Entry(Index(log.last_index + 1), term, EntryKind.CONFIG, alone.encode())
        log.append(entry)
        member.memberships.append(entry.index, alone)
        self._become_leader(now)

    def _ask_voters(self, message: RaftMessage, outgoing: list[Outgoing]) -> None:
        node, voters = self._member.config.node, self._member.memberships.current.voters
        outgoing.extend([(voter, message) for voter in voters if voter != node])

    def _count_votes(self, role: Candidate, now: float) -> None:
        member = self._member
        match role.count.result(member.memberships.current):
            case VoteResult.WON:
                self._become_leader(now)
            case VoteResult.LOST:
                member.become_follower(member.term, None)
            case VoteResult.PENDING:
                pass

    def _become_leader(self, now: float) -> None:
        member = self._member
        role = member.role = Leader(
            member.config,
            member.term,
            member.log,
            member.memberships,
            member.pending,
            member.support,
            # A member that elects itself alone has sent no request that waited for its term to be durable.
            term_durable=member.memberships.current.quorum > 1,
        )
        member.leadership_changed = True
        member.led_term = member.term
        member.end_start()
        role.begin(now)

    # -- messages ---------------------------------------------------------------------------------------------

    def on_pre_vote(self, sender: NodeId, message: PreVote, now: float) -> None:
        member = self._member
        withheld = member.vote_withheld(now)
        newer = message.term > member.term
        up_to_date = member.may_vote_for(message.last_index, message.last_term)
        if newer and up_to_date and not withheld and not self._precedes(sender, message):
            member.send(sender, PreVoteReply(message.term, True, False, None, member.starting))
            return
        has_more = not member.log.is_up_to_date(message.last_index, message.last_term)
        member.send(
            sender, PreVoteReply(member.term, False, withheld, member.leader, member.starting, has_more)
        )
        if has_more and member.first_election_ticks and isinstance(member.role, Follower):
            member.campaign_pending = True  # the sender waits for this member

    def _precedes(self, sender: NodeId, message: PreVote) -> bool:
        """Whether this member has just asked for pre-votes too, and should win.

        If two members granted each other a pre-vote, both would campaign, and neither might win. So only the later one in
        the list of voters grants it. This holds for a moment only, because the earlier one may be unable to win.
        """
        member, log = self._member, self._member.log
        if (
            not isinstance(member.role, PreCandidate)
            or member.election_elapsed >= member.config.heartbeat_ticks
        ):
            return False
        voters = member.memberships.current.voters
        equal = (log.last_index, log.last_term) == (message.last_index, message.last_term)
        return equal and sender in voters and voters.index(member.config.node) < voters.index(sender)

    def on_pre_vote_reply(self, sender: NodeId, message: PreVoteReply, now: float) -> None:
        member, role = self._member, self._member.role
        if not isinstance(role, PreCandidate) or message.term != member.term + message.granted:
            return
        role.count.votes.setdefault(sender, message.granted)
        if not message.has_more:
            role.not_ahead.add(sender)
        if not message.starting:
            member.first_election_ticks = 0  # the group has kept running, so this is a failover
        if message.hears_leader:
            role.refused_for_leader = True
            role.reported_leader = message.leader or role.reported_leader
        match role.count.result(member.memberships.current):
            case VoteResult.WON:
                is_most_complete = role.not_ahead.issuperset(member.memberships.current.voters)
                if is_most_complete or not member.first_election_ticks:
                    self.campaign(now, transfer=False)
            case VoteResult.LOST:
                member.become_follower(member.term, role.reported_leader)
                if role.refused_for_leader:
                    # Others heard the leader a little later than this member, and will soon vote again.
                    member.election_timeout = member.rng.randrange(1, member.config.election_ticks)
            case VoteResult.PENDING:
                pass

    def on_vote(self, sender: NodeId, message: Vote, now: float) -> None:
        member = self._member
        is_free = member.vote is None and (message.transfer or not member.vote_withheld(now))
        # A repeated request is checked too: its sender may have led this term, and lost its log since.
        up_to_date = member.may_vote_for(message.last_index, message.last_term)
        granted = (member.vote == sender or is_free) and up_to_date
        if granted and member.vote is None:
            if not isinstance(member.role, Follower):
                member.become_follower(member.term, None)
            member.vote = sender
            if member.first_election_ticks:
                member.campaign_pending = False  # a log that is at least as complete campaigns already
            member.hard_state_changed = True
            member.restart_election_timer()
        member.send_after_sync(sender, VoteReply(member.term, granted))

    def on_vote_reply(self, sender: NodeId, message: VoteReply, now: float) -> None:
        role = self._member.role
        if isinstance(role, Candidate):
            role.count.votes.setdefault(sender, message.granted)
            self._count_votes(role, now)

    def on_timeout_now(self, now: float) -> None:
        """Campaign at once, as the leader asks (Raft thesis 3.10)."""
        member = self._member
        if not isinstance(member.role, Leader) and member.config.node in member.memberships.current.voters:
            self.campaign(now, transfer=True)
