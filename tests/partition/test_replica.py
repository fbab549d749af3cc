"""Claims about replicas, in a cluster of three in one process."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import Any

import attrs
import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, leads, node, replica, restart, running, spec, until
from trinamo.actor import Reply, Request
from trinamo.base import (
    Index,
    NodeId,
    NotLeader,
    OperatingError,
    PartitionId,
    StorageError,
    WrongEpoch,
)
from trinamo.cluster import PartitionRecord
from trinamo.lsm.layout import Kind
from trinamo.model.values.binaries import encode_binary
from trinamo.model.values.items import Item, encode_item
from trinamo.model.values.sizes import item_size
from trinamo.partition import Replica
from trinamo.partition.messages.peers import SnapshotChunk
from trinamo.partition.messages.requests import (
    CompareAndSwap,
    CompareAndSwapResult,
    ExpressionText,
    Get,
    ItemWrite,
    Read,
    Rows,
    Write,
    WriteKind,
    WriteResults,
)
from trinamo.partition.replica.bounds import Bounds
from trinamo.partition.replica.replica import STALE_MAX_S, TRUNCATION_STEP
from trinamo.partition.replica.snapshot_transfer import CATCH_UP_S
from trinamo.partition.state.size_limits import SizeLimits
from trinamo.partition.state.stored import item_of, version_of
from trinamo.server.service.cluster import Cluster
from trinamo.wire import Message
from trinamo.world import Family

ABSENT = ExpressionText("attribute_not_exists(pk)", None, b"")


def put(key: bytes, condition: ExpressionText | None = None, text: str = "") -> ItemWrite:
    item: Item = {"pk": {"B": encode_binary(key)}, "text": {"S": text}}
    return ItemWrite(WriteKind.PUT, key, encode_item(item), item_size(item), condition)


@attrs.frozen
class Group:
    """One partition of a cluster."""

    cluster: Cluster
    route: PartitionRecord

    @property
    def id(self) -> PartitionId:
        return self.route.partition

    def replica(self, name: str) -> Replica:
        return replica(self.cluster, name, self.id)

    def ask_write(self, name: str, *writes: ItemWrite) -> Reply[WriteResults]:
        one = node(self.cluster, name)
        return one.system.ask(one.id, self.id, Write(1, writes), one.world.clock.monotonic() + 5)

    async def write(self, *writes: ItemWrite, via: str = "n1") -> WriteResults:
        return await node(self.cluster, via).router.call(self.route, Write(1, writes))

    def rows(self, name: str) -> dict[bytes, bytes]:
        one = self.replica(name)
        keyspace = one.host.store.keyspace(self.id)
        prefix = len(keyspace.prefix(Kind.ITEM))
        return {key[prefix:]: value for key, value in keyspace.scan(Kind.ITEM, b"", b"", reverse=False)}

    async def until_equal(self) -> None:
        """Wait until every node has applied what the leader has."""
        nodes = [one.id for one in self.cluster.nodes]

        def equal() -> bool:
            if any(self.id not in node(self.cluster, name).host.replicas for name in nodes):
                return False
            applied = {self.replica(name).state.applied.index for name in nodes}
            return len(applied) == 1 and max(self.replica(name).core.last_index for name in nodes) in applied

        await until(self.cluster, equal)
        assert all(self.rows(name) == self.rows(nodes[0]) for name in nodes)


@asynccontextmanager
async def group(*, partitions: int = 1, number: int = 0, bounds: Bounds = Bounds()) -> AsyncIterator[Group]:
    async with running(partitions=partitions, bounds=bounds) as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.nodes[0].database.tables.get(HERE)
        route = cluster.nodes[0].view.tables[HERE].partitions[number]
        await until(cluster, lambda: leads(cluster, "n1", route.partition))
        # A quorum elects the leader, so the third replica may not have started yet.
        await until(cluster, lambda: all(route.partition in each.host.replicas for each in cluster.nodes))
        yield Group(cluster, route)


async def refused(reply: Reply[WriteResults]) -> OperatingError:
    with pytest.raises(OperatingError) as caught, trio.fail_after(60):
        await reply.wait()
    return caught.value


async def test_what_is_answered_is_on_every_replica_in_the_end(autojump_clock: MockClock) -> None:
    async with group() as one:
        results = (await one.write(put(b"a"), put(b"b"))).results
        assert [result.condition_met for result in results] == [True, True]
        await one.until_equal()
        assert set(one.rows("n3")) == {b"a", b"b"}


@pytest.mark.slow
async def test_a_new_leader_evaluates_nothing_before_an_entry_of_its_own_term_is_applied(
    autojump_clock: MockClock,
) -> None:
    asked: list[tuple[str, Reply[WriteResults]]] = []
    behind: list[bool] = []
    async with group() as one:
        await one.until_equal()
        before = one.replica("n1").state.applied.index
        for name in ("n2", "n3"):

            def led(changed: Replica, name: str = name) -> None:
                if changed.partition == one.id and changed.core.leads and not asked:
                    behind.append(
                        changed.state.applied.index == before and changed.core.last_index > before + 1
                    )
                    assert not changed.core.committed_in_term
                    asked.append((name, one.ask_write(name, put(b"k", ABSENT))))

            node(one.cluster, name).host.subscribe(led)
        leader = one.replica("n1")
        reply = one.ask_write("n1", put(b"k", ABSENT, "first"))
        # Stop at that moment: the followers have the entry, but do not know that it is committed.
        while not reply.done:
            await trio.lowlevel.checkpoint()
        assert leader.state.applied.index > before
        await crash(one.cluster, "n1")
        await until(one.cluster, lambda: bool(asked))
        result = (await asked[0][1].wait()).results[0]
        assert behind == [True], "the premise: the new leader had not applied what it must see"
        assert not result.condition_met


@pytest.mark.slow
async def test_a_leader_without_a_quorum_answers_nothing_and_says_in_the_end_that_nothing_was_done(
    autojump_clock: MockClock,
) -> None:
    asked: list[Reply[WriteResults]] = []
    async with group() as one:
        await one.write(put(b"k"))
        await one.until_equal()
        for name, other in (("n2", "n3"), ("n3", "n2")):

            def led(changed: Replica, name: str = name, other: str = other) -> None:
                if changed.partition == one.id and changed.core.leads and not asked:
                    node(one.cluster, other).crash()
                    asked.append(one.ask_write(name, put(b"k", ABSENT)))
                    asked.append(one.ask_write(name, put(b"l")))
                    assert changed.answer_now(Get(1, (b"k",))) is None

            node(one.cluster, name).host.subscribe(led)
        await crash(one.cluster, "n1")
        await until(one.cluster, lambda: bool(asked))
        assert [type(await refused(reply)) for reply in asked] == [NotLeader, NotLeader]


@pytest.mark.slow
async def test_a_new_leader_that_commits_nothing_refuses_requests_before_their_senders_give_up(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """They would be done whenever it can commit again, long after the client was told of an error."""
    asked: list[Reply[WriteResults]] = []
    async with group() as one:
        await one.until_equal()

        def write_data_only(write: Callable[[Any], None], batch: Any) -> None:
            if batch.family is Family.LOG:
                raise StorageError("storage could not write")
            write(batch)

        for name, other in (("n2", "n3"), ("n3", "n2")):

            def led(changed: Replica, name: str = name, other: str = other) -> None:
                if changed.partition == one.id and changed.core.leads and not asked:
                    engine = node(one.cluster, other).store.engine
                    monkeypatch.setattr(engine, "write", partial(write_data_only, engine.write))
                    asked.append(one.ask_write(name, put(b"k")))

            node(one.cluster, name).host.subscribe(led)
        await crash(one.cluster, "n1")
        await until(one.cluster, lambda: bool(asked))
        assert type(await refused(asked[0])) is NotLeader
        await restart(one.cluster, "n1")
        await until(one.cluster, lambda: one.id in node(one.cluster, "n1").view.partitions)
        await one.write(put(b"later"))
        await until(one.cluster, lambda: b"later" in one.rows("n1"))
        assert set(one.rows("n1")) == {b"later"}


async def test_a_refused_condition_waits_for_what_it_saw(autojump_clock: MockClock) -> None:
    async with group() as one:
        leader, unheard = one.replica("n1"), one.replica("n1").state.applied.index
        for other in ("n2", "n3"):
            node(one.cluster, other).crash()
        first = one.ask_write("n1", put(b"k", ABSENT))
        await until_proposed(leader)
        second = one.ask_write("n1", put(b"k", ABSENT))
        errors = [await refused(first), await refused(second)]
        assert leader.state.applied.index == unheard
        assert not any(error.outcome_known for error in errors), (
            "it may be that the first was refused instead"
        )


async def until_proposed(leader: Replica) -> None:
    last = leader.core.last_index
    while leader.core.last_index == last:
        await trio.lowlevel.checkpoint()


async def test_a_follower_refuses_and_names_the_leader(autojump_clock: MockClock) -> None:
    async with group() as one:
        await one.until_equal()
        error = await refused(one.ask_write("n2", put(b"k")))
        assert isinstance(error, NotLeader)
        assert error.leader == "n1"
        assert one.replica("n2").answer_now(Get(1, (b"k",))) is None


async def test_a_request_of_another_epoch_is_refused(autojump_clock: MockClock) -> None:
    async with group() as one:
        n1 = node(one.cluster, "n1")
        requests: tuple[Request[Any], ...] = (
            Get(2, (b"k",)),
            Get(0, (b"k",), strong=False),
            Read(2, b"", b"", 1, 1),
            Write(2, (put(b"k"),)),
            CompareAndSwap(2, (), ((b"k", b"v"),)),
        )
        for request in requests:
            with pytest.raises(WrongEpoch):
                await n1.system.ask(n1.id, one.id, request, 1e9).wait()
        assert one.replica("n1").answer_now(Get(2, (b"k",))) is None
        assert one.rows("n1") == {}


async def test_a_key_outside_the_range_is_refused(autojump_clock: MockClock) -> None:
    async with group(partitions=3, number=1) as one:
        n1, start, end = node(one.cluster, "n1"), one.route.start, one.route.end
        below = start[:-1] + bytes([start[-1] - 1])
        requests: tuple[Request[Any], ...] = (
            Get(1, (start, below)),
            Get(1, (end,)),
            Read(1, below, end, 1, 1),
            Read(1, start, end + b"\0", 1, 1),
            Read(1, start, b"", 1, 1),
            Write(1, (put(start), put(end))),
            Write(1, (put(below),)),
        )
        for request in requests:
            with pytest.raises(WrongEpoch):
                await n1.system.ask(n1.id, one.id, request, 1e9).wait()
        assert one.rows("n1") == {}
        assert isinstance(await n1.system.ask(n1.id, one.id, Read(1, start, end, 1, 1), 1e9).wait(), Rows)


async def test_writes_of_one_request_see_each_other(autojump_clock: MockClock) -> None:
    async with group() as one:
        results = (await one.write(put(b"k", ABSENT), put(b"k", ABSENT), put(b"l", ABSENT))).results
        assert [result.condition_met for result in results] == [True, False, True]


async def test_a_swap_is_done_whole_or_not_at_all(autojump_clock: MockClock) -> None:
    async with group() as one:
        router = node(one.cluster, "n1").router
        first = CompareAndSwap(1, ((b"a", None),), ((b"a", b"1"), (b"b", b"1")))
        assert await router.call(one.route, first) == CompareAndSwapResult(True)
        assert await router.call(one.route, first) == CompareAndSwapResult(False)
        second = CompareAndSwap(1, ((b"a", b"1"), (b"b", b"2")), ((b"a", None), (b"c", b"3")))
        assert await router.call(one.route, second) == CompareAndSwapResult(False)
        assert {key: item_of(value) for key, value in one.rows("n1").items()} == {b"a": b"1", b"b": b"1"}
        third = CompareAndSwap(1, ((b"a", b"1"),), ((b"a", None), (b"c", b"3")))
        assert await router.call(one.route, third) == CompareAndSwapResult(True)
        assert set(one.rows("n1")) == {b"b", b"c"}


@pytest.mark.slow
async def test_the_clock_of_a_group_only_grows(autojump_clock: MockClock) -> None:
    async with group() as one:
        versions = []
        for leader in ("n1", "n2"):
            await one.write(put(b"k"), via=leader)
            versions.append(version_of(one.rows("n1")[b"k"]) if leader == "n1" else None)
            if leader == "n1":
                await crash(one.cluster, "n1")
        await one.until_equal()
        last = version_of(one.rows("n2")[b"k"])
        assert versions[0] is not None
        assert last[0] > versions[0][0]
        assert last[1] > versions[0][1]


@pytest.mark.slow
async def test_the_log_is_bounded_and_a_node_that_was_away_is_sent_a_snapshot(
    autojump_clock: MockClock,
) -> None:
    async with group(bounds=Bounds(log_entries_max=40, log_entries_kept=8)) as one:
        await one.write(put(b"gone"))
        await one.until_equal()
        await crash(one.cluster, "n3")
        await one.write(ItemWrite(WriteKind.DELETE, b"gone", b"", 0))
        for number in range(150):
            await one.write(put(b"%03d" % number))
            assert len(one.replica("n1").core.log) <= 48
        held = one.replica("n1").core.log.truncated_index
        assert held > 100
        await restart(one.cluster, "n3")
        await one.until_equal()
        assert one.replica("n3").core.log.truncated_index >= held, "it came by snapshot, not by entries"
        assert set(one.rows("n3")) == {b"%03d" % number for number in range(150)}
        await one.write(put(b"later"))
        await one.until_equal()


@pytest.mark.slow
async def test_the_log_of_a_follower_is_bounded_although_it_applies_many_entries_at_once(
    autojump_clock: MockClock,
) -> None:
    async with group(bounds=Bounds(log_entries_max=40, log_entries_kept=8, apply_bytes_min=1 << 20)) as one:
        for _ in range(3 * TRUNCATION_STEP):
            await one.write(put(b"k"))
        await one.until_equal()
        assert max(len(one.replica(name).core.log) for name in ("n2", "n3")) <= 40


@pytest.mark.slow
async def test_truncated_entries_no_longer_count_towards_the_bytes_of_a_log(
    autojump_clock: MockClock,
) -> None:
    async with group(bounds=Bounds(log_bytes_max=30_000)) as one:
        leader = one.replica("n1")
        for _ in range(100):
            await one.write(put(b"k", None, "x" * 1_000))
            assert not leader.wants_flush
        assert leader.core.log.truncated_index > 0


@pytest.mark.slow
async def test_replaced_entries_no_longer_count_towards_the_bytes_of_a_log(autojump_clock: MockClock) -> None:
    async with group(bounds=Bounds(log_bytes_max=30_000)) as one:
        await one.until_equal()
        deposed = one.replica("n1")
        one.cluster.faults.isolate("n1")
        await refused(one.ask_write("n1", put(b"lost", None, "x" * 40_000)))
        assert deposed.wants_flush
        await until(one.cluster, lambda: leads(one.cluster, "n2", one.id) or leads(one.cluster, "n3", one.id))
        one.cluster.faults.clear()
        await one.until_equal()
        assert not one.rows("n1")
        assert not deposed.wants_flush


@pytest.mark.slow
async def test_a_follower_that_needs_a_snapshot_catches_up_while_writes_go_on(
    autojump_clock: MockClock,
) -> None:
    """During its snapshot there are more writes than the log has entries."""
    bounds = Bounds(log_entries_max=10, log_entries_kept=2, snapshot_chunk_size=200)
    async with group(bounds=bounds) as one:
        await crash(one.cluster, "n3")
        for number in range(60):
            await one.write(put(b"%02d" % number, None, "x" * 100))
        await restart(one.cluster, "n3")
        one.cluster.faults.delay_frames(ms=2)
        for number in range(500):
            await one.write(put(b"%02d" % (number % 60)))
            third = node(one.cluster, "n3").host.replicas.get(one.id)
            applied = 0 if third is None else third.state.applied.index
            if applied >= one.replica("n1").state.applied.index - 2:
                break
        else:
            pytest.fail("the follower is sent one snapshot after another")
        assert number > 10, "the premise"
        await one.cluster.clock.sleep_until(one.cluster.clock.monotonic() + 2 * CATCH_UP_S)
        await one.write(put(b"later"))
        assert len(one.replica("n1").core.log) <= 12, "nothing is kept for the follower any more"


@pytest.mark.slow
async def test_a_replica_that_is_removed_during_its_snapshot_leaves_no_data(
    autojump_clock: MockClock,
) -> None:
    async with group(bounds=Bounds(log_entries_max=10, log_entries_kept=2, snapshot_chunk_size=200)) as one:
        await crash(one.cluster, "n3")
        for number in range(60):
            await one.write(put(b"%02d" % number, None, "x" * 100))
        await restart(one.cluster, "n3")
        one.cluster.faults.delay_frames(ms=2)
        host = node(one.cluster, "n3").host

        def keyspaces() -> set[int]:
            return {
                int.from_bytes(key[:8]) for key, _ in host.store.engine.scan(Family.DATA, b"", b"\xff" * 9)
            }

        await until(one.cluster, lambda: one.id in host.replicas and len(keyspaces()) > 2)
        await one.cluster.ask("DeleteTable", {"TableName": HERE.name})
        await until(one.cluster, lambda: one.id not in host.replicas)
        await until(one.cluster, lambda: keyspaces() <= {record.keyspace for record in host.store.records()})


@pytest.mark.slow
async def test_what_came_by_snapshot_outlives_a_restart(autojump_clock: MockClock) -> None:
    async with group(bounds=Bounds(log_entries_max=20, log_entries_kept=4)) as one:
        await crash(one.cluster, "n3")
        for number in range(60):
            await one.write(put(b"%03d" % number))
        await restart(one.cluster, "n3")
        await one.until_equal()
        await crash(one.cluster, "n3")
        await restart(one.cluster, "n3")
        await until(one.cluster, lambda: one.id in node(one.cluster, "n3").host.replicas)
        assert len(one.rows("n3")) == 60
        await one.until_equal()


@pytest.mark.slow
async def test_leadership_returns_home_after_a_restart(autojump_clock: MockClock) -> None:
    async with group() as one:
        await one.write(put(b"k"))
        await crash(one.cluster, "n1")
        await until(one.cluster, lambda: leads(one.cluster, "n2", one.id) or leads(one.cluster, "n3", one.id))
        await one.write(put(b"l"), via="n2")
        await restart(one.cluster, "n1")
        await until(one.cluster, lambda: leads(one.cluster, "n1", one.id) and leads(one.cluster, "n1"))
        assert set(one.rows("n1")) == {b"k", b"l"}


async def test_a_node_restarted_in_the_same_moment_goes_on(autojump_clock: MockClock) -> None:
    async with group() as one:
        await one.write(put(b"k"))
        await crash(one.cluster, "n2")
        await restart(one.cluster, "n2")
        await one.write(put(b"l"))
        await one.until_equal()
        assert set(one.rows("n2")) == {b"k", b"l"}


@pytest.mark.slow
async def test_a_deposed_leader_does_not_answer_with_what_was_overwritten(autojump_clock: MockClock) -> None:
    """It still evaluates, and what it sees is committed by its successor: that is no proof that it leads."""
    async with group() as one:
        faults, before = one.cluster.faults, one.replica("n1").core.last_index
        faults.delay_frames(ms=650, to="n1")  # so that it does not hear that its write is replicated
        one.ask_write("n1", put(b"k", None, "first"))
        while any(one.replica(name).core.last_index <= before for name in ("n1", "n2", "n3")):
            await trio.lowlevel.checkpoint()
        faults.drop(from_="n1")
        await until(one.cluster, lambda: leads(one.cluster, "n2", one.id) or leads(one.cluster, "n3", one.id))
        new = "n2" if leads(one.cluster, "n2", one.id) else "n3"
        await one.ask_write(new, put(b"k", None, "second")).wait()
        assert one.replica("n1").core.leads, "the premise: it has not heard of the other"
        is_second = ExpressionText("#t = :t", {"#t": "text"}, encode_item({":t": {"S": "second"}}))
        late = one.ask_write("n1", put(b"k", is_second, "third"))
        with trio.fail_after(60), suppress(OperatingError):  # it may say that it does not know
            assert (await late.wait()).results[0].condition_met


@pytest.mark.slow
async def test_a_log_entry_ends_when_it_is_large(autojump_clock: MockClock) -> None:
    async with group() as one:
        asked = [
            one.ask_write(
                "n1", *(put(b"%d/%d" % (request, number), None, "x" * 390_000) for number in range(6))
            )
            for request in range(3)
        ]
        with trio.fail_after(60):
            results = [result for reply in asked for result in (await reply.wait()).results]
        assert all(result.condition_met for result in results)
        log = one.replica("n1").core.log
        entries = log.slice(Index(log.truncated_index + 1), Index(log.last_index + 1))
        assert max(len(entry.payload) for entry in entries) < 2 * SizeLimits().entry_bytes_max
        await one.until_equal()
        assert len(one.rows("n3")) == 18


@pytest.mark.slow
async def test_a_write_whose_last_item_fills_its_log_entry_is_not_reported_as_refused(
    autojump_clock: MockClock,
) -> None:
    """The router would send a refused write again, and it would be done twice."""
    async with group() as one:
        leader, clock = one.replica("n1"), one.cluster.clock
        one.cluster.faults.drop(to="n1")
        await until(one.cluster, lambda: not leader.core.lease_valid(clock.monotonic()))
        assert leader.core.leads
        error = await refused(
            one.ask_write("n1", *(put(b"%d" % number, None, "x" * 390_000) for number in range(3)))
        )
        one.cluster.faults.clear()
        await one.until_equal()
        assert len(one.rows("n1")) == 3, "the premise: the next leader has committed it"
        assert not error.outcome_known


@pytest.mark.slow
async def test_a_replica_that_failed_handles_no_more_messages(autojump_clock: MockClock) -> None:
    """It has not applied what it should have. What it applied next would be on top of a gap, and durable."""
    async with group() as one:
        await one.until_equal()
        leader = one.replica("n1")
        waiting: list[tuple[Index, Reply[WriteResults]]] = []

        def fail(_: Any) -> Any:
            # This wakes the replica's task before it is cancelled.
            waiting.append((leader.core.last_index, one.ask_write("n1", put(b"waiting"))))
            raise StorageError("the disk is full")

        leader.state.apply = fail  # type: ignore[assignment, method-assign]  # as if its batch could not be written
        await one.ask_write("n1", put(b"first")).wait()  # it is committed before it is applied
        (last, reply), *_ = waiting
        await refused(reply)
        assert leader.core.last_index == last
        await until(one.cluster, lambda: leads(one.cluster, "n1", one.id))
        await one.write(put(b"later"))
        await one.until_equal()
        assert one.rows("n1").keys() == {b"first", b"later"}


async def test_a_write_waits_for_no_tick_after_the_follower_in_its_quorum_has_crashed(
    autojump_clock: MockClock,
) -> None:
    async with group() as one:
        await one.until_equal()
        for key in b"a", b"b":
            await one.write(put(key))
        [chosen] = [
            name
            for name in ("n2", "n3")
            if one.replica(name).core.last_index == one.replica("n1").core.commit
        ]
        begin = trio.current_time()
        node(one.cluster, chosen).crash()
        await one.write(put(b"c"))
        assert trio.current_time() == begin


@pytest.mark.slow
async def test_a_deposed_leader_sends_no_more_of_a_snapshot(autojump_clock: MockClock) -> None:
    bounds = Bounds(log_entries_max=10, log_entries_kept=0, snapshot_chunk_size=200)
    async with group(bounds=bounds) as one:
        for number in range(20):
            await one.write(put(b"%d" % number))
        await crash(one.cluster, "n1")
        await until(one.cluster, lambda: leads(one.cluster, "n2", one.id) or leads(one.cluster, "n3", one.id))
        old = "n2" if leads(one.cluster, "n2", one.id) else "n3"
        for number in range(60):
            await one.write(put(b"%d" % number), via=old)
        one.cluster.faults.delay_frames(ms=1)
        host, late = node(one.cluster, old).host, []
        tell = host.tell

        def spy(peer: NodeId, partition: PartitionId, message: Message) -> None:
            if isinstance(message, SnapshotChunk) and not host.replicas[partition].core.leads:
                late.append(message)
            tell(peer, partition, message)

        host.tell = spy  # type: ignore[method-assign]  # only to listen
        await restart(one.cluster, "n1")
        await until(one.cluster, lambda: one.replica(old)._snapshot_sender.active)
        pause = one.cluster.faults.pause(old)
        await until(one.cluster, lambda: leads(one.cluster, "n1", one.id))
        one.cluster.faults.remove(pause.id)
        await one.until_equal()
        assert late == []


@pytest.mark.slow
async def test_a_follower_that_hears_no_leader_answers_no_reads_for_long(autojump_clock: MockClock) -> None:
    async with group() as one:
        await one.write(put(b"k", None, "old"))
        await one.until_equal()
        one.cluster.faults.partition(["n1"], ["n3"])
        n2, clock = node(one.cluster, "n2"), one.cluster.clock
        read = Get(1, (b"k",), strong=False)
        assert (await n2.system.ask(NodeId("n3"), one.id, read, clock.monotonic() + 5).wait()).values[0]
        await clock.sleep_until(clock.monotonic() + STALE_MAX_S + 0.1)
        with pytest.raises(NotLeader):
            await n2.system.ask(NodeId("n3"), one.id, read, clock.monotonic() + 5).wait()


@pytest.mark.slow
async def test_a_learner_answers_no_reads(autojump_clock: MockClock) -> None:
    async with group() as one:
        await one.write(put(b"k", None, "old"))
        await one.until_equal()
        leader, learner, n3 = one.replica("n1"), one.replica("n3"), node(one.cluster, "n3")
        leader.core.propose_membership(leader.core.membership.with_learner(n3.id))
        leader.drain_ready()
        await until(one.cluster, lambda: n3.id in learner.core.membership.learners)
        read = Get(1, (b"k",), strong=False)
        with pytest.raises(NotLeader):
            await n3.system.ask(n3.id, one.id, read, one.cluster.clock.monotonic() + 5).wait()
