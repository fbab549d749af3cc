"""Safety guards of one core, each in a case where it alone decides."""

from random import Random

import attrs
import pytest

from raft.test_core import CONFIG, ME, THREE, TIMEOUT, A, B, C, append, core, entry, leader, persist, sent
from trinamo.raft import (
    AppendAck,
    Entry,
    EntryKind,
    HardState,
    Heartbeat,
    HeartbeatAck,
    Membership,
    NodeSupport,
    PreVoteReply,
    RaftCore,
    RaftLog,
    TimeoutNow,
    Vote,
    VoteReply,
)
from trinamo.raft.log_receiver import EntriesLost, LogDiverged
from trinamo.raft.messages import Hibernate


def follower():
    """Return a follower of A in term 2. It has three entries, of which two are committed."""
    member = core()
    member.step(A, append(2, 0, 0, [entry(1, 1), entry(2, 2), entry(3, 2)], commit=2), 0.0)
    persist(member)
    return member


def change(index, term, membership):
    return Entry(index, term, EntryKind.CONFIG, membership.encode())


# -- elections ------------------------------------------------------------------------------------------------


def test_a_pre_vote_for_an_earlier_campaign_does_not_count():
    member = core(term=2)
    member.campaign(TIMEOUT)
    member.step(A, PreVoteReply(2, True, False), TIMEOUT)
    assert member.term == 2
    member.step(A, PreVoteReply(3, True, False), TIMEOUT)
    assert member.term == 3


@pytest.mark.parametrize(
    ("now", "transfer", "vote"), [(TIMEOUT / 2, False, None), (TIMEOUT / 2, True, B), (TIMEOUT, False, B)]
)
def test_a_vote_is_withheld_in_the_present_term_too(now, transfer, vote):
    member = follower()
    member.step(B, Vote(2, 3, 2, transfer), now)
    assert member.vote == vote


def test_neither_a_leader_nor_a_learner_obeys_timeout_now():
    for member in leader(), core(term=1, membership=THREE.with_learner(ME)):
        member.step(A, TimeoutNow(1), 0.0)
        assert member.term == 1


@pytest.mark.parametrize(("has_more", "term"), [(True, 2), (False, 3)])
def test_the_first_election_needs_the_most_complete_log(has_more, term):
    member = core(term=2)
    member.begin_first_election(10)
    member.campaign(TIMEOUT)
    member.step(A, PreVoteReply(3, True, False, starting=True), TIMEOUT)
    assert member.term == 2
    member.step(B, PreVoteReply(2, False, False, starting=True, has_more=has_more), TIMEOUT)
    assert member.term == term


def test_a_member_at_term_zero_asks_before_a_first_election():
    """Its disk may have lost the whole log."""
    member = core()
    member.begin_first_election(10)
    member.campaign(0.0)
    assert member.term == 0


def test_a_learner_with_a_log_votes_because_it_may_have_been_promoted():
    member = core(term=1, entries=[entry(1, 1)], membership=THREE.with_learner(ME))
    member.step(A, Vote(2, 2, 1), TIMEOUT)
    assert member.vote == A


# -- the log of a follower ------------------------------------------------------------------------------------


def test_a_heartbeat_that_commits_beyond_the_log_reports_lost_entries():
    member = follower()
    member.step(A, Heartbeat(2, 3, 1), 0.0)
    with pytest.raises(EntriesLost):
        member.step(A, Heartbeat(2, 4, 2), 0.0)


def test_late_messages_do_not_lower_the_commit_index():
    member = follower()
    member.step(A, Heartbeat(2, 1, 1), 0.0)
    member.step(A, append(2, 3, 2, commit=1), 0.0)
    assert not member.accepts_snapshot(A, 2, 1, 1, 0.0)
    assert member.commit == 2


def test_an_acknowledgement_covers_only_those_of_its_own_term():
    member = follower()
    member.step(A, append(2, 3, 2), 0.0)
    member.step(A, append(4, 2, 2), 0.0)
    assert member.ready().messages_after_sync == [(A, AppendAck(2, 3)), (A, AppendAck(4, 2))]


@pytest.mark.parametrize(("index", "term", "commit"), [(3, 2, 3), (3, 3, 2), (4, 2, 2)])
def test_hibernation_commits_only_the_same_log_as_the_leaders(index, term, commit):
    member = follower()
    member.step(A, Hibernate(3, index, term), 0.0)
    assert (member.commit, member.hibernating) == (commit, commit == 3)


def test_a_follower_takes_no_shortcut_before_its_first_term_is_durable():
    member = core()
    member.step(A, append(1, 0, 0, [entry(1, 1)], commit=1), 0.0)
    assert not member.on_idle_heartbeat(A, 1, 1, 0.0)
    member.step(A, Hibernate(1, 1, 1), 0.0)
    assert not member.hibernating


def test_an_idle_heartbeat_needs_the_present_leader_term_and_commit_index():
    member = follower()
    assert member.on_idle_heartbeat(A, 2, 2, 0.0)
    assert not member.on_idle_heartbeat(B, 2, 2, 0.0)
    assert not member.on_idle_heartbeat(A, 2, 3, 0.0)
    member.step(A, Heartbeat(3, 2, 1), 0.0)
    assert not member.on_idle_heartbeat(A, 2, 2, 0.0)
    assert not member.on_idle_heartbeat(A, 3, 2, 0.0)


