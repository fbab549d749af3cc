"""Claims about the replicas of a node: they return after a failure, and after the loss of what they knew."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from itertools import pairwise
from typing import Any

import attrs
import pytest
from structlog.testing import capture_logs

from cluster.clusters import HERE, crash, leads, node, restart, running, spec, until
from trinamo.base import NodeId, PartitionId, StorageError
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.lsm import MemoryStorage
from trinamo.lsm.layout import entry_key, hard_state_key
from trinamo.server.nodes.directory import record_new_stores
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.status import cluster_status
from trinamo.world import Family


@attrs.frozen
class Table:
    """A table of one partition on three nodes."""

    cluster: Cluster
    partition: PartitionId

    async def put(self, *keys: str) -> None:
        for key in keys:
            await self.cluster.ask("PutItem", {"TableName": "tab", "Item": {"pk": {"S": key}}})

    async def keys(self) -> set[str]:
        answer = await self.cluster.ask("Scan", {"TableName": "tab", "ConsistentRead": True})
        return {item["pk"]["S"] for item in answer["Items"]}

    async def until_equal(self) -> None:
        """Wait until every node has a voter that has applied what the leader has."""

        def equal() -> bool:
            replicas = [one.host.replicas.get(self.partition) for one in self.cluster.nodes]
            held = [replica for replica in replicas if replica is not None]
            last = {replica.core.last_index for replica in held}
            return (
                len(held) == 3
                and len(last) == 1
                and all(replica.core.log.applied in last for replica in held)
                and all(len(replica.core.membership.voters) == 3 for replica in held)
            )

        await until(self.cluster, equal)

    async def failures(self) -> dict[NodeId, str]:
        shown = cluster_status(self.cluster)
        found: dict[NodeId, str] = next(
            each["failures"] for each in shown["partitions"] if each["id"] == self.partition
        )
        return found

    def empty(self, name: str) -> None:
        """Replace the storage of a crashed node by a new one, as after the loss of its disk."""
        self.cluster.own_nodes.slot(name).storage = MemoryStorage()
        slots = [self.cluster.own_nodes.slot(each) for each in ("n1", "n2", "n3")]
        record_new_stores({slot.id: slot.storage for slot in slots})


@asynccontextmanager
async def table() -> AsyncIterator[Table]:
    async with running() as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.nodes[0].database.tables.get(HERE)
        partition = cluster.nodes[0].view.tables[HERE].partitions[0].partition
        await until(cluster, lambda: leads(cluster, "n1", partition))
        one = Table(cluster, partition)
        await one.until_equal()
        yield one


def fail_writes(cluster: Cluster, name: str, times: int, monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """Let the next writes of applied data fail on a node; return the moments at which they do."""
    engine, clock = node(cluster, name).store.engine, cluster.clock
    write, failed = engine.write, list[float]()

    def fail(batch: Any) -> None:
        if batch.family is Family.DATA and len(failed) < times:
            failed.append(clock.monotonic())
            raise StorageError("storage could not write: interrupted")
        write(batch)

    monkeypatch.setattr(engine, "write", fail)
    return failed


async def test_a_replica_returns_after_an_error(
    autojump_clock: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with table() as one:
        fail_writes(one.cluster, "n3", 1, monkeypatch)
        await one.put("a")
        await until(one.cluster, lambda: one.partition not in node(one.cluster, "n3").host.replicas)
        assert await one.failures() == {"n3": "StorageError: storage could not write: interrupted"}
        await one.until_equal()
        await crash(one.cluster, "n2")
        await one.put("b")
        assert await one.keys() == {"a", "b"}
        await until(one.cluster, lambda: node(one.cluster, "n3").host.failure(one.partition) is None)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["n1", "n3"])
async def test_a_replica_that_cannot_write_its_log_reports_it_once_and_keeps_no_writes(
    name: str, autojump_clock: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with table() as one:
        engine = node(one.cluster, name).store.engine
        write = engine.write

        def fail(batch: Any) -> None:
            if batch.family is Family.LOG:
                raise StorageError("storage could not write: interrupted")
            write(batch)

        monkeypatch.setattr(engine, "write", fail)
        with capture_logs() as logs:
            await one.put(*(str(number) for number in range(20)))
        log = node(one.cluster, name).host.replicas[one.partition].log
        assert "0 writes pending" in repr(log)
        assert log.busy, "what was to be sent after them is never sent"
        assert [each["event"] for each in logs].count("replica stopped writing") == 1
        assert await one.failures() == {name: "storage could not write: interrupted"}


def fail_log(cluster: Cluster, name: str, patch: pytest.MonkeyPatch) -> None:
    """Let all writes to the log fail on a node."""
    engine = node(cluster, name).store.engine
    write = engine.write

    def fail(batch: Any) -> None:
        if batch.family is Family.LOG:
            raise StorageError("storage could not write: interrupted")
        write(batch)

    patch.setattr(engine, "write", fail)


@pytest.mark.slow
async def test_a_node_whose_log_writer_failed_opens_its_store_again(
    autojump_clock: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with table() as one:
        with capture_logs(), monkeypatch.context() as patch:
            fail_log(one.cluster, "n3", patch)
            await one.put("a")
            await one.cluster.clock.sleep_until(one.cluster.clock.monotonic() + 30)
        await one.until_equal()
        await crash(one.cluster, "n2")
        await one.put("b")  # n3 counts again
        assert await one.keys() == {"a", "b"}


@pytest.mark.slow
async def test_a_replica_that_could_not_be_recorded_starts_when_the_disk_works(
    autojump_clock: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with running() as cluster:
        with capture_logs(), monkeypatch.context() as patch:
            fail_log(cluster, "n3", patch)
            await cluster.nodes[0].database.tables.create(HERE, spec())
            await cluster.clock.sleep_until(cluster.clock.monotonic() + 5)
        partition = cluster.nodes[0].view.tables[HERE].partitions[0].partition
        await until(cluster, lambda: partition in node(cluster, "n3").host.replicas)


@pytest.mark.slow
async def test_the_pause_after_a_failure_grows_to_a_bound(
    autojump_clock: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with table() as one:
        failed = fail_writes(one.cluster, "n3", 10, monkeypatch)
        with capture_logs():  # to show ten tracebacks takes longer than the test
            await one.put("a")
            await one.cluster.clock.sleep_until(one.cluster.clock.monotonic() + 40)
        pauses = [after - before for before, after in pairwise(failed)]
        assert pauses[0] < 1
        assert 10 <= pauses[-1] < 12
        await one.until_equal()


@pytest.mark.slow
async def test_a_node_that_was_emptied_does_not_vote_before_it_has_rejoined(autojump_clock: object) -> None:
    async with table() as one:
        cluster = one.cluster
        await one.put("early")
        await crash(cluster, "n2")
        await one.put("a", "b", "c")  # on n1 and n3 only
        await crash(cluster, "n1")
        await crash(cluster, "n3")
        one.empty("n3")
        await restart(cluster, "n3")
        await restart(cluster, "n2")
        start = cluster.clock.monotonic()
        await until(cluster, lambda: cluster.clock.monotonic() > start + 5)
        for partition in (SYSTEM_PARTITION, one.partition):
            assert not leads(cluster, "n2", partition), "it lacks what n1 and n3 acknowledged"
        await restart(cluster, "n1")
        await one.until_equal()
        assert await one.keys() == {"early", "a", "b", "c"}
        await crash(cluster, "n1")
        await one.put("d")  # n3 counts again
        assert await one.keys() == {"early", "a", "b", "c", "d"}


@pytest.mark.slow
async def test_a_node_that_has_yet_to_rejoin_goes_on_asking_after_a_restart(autojump_clock: object) -> None:
    async with table() as one:
        cluster = one.cluster
        for name in ("n1", "n2", "n3"):
            await crash(cluster, name)
        one.empty("n3")
        await restart(cluster, "n3")
        await until(cluster, lambda: node(cluster, "n3").store.find_record(SYSTEM_PARTITION) is not None)
        await crash(cluster, "n3")
        await restart(cluster, "n3")
        assert node(cluster, "n3").store.record(SYSTEM_PARTITION).rejoining
        assert "lost its data" in (node(cluster, "n3").host.failure(SYSTEM_PARTITION) or "")
        await restart(cluster, "n1")
        await restart(cluster, "n2")
        await one.until_equal()
        await until(cluster, lambda: not node(cluster, "n3").store.record(SYSTEM_PARTITION).rejoining)


async def test_a_table_that_was_created_while_a_node_was_down_starts_there_as_usual(
    autojump_clock: object,
) -> None:
    async with running() as cluster:
        record_new_stores({slot.id: slot.storage for slot in map(cluster.own_nodes.slot, ("n1", "n2", "n3"))})
        await crash(cluster, "n3")
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.nodes[0].database.tables.get(HERE)
        partition = cluster.nodes[0].view.tables[HERE].partitions[0].partition
        await restart(cluster, "n3")
        await until(cluster, lambda: partition in node(cluster, "n3").host.replicas)
        core = node(cluster, "n1").host.replicas[partition].core
        assert core.membership_at(core.log.truncated_index) == core.membership, "nobody had to rejoin"


@pytest.mark.slow
async def test_a_replica_whose_vote_is_not_readable_rejoins(autojump_clock: object) -> None:
    async with table() as one:
        await crash(one.cluster, "n3")
        engine: Any = one.cluster.own_nodes.slot("n3").storage.open()
        batch = engine.batch(Family.LOG)
        batch.put(hard_state_key(one.partition), b"damaged")
        engine.write(batch)
        await one.put("a")
        await restart(one.cluster, "n3")
        await until(one.cluster, lambda: node(one.cluster, "n3").host.failure(one.partition) is not None)
        failure = (await one.failures())[NodeId("n3")]
        assert "the hard state of partition 2 is not readable" in failure
        await one.until_equal()
        await crash(one.cluster, "n2")
        await one.put("b")
        assert await one.keys() == {"a", "b"}


@pytest.mark.slow
async def test_a_replica_whose_log_lost_its_end_rejoins(autojump_clock: object) -> None:
    """The disk damaged the end of the log, so that it looks like the torn end that a crash leaves."""
    async with table() as one:
        await one.put("a", "b", "c")
        await one.until_equal()
        last = node(one.cluster, "n3").host.replicas[one.partition].core.last_index
        await crash(one.cluster, "n3")
        engine: Any = one.cluster.own_nodes.slot("n3").storage.open()
        data = engine.batch(Family.DATA)
        data.delete_range(b"", b"\xff" * 9)
        engine.write(data)  # what was not flushed is lost as well
        log = engine.batch(Family.LOG)
        for index in range(last - 2, last + 1):
            log.delete(entry_key(one.partition, index))
        log.delete(hard_state_key(one.partition))
        engine.write(log)
        with capture_logs():
            await restart(one.cluster, "n3")
            await one.until_equal()
        assert await one.keys() == {"a", "b", "c"}
