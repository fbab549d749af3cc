"""What a core does with rejections, with requests that it must reject, and when a transfer or a snapshot fails."""

import pytest

from raft.test_core import CONFIG, ME, THREE, TIMEOUT, A, B, C, core, entry, leader, persist, sent, take
from trinamo.base import ProposalDropped
from trinamo.raft import (
    Append,
    AppendAck,
    AppendReject,
    HeartbeatAck,
    Membership,
    PreVote,
    PreVoteReply,
    TimeoutNow,
    Vote,
    VoteReply,
)


def progress(member, node):
    peer = next(each for each in member.status().peers if each.node == node)
    return peer.state, peer.match, peer.next


def appends_to(member, node):
    """Return the index of the entry before each append that the leader sends to a node now."""
    return [message.prev_index for to, message in sent(persist(member), Append) if to == node]


def heartbeat(member, *answering):
    """Send a round of heartbeats, which some members answer."""
    member.tick(0.0)
    persist(member)
    for node in answering:
        member.step(node, HeartbeatAck(member.term, member.role.rounds.round), 0.0)


def probing():
    """Return a leader of term 2 that has five older entries, and has sent its no-op after them."""
    member = core(term=1, entries=[entry(index, 1) for index in range(1, 6)], now=-TIMEOUT)
    member.campaign(0.0)
    member.step(A, PreVoteReply(2, True, False), 0.0)
    persist(member)
    member.step(A, VoteReply(2, True), 0.0)
    assert appends_to(member, B) == [5]
    return member


def sending_snapshot():
    """Return a leader that has truncated its two entries, and has asked its driver to send B a snapshot."""
    member = leader()
    member.propose(b"x")
    persist(member)
    member.step(A, AppendAck(1, 2), 0.0)
    persist(member)
    member.applied_to(2)
    member.truncate(2)
    heartbeat(member, A, B)
    assert list(take(member).snapshots) == [B]
    return member


# -- rejected appends -----------------------------------------------------------------------------------------


def test_duplicate_rejection_does_not_repeat_a_probe():
    member, rejection = probing(), AppendReject(2, 5, 3, 1)
    member.step(B, rejection, 0.0)
    assert appends_to(member, B) == [3]
    member.step(B, rejection, 0.0)
    assert appends_to(member, B) == []


def test_rejection_that_arrives_after_the_acknowledgement_is_ignored():
    member = probing()
    member.step(B, AppendAck(2, 6), 0.0)
    member.step(B, AppendReject(2, 5, 3, 1), 0.0)
    assert progress(member, B) == ("replicate", 6, 7)


def test_rejection_of_a_pipelined_append_sends_the_lost_entries_again():
    member = leader()
    for _ in range(3):
        member.propose(b"x")
        persist(member)
    member.step(A, AppendReject(1, 3, 2, 1), 0.0)
    assert appends_to(member, A) == [2]


def test_rejection_does_not_start_a_second_snapshot():
    member = sending_snapshot()
    before = progress(member, B)
    member.step(B, AppendReject(1, before[2] - 1, 0, 0), 0.0)
    assert (progress(member, B), member.has_ready) == (before, False)


def test_rejection_from_a_non_member_or_to_a_follower_is_ignored():
    for member, sender in (leader(), C), (core(term=1), A):
        before = member.status()
        member.step(sender, AppendReject(1, 1, 0, 0), 0.0)
        assert (member.status(), member.has_ready) == (before, False)


def test_leader_that_gets_only_rejections_still_has_its_quorum():
    member = probing()
    for _ in range(3 * CONFIG.election_ticks):
        member.step(B, AppendReject(2, 5, 3, 1), 0.0)
        member.tick(0.0)
    assert member.leads


# -- snapshots ------------------------------------------------------------------------------------------------


def test_failed_snapshot_is_sent_again_only_after_the_member_answers_a_heartbeat():
    member = sending_snapshot()
    member.report_snapshot(B, False, 2)
    member.propose(b"y")
    assert not persist(member).snapshots
    heartbeat(member, A, B)
    assert list(take(member).snapshots) == [B]


