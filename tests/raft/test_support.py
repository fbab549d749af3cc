"""The heartbeats of nodes extend leases. Each rule of that is needed: without it, random runs read stale data."""

from random import Random

import pytest

from raft.simulation import Simulation, Violation
from sim.planted.bug import _edited
from trinamo.raft import HardState, Leader, Membership, NodeSupport, RaftConfig, RaftCore, RaftLog
from trinamo.raft.elections import Elections
from trinamo.raft.member import Member
from trinamo.raft.messages import AppendAck, HeartbeatAck, VoteReply
from trinamo.raft.support import NEVER, UNANSWERED_MAX


def test_an_answer_counts_for_rounds_that_began_after_its_epoch_was_first_seen():
    support = NodeSupport()
    support.on_answer("n2", support.next_heartbeat(1.0), 7, 1.1)
    support.on_answer("n2", support.next_heartbeat(2.0), 7, 2.1)
    assert support.supported_at("n2", 1.2) == 2.0
    assert support.supported_at("n2", 1.1) == support.supported_at("n3", 1.2) == NEVER

    support.on_answer("n2", support.next_heartbeat(3.0), 8, 3.1)
    assert support.supported_at("n2", 1.2) == NEVER
    assert support.supported_at("n2", 3.2) == 3.0


def test_an_answer_that_was_overtaken_changes_nothing():
    support = NodeSupport()
    first, second = support.next_heartbeat(1.0), support.next_heartbeat(2.0)
    support.on_answer("n2", second, 8, 2.1)
    support.on_answer("n2", first, 7, 2.2)
    assert support.supported_at("n2", 2.15) == 2.0


def test_answers_to_an_earlier_start_or_to_a_forgotten_heartbeat_are_ignored():
    of_earlier_starts = [NodeSupport(first).next_heartbeat(9.0) for first in (100, 900)]
    support = NodeSupport(500)
    forgotten, *_ = [support.next_heartbeat(1.0 + count) for count in range(UNANSWERED_MAX + 1)]
    for number in *of_earlier_starts, forgotten:
        support.on_answer("n2", number, 7, 20.0)
    assert support.supported_at("n2", 21.0) == NEVER


def test_a_withdrawal_changes_the_epoch_of_one_node_only():
    support = NodeSupport()
    before = support.on_heartbeat("n1", 1.0), support.on_heartbeat("n2", 1.0)
    support.withdraw("n1")
    assert support.on_heartbeat("n1", 2.0) != before[0]
    assert support.on_heartbeat("n2", 2.0) == before[1]


@pytest.mark.parametrize(("answering", "has_lease"), [("n2", True), ("n3", False)])
def test_only_the_node_of_a_voter_extends_a_lease(answering, has_lease):
    support, config = NodeSupport(), RaftConfig(node="n1", election_timeout_min=1.0)
    membership = Membership(("n1", "n2"), ("n3",))
    core = RaftCore(config, 1, RaftLog(), HardState(0, None, 0), membership, Random(0), 0.0, support)
    support.on_answer(answering, support.next_heartbeat(0.0), 7, 0.0)
    core.campaign(1.0)
    core.step("n2", VoteReply(1, True), 1.0)
    core.ready()
    core.persisted(1, 1)
    for peer in "n2", "n3":
        core.step(peer, AppendAck(1, 1), 1.0)
        core.step(peer, HeartbeatAck(1, 1), 1.0)
    assert core.lease_valid(1.0)
    support.on_answer(answering, support.next_heartbeat(5.0), 7, 5.0)
    assert core.lease_valid(5.0) == has_lease


RARE_SEED = 319  # it once found the last bug, which needs five members
BUGS = {
    "a withdrawal keeps the epoch": (NodeSupport.withdraw, "epoch += 1", "epoch += 0"),
    "a leader ignores a new epoch": (
        NodeSupport.supported_at,
        " or received.epoch_seen_at >= round_start",
        "",
    ),
    "a withdrawal breaks the last promise": (Member.withdraw_support, "self.last_contact()", "NEVER"),
    "a follower does not count the node's heartbeats": (
        Member.last_contact,
        "self.supported is None",
        "True",
    ),
    "a member that stops does not withdraw": (RaftCore.stop, "self._member.withdraw_support()", "pass"),
    "one follower too few is enough": (Leader._supported_at, "[-needed]", "[-1]"),
}


@pytest.mark.slow
@pytest.mark.parametrize(("function", "old", "new"), BUGS.values(), ids=BUGS)
def test_a_planted_bug_gives_a_deposed_leader_a_lease(function, old, new, monkeypatch):
    monkeypatch.setattr(function, "__code__", _edited(function, old, new))
    with pytest.raises(Violation, match="lease"):  # noqa: PT012  # any seed may find it
        for seed in [RARE_SEED, *range(600)]:
            Simulation(seed, memberships_change=False, hibernates=True).run(6.0)


def test_followers_that_support_a_leader_that_has_stopped_never_elect_another(monkeypatch):
    def run():
        simulation = Simulation(0, memberships_change=False, hibernates=True)
        simulation.run(0.5)
        simulation.stop_leader_on_a_live_node()

    run()
    monkeypatch.setattr(
        Elections.tick, "__code__", _edited(Elections.tick, "if missed_heartbeat and", "if False and")
    )
    with pytest.raises(Violation, match="nobody leads"):
        run()
