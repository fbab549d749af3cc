"""Random runs keep every promise of Raft; a core with a planted bug is caught by the same runs."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from raft.chaos import Chaos
from raft.simulation import Simulation, Violation
from raft.test_scripts import replay
from trinamo.base import Index, NodeId
from trinamo.raft import Append, AppendAck, Entry, EntryKind, Leader, RaftConfig, Vote
from trinamo.raft.elections import Elections
from trinamo.raft.log import RaftLog, entries_size
from trinamo.raft.log_receiver import EntriesLost, LogReceiver
from trinamo.raft.member import NEVER, Member

SECONDS = 6.0
SEEDS_MAX = 600
STEPS = 1000
CHAOS_SEEDS_MAX = 3000


@pytest.mark.slow
@pytest.mark.parametrize("block", range(5))
def test_invariants_hold_in_any_order_of_events(block: int) -> None:
    elections = 0
    for seed in range(60 * block, 60 * (block + 1)):
        chaos = Chaos(seed)
        chaos.run(STEPS)
        elections += len(chaos.checker.leaders)
    assert elections > 30


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(30))
def test_invariants_hold_under_faults(seed: int) -> None:
    simulation = Simulation(seed)
    simulation.run(SECONDS)
    assert simulation.checker.committed > 0


@pytest.mark.soak
@pytest.mark.parametrize("block", range(20))
def test_invariants_hold_under_faults_for_many_seeds(block: int) -> None:
    for seed in range(1000 + 100 * block, 1100 + 100 * block):
        Simulation(seed).run(SECONDS)


@pytest.mark.slow
def test_runs_check_reads_and_survive_elections() -> None:
    checkers = []
    for seed in range(5):
        simulation = Simulation(seed)
        simulation.run(SECONDS)
        checkers.append(simulation.checker)
    assert sum(checker.reads_checked for checker in checkers) > 500
    assert sum(len(checker.leaders) for checker in checkers) > 10


# -- planted bugs ---------------------------------------------------------------------------------------------


def vote_twice(patch: pytest.MonkeyPatch) -> None:
    """Forget a vote before the next request is answered."""
    original = Elections.on_vote

    def on_vote(self: Elections, sender: NodeId, message: Vote, now: float) -> None:
        self._member.vote = None
        original(self, sender, message, now)

    patch.setattr(Elections, "on_vote", on_vote)


def acknowledge_before_sync(patch: pytest.MonkeyPatch) -> None:
    """Send acknowledgements of appends at once."""

    def acknowledge(self: LogReceiver, leader: NodeId, match: Index) -> None:
        self._member.send(leader, AppendAck(self._member.term, match))

    patch.setattr(LogReceiver, "_acknowledge", acknowledge)


def vote_before_sync(patch: pytest.MonkeyPatch) -> None:
    """Send votes at once."""
    original = Elections.on_vote

    def on_vote(self: Elections, sender: NodeId, message: Vote, now: float) -> None:
        pending = self._member.pending
        kept = pending.messages_after_sync
        pending.messages_after_sync = pending.messages
        original(self, sender, message, now)
        pending.messages_after_sync = kept

    patch.setattr(Elections, "on_vote", on_vote)


def append_after_any_prefix(patch: pytest.MonkeyPatch) -> None:
    """Append without a comparison of what precedes."""
    original = LogReceiver.on_append

    def on_append(self: LogReceiver, sender: NodeId, message: Append, now: float) -> None:
        log = self._member.log
        prev = min(message.prev_index, log.last_index)
        if message.prev_index <= log.last_index:
            message = Append(
                message.term, prev, log.term(max(prev, log.truncated_index)), message.commit, message.entries
            )
        original(self, sender, message, now)

    patch.setattr(LogReceiver, "on_append", on_append)


def withhold_no_votes(patch: pytest.MonkeyPatch) -> None:
    """Vote although a leader is heard, and right after a start."""
    patch.setattr(Member, "vote_withheld", lambda self, now: False)


def forget_leader_at_restart(patch: pytest.MonkeyPatch) -> None:
    """Vote right after a start."""
    original = Member.__init__

    def start(self: Member, *arguments: Any) -> None:
        original(self, *arguments)
        self.vote_withheld_since = NEVER

    patch.setattr(Member, "__init__", start)


def count_any_ack(leader: Leader) -> None:
    """Commits what the leader holds with one other, or alone."""
    _commit(leader, max(progress.match for progress in leader._voters))


def count_older_terms(leader: Leader) -> None:
    """Commits entries of older terms by counting (Raft, figure 8)."""
    _commit(leader, sorted(progress.match for progress in leader._voters)[-leader._quorum])


def _commit(leader: Leader, index: Index) -> None:
    log = leader._log
    if index > log.commit:
        leader.uncommitted_bytes -= entries_size(log.slice(Index(log.commit + 1), Index(index + 1)))
        log.commit = index


def caught_by_chaos(known: int) -> bool:
    """Whether one of many runs fails: the checker finds a violation, or a core finds that its log lacks what it acknowledged.

    `known` is a seed that once found the bug. It is tried first; where a change has made another run of it, the
    others are to find the bug as well.
    """
    return any(fails(Chaos(seed)) for seed in [known, *range(CHAOS_SEEDS_MAX)])


def caught_in_time(known: int) -> bool:
    """The same for bugs that need clocks."""
    return any(fails(Simulation(seed)) for seed in [known, *range(SEEDS_MAX)])


def fails(run: Chaos | Simulation) -> bool:
    try:
        if isinstance(run, Chaos):
            run.run(STEPS)
        else:
            run.run(SECONDS)
    except AssertionError, EntriesLost:
        return True
    return False


@pytest.mark.parametrize(
    ("plant", "known"),
    [
        (vote_twice, 1754),
        (acknowledge_before_sync, 14),
        (vote_before_sync, 5),
        (append_after_any_prefix, 90),
    ],
)
def test_planted_bug_of_a_member_is_caught(
    plant: Callable[[pytest.MonkeyPatch], None], known: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    plant(monkeypatch)
    assert caught_by_chaos(known)


@pytest.mark.slow
@pytest.mark.parametrize(("plant", "known"), [(withhold_no_votes, 45), (forget_leader_at_restart, 59)])
def test_planted_bug_in_withholding_is_caught(
    plant: Callable[[pytest.MonkeyPatch], None], known: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    plant(monkeypatch)
    assert caught_in_time(known)


def test_vote_for_a_shorter_log_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RaftLog, "is_up_to_date", lambda log, last_index, last_term: True)
    assert caught_by_chaos(0)


def test_counting_less_than_a_quorum_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Leader, "_advance_commit", count_any_ack)
    assert caught_by_chaos(0)


def test_counting_entries_of_older_terms_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    # Random runs meet figure 8 once in some thousands; the script plays it.
    figure_8 = (Path(__file__).parent / "testdata" / "figure_8.txt").read_text()
    replay(figure_8)
    monkeypatch.setattr(Leader, "_advance_commit", count_older_terms)
    with pytest.raises(Violation):
        replay(figure_8)


def test_leader_that_counts_itself_too_early_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Leader._append

    def append(leader: Leader, kind: EntryKind, payload: bytes, cost: int) -> Entry:
        entry = original(leader, kind, payload, cost)
        leader._own.match = entry.index
        return entry

    monkeypatch.setattr(Leader, "_append", append)
    assert caught_by_chaos(5)


def test_lease_that_lasts_too_long_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RaftConfig, "lease", property(lambda config: config.election_timeout_min * 1.5))
    assert caught_in_time(57)


def test_lease_kept_through_a_transfer_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Leader.lease_valid

    def valid(leader: Leader, now: float) -> bool:
        leader.rounds.lease_disabled = False
        return original(leader, now)

    monkeypatch.setattr(Leader, "lease_valid", valid)
    assert caught_in_time(247)


@pytest.mark.slow
def test_read_index_without_a_round_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    def answer(leader: Leader, context: int, now: float) -> None:
        leader._pending.reads.append((context, leader._log.commit))

    monkeypatch.setattr(Leader, "read_index", answer)
    assert caught_by_chaos(0)