def test_late_failure_of_a_snapshot_does_not_stop_a_member_that_has_caught_up():
    member = sending_snapshot()
    member.step(B, AppendAck(1, 2), 0.0)
    member.report_snapshot(B, False, 2)
    member.propose(b"y")
    assert appends_to(member, B) == [2]


def test_member_whose_lost_appends_were_truncated_gets_a_snapshot():
    member = leader()
    member.step(B, AppendAck(1, 1), 0.0)
    member.propose(b"x")
    persist(member)
    member.step(A, AppendAck(1, 2), 0.0)
    persist(member)
    member.applied_to(2)
    member.truncate(2)
    member.step(B, AppendReject(1, 2, 1, 1), 0.0)
    assert list(take(member).snapshots) == [B]


def test_snapshot_of_a_deposed_leader_is_rejected():
    member = core(term=3, entries=[entry(1, 1)])
    assert not member.accepts_snapshot(A, 2, 9, 2, 0.0)
    assert not member.accepts_snapshot(A, 2, 1, 1, 0.0)
    assert (member.term, member.leader, member.commit) == (3, None, 0)


# -- elections ------------------------------------------------------------------------------------------------


def test_candidate_that_a_quorum_rejects_becomes_a_follower_and_keeps_its_vote():
    member = core()
    member.campaign(0.0)
    member.step(A, VoteReply(1, False), 0.0)
    assert member.role_name == "candidate"
    member.step(B, VoteReply(1, False), 0.0)
    assert (member.role_name, member.term, member.vote) == ("follower", 1, ME)


@pytest.mark.parametrize(("asked", "reply"), [(Vote, VoteReply), (PreVote, PreVoteReply)])
def test_candidate_of_an_older_term_is_rejected_with_the_current_term(asked, reply):
    member = core(term=5, now=-TIMEOUT)
    member.step(A, asked(3, 9, 2), 0.0)
    [(to, message)] = sent(take(member), reply)
    assert (to, message.term, message.granted, member.vote) == (A, 5, False, None)


@pytest.mark.parametrize(
    ("membership", "term"), [(THREE, 1), (Membership((A, B), (ME,)), 2)], ids=["old term", "learner"]
)
def test_timeout_now_starts_no_campaign_in_a_later_term_or_on_a_learner(membership, term):
    member = core(term=2, membership=membership)
    member.step(A, TimeoutNow(term), 0.0)
    assert (member.role_name, member.term) == ("follower", 2)


# -- transfers and changes of membership ----------------------------------------------------------------------


def test_transfer_to_a_member_that_does_not_catch_up_times_out():
    member = leader()
    member.transfer(B, 0.0)
    for _ in range(CONFIG.election_ticks):
        with pytest.raises(ProposalDropped, match="transferred"):
            member.propose(b"x")
        member.transfer(B, 0.0)  # a repeated request does not extend the limit
        heartbeat(member, A)
    assert member.propose(b"x").term == 1


@pytest.mark.parametrize("target", [ME, C, "stranger"], ids=["itself", "a learner", "a non-member"])
def test_transfer_to_anybody_but_another_voter_is_ignored(target):
    member = leader(membership=Membership((A, B, ME), (C,)))
    member.transfer(target, 0.0)
    assert member.accepts_proposals


def test_change_of_membership_is_rejected_until_the_no_op_and_the_last_change_are_committed():
    member, larger = probing(), THREE.with_learner(C)
    with pytest.raises(ProposalDropped):
        member.propose_membership(larger)
    member.step(A, AppendAck(2, 6), 0.0)
    member.propose_membership(larger)
    with pytest.raises(ProposalDropped):
        member.propose_membership(larger.with_voter(C))
    assert member.membership == larger


def test_change_of_two_voters_at_once_is_rejected():
    member = leader()
    with pytest.raises(ValueError, match="may not directly follow"):
        member.propose_membership(Membership((ME,)))
    assert (member.membership, member.last_index) == (THREE, 1)