@pytest.mark.parametrize(
    ("term", "behind", "current"), [(2, False, True), (2, True, False), (3, False, False)]
)
def test_a_follower_is_current_only_with_a_recent_commit_of_its_leaders_term(term, behind, current):
    member = follower()
    member.step(A, Heartbeat(term, 2, 1, behind), 5.0)
    assert member.is_current_since(5.0) == current


def test_overwriting_a_membership_restores_the_one_directly_before():
    member, first, second = follower(), THREE.with_learner(C), THREE.with_voter(C)
    member.step(A, append(2, 3, 2, [change(4, 2, first), change(5, 2, second)], commit=4), 0.0)
    assert member.possible_memberships() == [first, second]
    member.step(B, append(3, 4, 2, [entry(5, 3)]), 0.0)
    assert member.membership == first


@pytest.mark.parametrize("term", [1, 3])
def test_another_term_at_the_truncated_index_is_a_diverged_log(term):
    member = follower()
    member.applied_to(2)
    member.truncate(2)
    with pytest.raises(LogDiverged):
        member.step(B, append(3, 2, term), 0.0)


def test_truncation_and_the_search_for_a_conflict_stop_at_the_truncated_index():
    member = follower()
    member.applied_to(2)
    member.truncate(2)
    member.truncate(1)
    member.log.truncate(1)
    assert member.log.find_conflict_by_term(3, 1) == member.log.truncated_index == 2


def test_only_the_highest_acknowledgement_is_sent_after_a_vote():
    member = follower()
    member.step(A, Vote(3, 3, 2), TIMEOUT)
    for prev in 2, 3, 2:
        member.step(A, append(3, prev, 2), TIMEOUT)
    assert member.ready().messages_after_sync == [(A, VoteReply(3, True)), (A, AppendAck(3, 3))]


# -- commitment and leases ------------------------------------------------------------------------------------


def test_a_quorum_commits_nothing_before_it_has_its_own_membership():
    member = leader()
    member.propose(b"x")
    member.propose_membership(THREE.without(B))
    persist(member)
    member.step(A, AppendAck(1, 2), 0.0)
    assert member.commit == 1
    member.step(A, AppendAck(1, 3), 0.0)
    assert member.commit == 3


def test_a_leader_that_removes_itself_does_not_read_as_the_only_voter():
    member = leader(membership=Membership((A, ME)))
    member.propose_membership(Membership((A,)))
    member.read_index(7, 0.0)
    assert not member.lease_valid(0.0)
    assert not member.ready().reads


def test_a_round_from_before_a_change_of_membership_gives_no_lease():
    member = leader()
    member.tick(0.1)
    member.ready()
    member.propose_membership(THREE.without(B))
    member.step(A, HeartbeatAck(1, 2), 0.1)
    assert not member.lease_valid(0.1)


@pytest.mark.parametrize(("supporters", "has_lease"), [((A, B), True), ((A,), False), ((A, C), False)])
def test_a_lease_is_extended_only_by_a_quorum_that_answered_the_last_round(supporters, has_lease):
    support = NodeSupport()
    member = RaftCore(CONFIG, 1, RaftLog(), HardState(), THREE.with_voter(C), Random(0), 0.0, support)
    for now in 0.0, 5.0:
        for node in supporters:
            support.on_answer(node, support.next_heartbeat(now), 7, now)
        if not member.leads:
            member.campaign(1.0)
            for answer in VoteReply(1, True), AppendAck(1, 1), HeartbeatAck(1, 1):
                member.step(A, answer, 1.0)
                member.step(B, answer, 1.0)
                persist(member)
    assert member.lease_valid(5.0) == has_lease
    assert not member.lease_valid(5.0 + CONFIG.lease)


# -- membership -----------------------------------------------------------------------------------------------


@pytest.mark.parametrize("invalid", [Membership(), Membership((ME, ME)), Membership((ME,), (ME,))])
def test_a_membership_needs_a_voter_and_lists_no_node_twice(invalid):
    assert not invalid.follows(Membership((ME,)))


def test_reports_about_a_removed_member_are_ignored():
    member = leader()
    member.report_unreachable(C)
    member.report_snapshot(C, True, 1)
    assert not member.has_ready


def test_the_log_does_not_grow_during_a_transfer():
    member = leader(membership=THREE.with_learner(C))
    member.step(C, AppendAck(1, 1), 0.0)
    member.transfer(A, 0.0)
    member.restart_learner(C)
    member.tick(0.0)
    assert (member.term, member.last_index) == (1, 1)
    assert not member.accepts_proposals


def test_a_follower_accepts_no_proposals():
    assert not follower().accepts_proposals


# -- hibernation of a leader ----------------------------------------------------------------------------------


@pytest.mark.parametrize("unfinished", [None, "apply", "read", "transfer", "replication"])
def test_a_leader_hibernates_only_without_unfinished_work(unfinished):
    """Two guards each cover a read and a transfer."""
    member = leader(attrs.evolve(CONFIG, hibernate_ticks=1, heartbeat_ticks=3))
    member.propose(b"x")
    persist(member)
    member.step(A, AppendAck(1, 2), 0.0)
    member.step(B, AppendAck(1, 1 if unfinished == "replication" else 2), 0.0)
    member.step(B, HeartbeatAck(1, 1), 0.0)
    member.ready()
    member.applied_to(1 if unfinished == "apply" else 2)
    if unfinished == "read":
        member.read_index(7, 0.0)
    if unfinished == "transfer":
        member.transfer(A, 0.0)
    member.tick(0.0)
    member.tick(0.0)
    assert bool(sent(member.ready(), Hibernate)) == (unfinished is None)
