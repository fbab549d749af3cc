"""Claims about the invariant checker: it notices histories and states that break one invariant each."""

import random
from collections.abc import Callable

import attrs
import pytest
import trio

from sim.group import PARTITION, SimulatedGroup
from trinamo.base import Index, NodeId, Term
from trinamo.cluster import CatalogView
from trinamo.cluster.records import Topology
from trinamo.lsm import Kind
from trinamo.partition import Replica
from trinamo.partition.evaluation.feed_commands import AdvanceCursor, RecordItem, TrimBackfill
from trinamo.partition.state.settings import FeedConsumer, Settings, encode_settings
from trinamo.partition.state.settings_commands import ChangeSettings
from trinamo.raft import HardState, RaftCore
from trinamo.raft.messages import AppendAck, VoteReply
from trinamo.selfcheck.simulator.checks.invariants import Committed, InvariantChecker
from trinamo.selfcheck.simulator.checks.partition_invariants import PartitionInvariants
from trinamo.selfcheck.simulator.run import RunSettings, run_seed
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.member import Member
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.sim.world.machine import Machine
from trinamo.sim.world.network import Hub
from trinamo.sim.world.trace import Trace
from trinamo.world import Durability, Family

N1, N2, N3 = NodeId("n1"), NodeId("n2"), NodeId("n3")
WRITES = 5


@attrs.frozen
class Run:
    """A healthy group at rest, which was watched and found right."""

    checker: InvariantChecker
    site: SimulatedGroup

    def member(self, node: NodeId) -> Member:
        return next(member for member in self.site.members() if member.node == node)

    def replica(self, node: NodeId) -> Replica:
        return self.member(node).host.replicas[PARTITION]

    @property
    def leader(self) -> NodeId:
        leader = self.site.leader()
        assert leader is not None
        return leader

    @property
    def follower(self) -> NodeId:
        return next(node for node in self.site.nodes if node != self.leader)

    def forget_how_far(self) -> None:
        """Check all replicas as if they had just started."""
        self.checker._seen.clear()


def found_after(tamper: Callable[[Run], None], *, check_at_end: bool = False) -> list[str]:
    """Return the violations in a group that `tamper` has changed."""

    async def play() -> list[str]:
        hub = Hub(random.Random(1), Trace())
        machines = [
            Machine.built(node, "1", hub, durability=Durability.OS, drift_max=0.0) for node in (N1, N2, N3)
        ]
        site = SimulatedGroup(machines)
        checker = InvariantChecker(site)
        async with trio.open_nursery() as nursery:
            await nursery.start(site.run)
            await trio.sleep(1)
            for number in range(WRITES):
                item = {"k": {"S": "k"}, "v": {"S": str(number)}}
                await site.perform(N1, "PutItem", {"Item": item})
            await trio.sleep(1)
            assert checker.check_at_end() == []
            tamper(Run(checker, site))
            if check_at_end:
                checker.check_at_end()
            else:
                checker.check_now()
            nursery.cancel_scope.cancel()
        return checker.violations

    return run_deterministically("1", play)


def test_all_is_well() -> None:
    assert found_after(lambda run: run.forget_how_far(), check_at_end=True) == []


def test_two_lead_in_one_term() -> None:
    def tamper(run: Run) -> None:
        group = run.checker.groups[PARTITION]
        group.leaders[run.replica(run.leader).core.term] = run.follower

    [fault] = found_after(tamper)
    assert "leads p2 in term 1, as does" in fault


def test_a_node_votes_for_two() -> None:
    def tamper(run: Run) -> None:
        for candidate in (N2, N3):
            run.checker.on_message(N1, candidate, PARTITION, VoteReply(Term(7), True))

    [fault] = found_after(tamper)
    assert "n1 votes for n2 and n3 in term 7 of p2" in fault


def test_a_node_goes_back_in_terms() -> None:
    def tamper(run: Run) -> None:
        for term in (Term(9), Term(8)):
            run.checker.on_message(N1, N2, PARTITION, AppendAck(term, Index(1)))

    [fault] = found_after(tamper)
    assert "n1 speaks of term 8 in p2, after it was in 9" in fault


@pytest.mark.slow
def test_what_was_committed_changes() -> None:
    def tamper(run: Run) -> None:
        committed = run.checker.groups[PARTITION].committed
        committed[3] = Committed(committed[3].term, committed[3].checksum ^ 1, committed[3].entry)
        run.forget_how_far()

    faults = found_after(tamper)
    assert len(faults) == 3
    assert all("commits 3 of p2 in term 1, which was another in 1" in fault for fault in faults)


def test_a_leader_lacks_what_was_committed() -> None:
    def tamper(run: Run) -> None:
        committed = run.checker.groups[PARTITION].committed
        last = max(committed)
        committed[last + 1] = Committed(0, 0, committed[last].entry)
        run.forget_how_far()

    assert any("leads p2 without" in fault for fault in found_after(tamper))


def test_more_is_applied_than_is_committed() -> None:
    def tamper(run: Run) -> None:
        replica = run.replica(run.follower)
        replica.state.applied = attrs.evolve(replica.state.applied, index=Index(replica.core.commit + 1))

    [fault] = found_after(tamper)
    assert "applied" in fault


