"""Claims about groups in which two replicas lose their data: they continue if that certainly loses nothing, and only then."""

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from itertools import count

import attrs
import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, leads, node, replica, restart, running, spec, until
from trinamo.base import Index, NodeId, PartitionId, Term
from trinamo.lsm import Kind, Store
from trinamo.partition import Replica
from trinamo.partition.host.rejoining import RejoinRequest
from trinamo.partition.host.takeover import MemberState, Takeover
from trinamo.partition.replica.bounds import Bounds
from trinamo.raft import Heartbeat, RaftCore
from trinamo.server.service.cluster import Cluster
from trinamo.world import Batch, Family

pytestmark = pytest.mark.slow

NUMBERS = count(100)
NAMES = ("n1", "n2", "n3")
BOUNDS = Bounds(append_bytes_max=200, snapshot_chunk_size=50)  # a copy takes many round trips
KEYS = {str(number) for number in range(30)}


@attrs.frozen
class Group:
    """The only partition of a table, which n1 leads at first."""

    cluster: Cluster
    partition: PartitionId

    def core(self, name: str) -> RaftCore:
        return replica(self.cluster, name, self.partition).core

    def runs(self, name: str) -> bool:
        return self.partition in node(self.cluster, name).host.replicas

    async def put(self, key: str) -> None:
        await self.cluster.ask("PutItem", {"TableName": "tab", "Item": {"pk": {"S": key}}})

    async def lose(self, name: str) -> None:
        """Restart a node without the data of the table. It keeps the catalog, so that only one group is tested."""
        slot = self.cluster.own_nodes.slot(name)
        if slot.alive:
            await crash(self.cluster, name)
        store = Store.open(slot.storage)
        batch = store.engine.batch(Family.LOG)
        store.put_record(batch, attrs.evolve(store.record(self.partition), rejoining=next(NUMBERS)))
        store.write_log(batch)
        await restart(self.cluster, name)

    async def demote_n3(self, *, accepted: bool) -> None:
        """Let n3 lose its data, and return when n1 and n2 know that it is a learner."""
        self.cluster.faults.delay_frames(ms=100, node="n3")
        await self.lose("n3")
        cores = self.core("n1"), self.core("n2")
        await until(self.cluster, lambda: all(each.membership_at(each.commit).learners for each in cores))
        if accepted:
            await until(self.cluster, lambda: self.runs("n3"))
        assert self.core("n2").membership.learners == ("n3",)

    @contextmanager
    def no_promotions(self, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
        """Keep n1 from making a learner a voter."""
        with monkeypatch.context() as patch:
            patch.setattr(node(self.cluster, "n1").host.rebuilds, "is_leaving", lambda _: True)
            yield

    async def check_recovers(self, keys: set[str]) -> None:
        await until(
            self.cluster,
            lambda: all(self.runs(name) and len(self.core(name).membership.voters) == 3 for name in NAMES),
        )
        self.cluster.faults.repair()
        await self.put("last")
        answer = await self.cluster.ask("Scan", {"TableName": "tab", "ConsistentRead": True})
        assert {item["pk"]["S"] for item in answer["Items"]} == {*keys, "last"}

    async def check_has_no_leader(self) -> None:
        for _ in range(50):
            await trio.sleep(0.1)
            assert not any(leads(self.cluster, name, self.partition) for name in NAMES)


@asynccontextmanager
async def group() -> AsyncIterator[Group]:
    async with running(bounds=BOUNDS) as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        one = Group(cluster, *cluster.nodes[0].view.partitions)
        for key in sorted(KEYS):
            await one.put(key)
        await trio.sleep(0.5)
        yield one


async def test_the_leader_continues_alone_when_the_other_voter_loses_its_data(
    autojump_clock: MockClock,
) -> None:
    """It needs no word of the learner."""
    async with group() as one:
        await one.demote_n3(accepted=False)
        await crash(one.cluster, "n3")
        await crash(one.cluster, "n2")
        await trio.sleep(2)  # n1 steps down
        await one.lose("n2")
        await until(one.cluster, lambda: one.runs("n2") and "n2" in one.core("n2").membership.voters)
        await restart(one.cluster, "n3")
        await one.check_recovers(KEYS)


async def test_a_follower_continues_alone_when_the_learner_confirms_that_it_never_voted(
    autojump_clock: MockClock,
) -> None:
    async with group() as one:
        await one.demote_n3(accepted=True)
        await crash(one.cluster, "n3")
        await one.lose("n1")
        await one.check_has_no_leader()
        await restart(one.cluster, "n3")
        await one.check_recovers(KEYS)


async def _commit_without_n2(one: Group) -> None:
    """Let n1 and n3 commit an item, while n2 believes that it is one of two voters."""
    await one.demote_n3(accepted=True)
    await until(one.cluster, lambda: one.core("n3").last_index > 0)
    one.cluster.faults.repair()
    one.cluster.faults.isolate("n2")
    await until(one.cluster, lambda: len(one.core("n1").membership.voters) == 3)
    await one.put("unknown to n2")
    assert one.core("n2").membership.learners == ("n3",)


async def test_a_follower_does_not_continue_alone_if_the_learner_has_become_a_voter(
    autojump_clock: MockClock,
) -> None:
    async with group() as one:
        await _commit_without_n2(one)
        await one.lose("n1")
        one.cluster.faults.repair()
        one.cluster.faults.drop(from_="n3", to="n2", seconds=0.5)
        await one.check_recovers({*KEYS, "unknown to n2"})


async def test_a_follower_does_not_continue_alone_if_the_learner_has_lost_its_data_again(
    autojump_clock: MockClock,
) -> None:
    async with group() as one:
        await _commit_without_n2(one)
        await one.lose("n1")
        await one.lose("n3")
        one.cluster.faults.repair()
        await one.check_has_no_leader()


async def test_no_write_is_acknowledged_by_a_new_voter_that_does_not_know_of_its_vote(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It would confirm that it was never counted, and n2 would continue without the write."""
    async with group() as one:
        faults = one.cluster.faults
        acknowledged: set[str] = set()

        async def put() -> None:
            await one.put("unknown to n2")
            acknowledged.add("unknown to n2")

        async with trio.open_nursery() as nursery:
            with one.no_promotions(monkeypatch):
                await one.demote_n3(accepted=True)
                faults.repair()
                await trio.sleep(1)
                faults.isolate("n2")
                nursery.start_soon(put)
                await trio.sleep(0.1)
                assert one.core("n3").last_index > one.core("n2").last_index
                faults.drop(from_="n1", to="n3")
            await until(one.cluster, lambda: "n3" in one.core("n1").membership.voters)
            await trio.sleep(0.05)
            nursery.cancel_scope.cancel()
        await one.lose("n1")
        faults.repair()
        await one.check_recovers(KEYS | acknowledged)


async def test_the_only_voter_continues_if_a_second_one_is_lost_while_it_gets_its_vote(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with group() as one:
        await one.demote_n3(accepted=False)
        await crash(one.cluster, "n3")
        with one.no_promotions(monkeypatch):
            await one.lose("n2")
            await until(one.cluster, lambda: one.runs("n2") and one.core("n2").last_index > 0)
            await trio.sleep(0.01)
            await crash(one.cluster, "n2")
        await until(one.cluster, lambda: "n2" in one.core("n1").membership.voters)
        assert not one.core("n1").membership_committed
        await one.lose("n2")
        await until(one.cluster, lambda: one.runs("n2"))
        await restart(one.cluster, "n3")
        await one.check_recovers(KEYS)


async def test_one_of_three_voters_does_not_continue_alone(autojump_clock: MockClock) -> None:
    """The other two may have committed entries without it."""
    async with group() as one:
        one.cluster.faults.isolate("n3")
        await one.put("unknown to n3")
        await crash(one.cluster, "n1")
        await one.lose("n2")
        await one.lose("n1")
        one.cluster.faults.repair()
        await one.check_has_no_leader()


async def test_an_old_request_to_rejoin_does_not_take_the_vote_of_one_of_two_voters(
    autojump_clock: MockClock,
) -> None:
    async with group() as one:
        await one.demote_n3(accepted=False)
        await crash(one.cluster, "n3")
        for sender, receiver in (("n1", "n2"), ("n2", "n1")):
            node(one.cluster, sender).host.tell(
                NodeId(receiver), one.partition, RejoinRequest(one.partition, 7)
            )
            await trio.sleep(0.01)
        assert [{*one.core(name).membership.voters} for name in ("n1", "n2")] == [{"n1", "n2"}] * 2


async def test_only_answers_that_prove_the_present_state_let_a_follower_continue_alone(
    autojump_clock: MockClock,
) -> None:
    """The test answers in place of n1 and n3."""
    n1, n2, n3 = map(NodeId, NAMES)
    async with group() as one:
        await one.demote_n3(accepted=False)
        await crash(one.cluster, "n3")
        await crash(one.cluster, "n1")
        survivor, takeover = replica(one.cluster, n2, one.partition), Takeover(node(one.cluster, n2).host)
        term = survivor.core.term

        def report_loss(number: int) -> int:
            return takeover.on_reported_loss(survivor, n1, number)

        def leads_after(sender: NodeId, number: int, voters: tuple[NodeId, ...] = (n1, n2)) -> bool:
            state = MemberState(one.partition, number, lost=False, term=Term(term + 5), voters=voters)
            takeover.on_state(survivor, sender, state)
            return survivor.core.leads

        first = report_loss(0)
        assert not leads_after(n1, first)
        assert report_loss(0) == first, "n1 has its log, or its report is old"
        second = report_loss(first)
        assert not leads_after(n3, first), "n3 said this before the loss was confirmed"
        assert not leads_after(n3, second, (n1, n2, NodeId("n4"))), "n3 was accepted without n2"
        survivor.step(n1, Heartbeat(Term(term + 1), Index(0), 1))
        await trio.sleep(0.01)
        assert not leads_after(n3, second), "the term of n2 has changed"
        assert leads_after(n3, report_loss(report_loss(0)))
        assert survivor.core.term > term + 5


async def test_a_learner_has_no_log_until_it_has_all_that_was_committed(autojump_clock: MockClock) -> None:
    """With a part of the log it would believe in an old membership, in which it votes."""
    async with group() as one:
        await one.demote_n3(accepted=True)
        committed = one.core("n1").commit
        await until(one.cluster, lambda: one.core("n3").last_index > 0)
        assert one.core("n3").last_index >= committed


async def test_a_replica_that_is_dismissed_while_it_is_accepted_leaves_no_keyspace(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with group() as one:
        await one.lose("n3")
        host = node(one.cluster, "n3").host
        old, write = host.store.keyspace(one.partition), host.commit.write

        async def write_slowly(
            partition: PartitionId, incarnation: int, fill: Callable[[Batch], None]
        ) -> None:
            await write(partition, incarnation, fill)
            await trio.sleep(1)

        monkeypatch.setattr(host.commit, "write", write_slowly)
        before = host.store.record(one.partition).keyspace
        await until(one.cluster, lambda: host.store.record(one.partition).keyspace != before)
        assert list(old.scan(Kind.ITEM, b"", b""))
        await one.cluster.ask("DeleteTable", {"TableName": "tab"})
        await trio.sleep(10)
        assert not list(old.scan(Kind.ITEM, b"", b""))


async def test_a_survivor_does_not_lead_alone_while_it_writes_its_log(autojump_clock, monkeypatch):
    async with group() as one:
        await one.demote_n3(accepted=True)
        await crash(one.cluster, "n3")
        await one.lose("n1")
        with monkeypatch.context() as patch:
            survivor, writing = replica(one.cluster, "n2", one.partition), Replica.writing.fget
            patch.setattr(Replica, "writing", property(lambda each: each is survivor or writing(each)))
            await restart(one.cluster, "n3")
            await one.check_has_no_leader()
        await one.check_recovers(KEYS)


async def test_a_learner_takes_no_snapshot_while_its_disk_is_almost_full(autojump_clock, monkeypatch):
    async with group() as one:
        with monkeypatch.context() as patch:
            storage = one.cluster.own_nodes.slot("n3").storage
            patch.setattr(type(storage), "almost_full", lambda each: each is storage)
            await one.lose("n3")
            await trio.sleep(3)
            assert (one.core("n1").membership.learners, one.core("n3").last_index) == (("n3",), 0)
        await one.check_recovers(KEYS)
