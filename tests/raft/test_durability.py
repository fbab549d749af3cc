"""Each place where a member saves its term or vote, or delays a message until the sync, in a case where it alone decides."""

import pytest

from raft.test_core import ME, TIMEOUT, A, B, append, core, entry
from trinamo.raft import (
    AppendAck,
    HardState,
    Heartbeat,
    HeartbeatAck,
    Membership,
    TimeoutNow,
    Vote,
    VoteReply,
)


def test_a_vote_is_saved_even_if_its_term_was_saved_earlier():
    member = core(term=1, entries=[entry(1, 1)])
    member.step(A, Vote(2, 0, 0), TIMEOUT)
    assert member.ready().hard_state == HardState(2, None)
    member.step(B, Vote(2, 1, 1), TIMEOUT)
    ready = member.ready()
    assert ready.hard_state == HardState(2, B)
    assert ready.messages_after_sync == [(B, VoteReply(2, True))]
    assert not ready.messages


@pytest.mark.parametrize(
    ("message", "answer"),
    [
        (Vote(1, 0, 0), VoteReply(1, True)),
        (append(1, 0, 0, [entry(1, 1)]), AppendAck(1, 1)),
        (Heartbeat(1, 0, 1), HeartbeatAck(1, 1)),
    ],
)
def test_the_answer_to_a_duplicate_waits_for_the_sync_like_the_first(message, answer):
    member = core()
    for _ in range(2):
        member.step(A, message, 0.0)
        assert member.has_ready
        ready = member.ready()
        assert ready.messages_after_sync == [(A, answer)]
        assert not ready.messages


def test_a_candidate_saves_its_vote_before_it_asks_for_others():
    member = core(term=1)
    member.step(A, TimeoutNow(1), 0.0)
    ready = member.ready()
    assert ready.hard_state == HardState(2, ME)
    assert [to for to, _ in ready.messages_after_sync] == [A, B]
    assert not ready.messages


def test_a_survivor_saves_its_term_before_it_sends_as_the_only_voter():
    member = core(term=1, membership=Membership((A, ME)))
    member.lead_alone(3, 0.0)
    ready = member.ready()
    assert ready.hard_state == HardState(3, ME)
    assert ready.messages_after_sync
    assert not ready.messages


def test_a_new_term_of_the_same_leader_is_saved_for_a_snapshot():
    member = core(term=1)
    member.step(A, Heartbeat(1, 0, 1), 0.0)
    assert member.accepts_snapshot(A, 2, 5, 2, 0.0)
    assert member.ready().hard_state == HardState(2, None)
