"""A leader sends new entries at once only to a quorum (`trinamo.raft.replicator`, rule 4)."""

import attrs

from raft.test_core import CONFIG, ME, A, B, C, handle_all, leader, persist
from trinamo.base import Index, NodeId, Term
from trinamo.raft import Append, AppendAck, Membership, RaftCore, TimeoutNow

THRIFTY = attrs.evolve(CONFIG, heartbeat_ticks=2, deferred_bytes_max=1_000)


def appends(member: RaftCore) -> dict[NodeId, list[int]]:
    """Return the indexes of the entries that the leader sends now, by their receivers."""
    found: dict[NodeId, list[int]] = {}
    for to, message in persist(member).messages if member.has_ready else ():
        if isinstance(message, Append):
            found.setdefault(to, []).extend(entry.index for entry in message.entries)
    return found


def write(member: RaftCore, size: int = 1) -> dict[NodeId, list[int]]:
    member.propose(bytes(size))
    return appends(member)


def acknowledge(member: RaftCore, *nodes: NodeId) -> None:
    for node in nodes:
        member.step(node, AppendAck(Term(1), member.last_index), 0.0)


def leader_that_needs_only_a(*learners: NodeId) -> RaftCore:
    """All members have the entries up to 2, and A was the first to acknowledge that one."""
    member = leader(THRIFTY, Membership((A, B, ME), learners))
    acknowledge(member, B, *learners)
    assert set(write(member)) == {A, B, *learners}
    acknowledge(member, A, B, *learners)
    return member


def test_a_voter_outside_the_last_quorum_gets_several_entries_at_the_next_tick() -> None:
    member = leader_that_needs_only_a()
    for index in (3, 4):
        assert write(member) == {A: [index]}
        acknowledge(member, A)
        assert member.commit == index
    assert member.tick(0.0)
    assert appends(member) == {B: [3, 4]}


def test_entries_are_deferred_up_to_a_number_of_bytes() -> None:
    member = leader_that_needs_only_a()
    for first in (3, 5):
        assert write(member, 600) == {A: [first]}
        assert write(member, 600) == {A: [first + 1], B: [first, first + 1]}
        acknowledge(member, A, B)


def test_a_silent_voter_is_replaced_after_one_tick() -> None:
    member = leader_that_needs_only_a()
    assert write(member) == {A: [3]}
    member.tick(0.0)
    assert appends(member) == {B: [3]}
    acknowledge(member, B)
    assert member.commit == 3
    assert write(member) == {B: [4]}


def test_both_followers_get_entries_while_the_disk_of_the_leader_is_slower() -> None:
    member = leader_that_needs_only_a()
    member.tick(0.0)
    member.propose(b"x")
    member.ready()
    acknowledge(member, A, B)
    assert member.commit == 3
    assert write(member) == {A: [4], B: [4]}


def test_a_learner_gets_each_entry_at_once() -> None:
    assert write(leader_that_needs_only_a(C)) == {A: [3], C: [3]}


def test_a_change_of_membership_goes_to_all_members() -> None:
    member = leader_that_needs_only_a()
    member.propose_membership(Membership((B, ME)))
    assert appends(member) == {B: [3]}


def test_a_transfer_of_leadership_waits_for_no_tick() -> None:
    member = leader_that_needs_only_a()
    write(member)
    member.transfer(B, 0.0)
    assert appends(member) == {B: [3]}
    acknowledge(member, B)
    assert (B, TimeoutNow(Term(1))) in persist(member).messages


def test_deferred_entries_are_sent_before_the_log_is_truncated() -> None:
    member = leader_that_needs_only_a()
    write(member)
    acknowledge(member, A)
    handle_all(member)
    member.truncate(Index(3))
    assert member.tick(0.0)
    assert appends(member) == {B: [3]}


def test_a_voter_is_behind_only_if_it_lacks_entries_from_before_the_last_heartbeat() -> None:
    member = leader_that_needs_only_a()
    write(member)
    acknowledge(member, A)
    assert [peer.behind for peer in member.status().peers] == [False, False]
    member.tick(0.0)
    member.tick(0.0)
    persist(member)
    assert [peer.behind for peer in member.status().peers] == [False, True]


def test_a_deferred_voter_that_completes_a_quorum_gets_the_next_entries_at_once() -> None:
    member = leader_that_needs_only_a()
    member.tick(0.0)
    for index in (3, 4):
        assert write(member) == {A: [index], B: [index]}
    member.step(A, AppendAck(Term(1), Index(3)), 0.0)
    assert write(member) == {A: [5]}
    member.step(B, AppendAck(Term(1), Index(4)), 0.0)
    assert appends(member) == {B: [5]}


def test_a_deferred_voter_is_resumed_also_if_the_disk_of_the_leader_completes_the_quorum() -> None:
    member = leader_that_needs_only_a()
    member.tick(0.0)
    write(member)
    member.propose(b"4")
    member.ready()
    member.step(A, AppendAck(Term(1), Index(3)), 0.0)
    acknowledge(member, B)
    member.propose(b"5")
    member.ready()
    member.persisted(Index(4), Term(1))
    assert appends(member) == {B: [5]}
