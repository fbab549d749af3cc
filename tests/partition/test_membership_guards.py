"""Each condition for accepting a lost replica or changing a membership, in a case where it alone decides."""

import attrs
import pytest

from raft.test_core import ME, THREE, A, B, C, append, core, entry, leader, persist
from trinamo.partition.host.membership_changes import (
    LEARNER_LAG_MAX,
    Assignment,
    has_members,
    has_moved,
    next_membership,
)
from trinamo.partition.host.rejoining import RejoinAccepted, RejoinRequest, answer_rejoin
from trinamo.raft import AppendAck, HeartbeatAck, Membership, VoteReply

REQUEST = RejoinRequest(1, 77)
B_LEARNS = THREE.with_learner(B)


def assigned(*replicas, **move):
    return Assignment(1, b"", b"", 0, replicas, b"", False, **move)


def step_towards(member, *replicas, leaving=None, **move):
    return next_membership(member, assigned(*replicas, **move), lambda node: node == leaving)


def commit_all(member):
    persist(member)
    member.step(A, AppendAck(1, member.last_index), 0.0)
    assert member.commit == member.last_index


def new_leader(membership):
    """Return a leader whose first entry is not committed."""
    member = core(membership=membership)
    member.campaign(0.0)
    member.step(A, VoteReply(1, True), 0.0)
    assert member.leads
    return member


def leader_with_learner(lag=0):
    member = leader(membership=B_LEARNS)
    member.step(B, AppendAck(1, 1), 0.0)
    for _ in range(lag):
        member.propose(b"x")
    commit_all(member)
    return member


def test_a_lost_voter_is_accepted_only_after_its_demotion_is_committed():
    member = leader()
    assert answer_rejoin(member, B, REQUEST) is None
    assert member.membership == B_LEARNS
    persist(member)
    assert answer_rejoin(member, B, REQUEST) is None
    commit_all(member)
    assert answer_rejoin(member, B, REQUEST) == RejoinAccepted(1, 77, 1, (A, ME), (B,))


def test_a_leader_accepts_no_replica_before_it_has_committed_in_its_term():
    member = new_leader(B_LEARNS)
    assert answer_rejoin(member, B, REQUEST) is None
    commit_all(member)
    assert answer_rejoin(member, B, REQUEST) is not None


def test_a_follower_accepts_no_replica():
    member = core(membership=B_LEARNS)
    member.step(A, append(1, 0, 0, [entry(1, 1)], commit=1), 0.0)
    assert answer_rejoin(member, B, REQUEST) is None


@pytest.mark.parametrize(("membership", "sender"), [(THREE, C), (B_LEARNS, A)])
def test_a_request_of_a_non_member_or_of_one_of_two_voters_changes_nothing(membership, sender):
    member = leader(membership=membership)
    assert answer_rejoin(member, sender, REQUEST) is None
    assert member.membership == membership


def test_an_accepted_learner_is_not_promoted_for_the_log_that_it_lost():
    member = leader_with_learner()
    for _ in range(2):
        lost = AppendAck(1, member.last_index)
        assert answer_rejoin(member, B, REQUEST) is not None
        member.step(B, lost, 0.0)
        assert step_towards(member, A, B, ME) is None
    member.step(B, AppendAck(1, member.last_index), 0.0)
    assert step_towards(member, A, B, ME) == THREE


def test_a_change_waits_for_the_first_commit_of_the_term_and_for_the_previous_change():
    member = new_leader(THREE)
    assert step_towards(member, A, B, C, ME) is None
    commit_all(member)
    member.propose_membership(THREE)
    assert step_towards(member, A, B, C, ME) is None
    commit_all(member)
    assert step_towards(member, A, B, C, ME) == THREE.with_learner(C)


@pytest.mark.parametrize(("lag", "expected"), [(LEARNER_LAG_MAX, THREE), (LEARNER_LAG_MAX + 1, None)])
def test_a_learner_is_promoted_only_when_it_has_caught_up(lag, expected):
    assert step_towards(leader_with_learner(lag), A, B, ME) == expected


def test_a_damaged_learner_is_not_promoted():
    assert step_towards(leader_with_learner(), A, B, ME, leaving=B) is None


def test_a_silent_learner_is_not_promoted():
    member = leader_with_learner()
    for _ in range(8):
        member.step(A, HeartbeatAck(1, 1), 0.0)
        member.tick(0.0)
    assert member.leads
    assert step_towards(member, A, B, ME) is None


def test_a_learner_that_the_catalog_does_not_name_is_removed_at_once():
    assert step_towards(leader_with_learner(), A, C, ME) == THREE.without(B)


def test_a_voter_is_removed_only_when_all_named_nodes_vote():
    assert step_towards(leader(membership=THREE.with_learner(C)), A, C, ME) is None
    assert step_towards(leader(), A, B, ME, removed=B) == THREE.without(B)


def test_an_older_catalog_changes_nothing():
    member = leader(membership=attrs.evolve(THREE, version=5))
    assert step_towards(member, A, ME, version=4) is None
    assert step_towards(member, A, ME, version=5) == Membership((A, ME), (), 5)


def test_only_a_cancelled_move_changes_the_version_alone():
    member = leader()
    assert step_towards(member, A, B, C, ME, removed=C, version=1) == attrs.evolve(THREE, version=1)
    assert step_towards(member, A, B, C, ME, removed=C, version=0) is None
    assert step_towards(member, A, B, C, ME, added=B, removed=C, version=1) is None
    assert step_towards(member, A, B, ME, version=1) is None


def test_a_move_ends_when_the_new_replica_votes_and_the_removal_is_committed():
    move = assigned(A, B, C, ME, added=B, removed=C)
    assert not has_moved(leader(membership=B_LEARNS), move)
    assert has_moved(leader(membership=B_LEARNS), attrs.evolve(move, added=None))
    member = leader(membership=THREE.with_learner(C))
    assert not has_moved(member, move)
    member.propose_membership(THREE)
    assert not has_moved(member, move)
    commit_all(member)
    assert has_moved(member, move)


def test_a_group_has_its_members_only_with_the_same_voters_and_no_learner():
    assert has_members(core(), (ME, B, A))
    assert not has_members(core(), (A, ME))
    assert not has_members(core(membership=B_LEARNS), (A, ME))
