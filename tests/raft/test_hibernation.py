"""Quiet groups hibernate, and keep every promise of Raft; planted bugs are caught by the same runs."""

import pytest

from raft.simulation import Simulation, Violation
from trinamo.base import NodeId
from trinamo.raft import Hibernate, Leader, NodeContacts
from trinamo.raft.log_receiver import LogReceiver

SECONDS = 6.0
SEEDS_MAX = 200


def run(seed: int) -> Simulation:
    """Run a group whose clients pause, then let its leader die while everybody hibernates."""
    simulation = Simulation(seed, memberships_change=False, hibernates=True)
    simulation.run(SECONDS)
    simulation.lose_hibernating_leader()
    return simulation


@pytest.mark.slow
@pytest.mark.parametrize("block", range(4))
def test_groups_that_hibernate_again_and_again_keep_the_invariants(block: int) -> None:
    runs = [run(seed) for seed in range(10 * block, 10 * (block + 1))]
    assert sum(simulation.slept for simulation in runs) > 200
    assert sum(simulation.checker.reads_checked for simulation in runs) > 200
    assert sum(simulation.supported for simulation in runs) > 100


@pytest.mark.slow
def test_members_that_hibernate_may_be_replaced() -> None:
    for seed in range(20):
        Simulation(seed, hibernates=True).run(SECONDS)


def is_caught() -> bool:
    for seed in range(SEEDS_MAX):
        try:
            run(seed)
        except AssertionError:
            return True
    return False


def test_followers_that_sleep_through_the_death_of_their_leader_are_caught(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(NodeContacts, "falling_silent", lambda contacts: [])
    with pytest.raises(Violation, match="nobody leads"):
        run(0)


def test_lease_of_a_hibernating_leader_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """A leader that sleeps does not notice that another was elected."""
    original = Leader.lease_valid

    def valid(leader: Leader, now: float) -> bool:
        slept = 0 < leader._config.hibernate_ticks < leader._quiet_ticks
        return slept or original(leader, now)

    monkeypatch.setattr(Leader, "lease_valid", valid)
    assert is_caught()


@pytest.mark.slow
def test_followers_that_hibernate_without_the_last_entries_are_caught(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def hibernate(self: LogReceiver, sender: NodeId, message: Hibernate, now: float) -> None:
        self._member.on_leader_contact(sender, message.term, now)
        self._member.log.commit = self._member.log.last_index
        self._member.hibernating = True

    monkeypatch.setattr(LogReceiver, "on_hibernate", hibernate)
    assert is_caught()


def test_node_is_silent_after_as_many_ticks_as_an_election_timeout_and_returns_with_its_next_heartbeat() -> (
    None
):
    contacts, other = NodeContacts(3), NodeId("n2")
    assert contacts.heard(other, 1.0)
    assert not contacts.heard(other, 2.0)
    falling_silent = []
    for _ in range(4):
        falling_silent.append(contacts.falling_silent())
        contacts.tick()
    assert falling_silent == [[], [], [other], []]
    assert contacts.last(other) == (2.0, 4)
    assert contacts.heard(other, 3.0)
    assert contacts.last(other) == (3.0, 0)