def test_a_quorum_lacks_what_is_committed() -> None:
    def tamper(run: Run) -> None:
        leader = run.replica(run.leader)
        leader.core.propose(b"")
        leader.core.log.commit = leader.core.log.last_index

    assert any("which 0 of 3 have" in fault for fault in found_after(tamper))


def test_a_lease_outlives_leadership(monkeypatch: pytest.MonkeyPatch) -> None:
    def tamper(run: Run) -> None:
        monkeypatch.setattr(RaftCore, "lease_valid", lambda self, now: True)
        old, new = run.replica(run.leader), run.replica(run.follower)
        new.core._member.term = Term(old.core.term + 1)
        new.core._member.role = old.core.role

    assert any("has a lease of p2 in 1; one leads in 2" in fault for fault in found_after(tamper))


def test_who_follows_has_writes_in_flight() -> None:
    def tamper(run: Run) -> None:
        run.replica(run.follower).proposer.pending._proposed[1, b"k"] = (9, None)

    [fault] = found_after(tamper)
    assert "does not lead p2, and has 1 in flight" in fault


def test_a_node_forgets_what_it_promised() -> None:
    def tamper(run: Run) -> None:
        group = run.checker.groups[PARTITION]
        group.promised[N1] = 5
        group.acknowledged[N2] = (5, 100)
        group.votes[N3, run.replica(N3).core.term] = NodeId("n9")
        run.forget_how_far()

    faults = found_after(tamper)
    assert any("n1 is in term 1 of p2, and was in 5" in fault for fault in faults)
    assert any("n2 acknowledged 100 of p2 in term 5" in fault for fault in faults)
    assert any("n3 voted for n9 in 1 of p2" in fault for fault in faults)


def test_a_log_on_disk_is_another() -> None:
    def tamper(run: Run) -> None:
        member = run.member(run.follower)
        log = run.replica(run.follower).log.group_log
        batch = member.store.engine.batch(Family.LOG)
        log.save(batch, HardState(Term(1)))
        log.append(batch, [attrs.evolve(run.checker.groups[PARTITION].committed[2].entry, term=Term(3))])
        member.store.engine.write(batch)
        run.checker._seen[id(run.replica(run.follower))][1].last += 1  # as if it had just been longer

    [fault] = found_after(tamper)
    assert "of p2 on disk, and believes that it has" in fault


def test_a_state_is_not_what_its_log_makes() -> None:
    def tamper(run: Run) -> None:
        member = run.member(run.follower)
        batch = member.store.keyspace(PARTITION).batch()
        batch.delete(Kind.ITEM, b"k")
        batch.commit(member.store.applied(PARTITION))

    [fault] = found_after(tamper, check_at_end=True)
    assert "holds for p2 what the log does not make" in fault


@pytest.mark.slow
def test_whoever_is_watched_does_not_notice(monkeypatch: pytest.MonkeyPatch) -> None:
    settings = RunSettings(11, chaos_s=3.0)
    watched = run_seed(settings, SimulatedCluster)
    monkeypatch.setattr(InvariantChecker, "before_io_wait", lambda self, timeout: None)
    monkeypatch.setattr(InvariantChecker, "check_at_end", lambda self: [])
    assert run_seed(settings, SimulatedCluster).digest == watched.digest


class Shown:
    """An observer that records the indexes of entries, and the gaps between them."""

    def __init__(self):
        self.seen = []

    def on_gap(self, partition):
        self.seen.append("gap")

    def on_commands(self, partition, index, commands):
        self.seen.append(index)
        return ()

    def on_leader(self, replica):
        return ()


@pytest.mark.slow
@pytest.mark.parametrize(("truncating", "shown"), [([N1], [2, 3, 4, 5, 6]), ([N1, N2, N3], ["gap", 4, 5, 6])])
def test_observers_see_entries_in_order_although_logs_were_truncated(truncating, shown) -> None:
    """Seed 1798633663024 saw the removal of backfill records before the earlier entry that moved a Region's cursor."""
    observer = Shown()

    def tamper(run: Run) -> None:
        for node in truncating:
            run.replica(node).core.log.truncate(Index(3))
        InvariantChecker(run.site, [observer]).check_now()

    found_after(tamper)
    assert observer.seen == shown


def test_a_cursor_that_may_have_moved_in_a_gap_is_no_violation() -> None:
    settings = encode_settings(Settings(consumers=(FeedConsumer("peer", required=True),)))
    log = [[ChangeSettings(settings)], [RecordItem(b"k")], [AdvanceCursor("peer", 2)], [TrimBackfill(1, 3)]]

    def violations(missing, announced):
        invariants, found = PartitionInvariants(CatalogView(Topology.of_new_cluster(()))), []
        for index, commands in enumerate(log, 1):
            if index != missing:
                found += invariants.on_commands(PARTITION, index, commands)
            elif announced:
                invariants.on_gap(PARTITION)
        return found

    assert violations(missing=None, announced=False) == violations(missing=3, announced=True) == []
    assert "which peer has yet to read" in violations(missing=3, announced=False)[0]
