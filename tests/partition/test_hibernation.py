"""Claims about quiet partitions, in a cluster of three in one process."""

import math
import threading
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, nullcontext

import pytest
from structlog.testing import capture_logs
from trio.testing import MockClock

from cluster.clusters import HERE, crash, leads, node, restart, running, spec, until
from trinamo.base import PartitionId, StorageError
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.model.requests.errors import ApiError
from trinamo.partition import Replica
from trinamo.partition.host import ticker
from trinamo.partition.host.host import TICK_S
from trinamo.raft.elections import Elections
from trinamo.server.control.leader_transfer import transfer_all
from trinamo.server.service.cluster import Cluster


def hibernates(cluster: Cluster) -> bool:
    """Whether all replicas of tables hibernate."""
    return all(
        replica.core.hibernating
        for one in cluster.nodes
        for replica in one.host.replicas.values()
        if replica.partition != SYSTEM_PARTITION
    )


async def read(cluster: Cluster, key: str) -> bool:
    request = {"TableName": "tab", "Key": {"pk": {"S": key}}, "ConsistentRead": True}
    return "Item" in await cluster.ask("GetItem", request)


async def put(cluster: Cluster, key: str) -> None:
    await cluster.ask("PutItem", {"TableName": "tab", "Item": {"pk": {"S": key}}})


async def pause(cluster: Cluster, seconds: float) -> None:
    await cluster.clock.sleep_until(cluster.clock.monotonic() + seconds)


@asynccontextmanager
async def hibernating() -> AsyncIterator[tuple[Cluster, PartitionId]]:
    """Run a cluster with a table that nobody uses."""
    async with running() as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.nodes[0].database.tables.get(HERE)
        partition = cluster.nodes[0].view.tables[HERE].partitions[0].partition
        await until(cluster, lambda: leads(cluster, "n1", partition))
        await put(cluster, "a")
        await until(cluster, lambda: hibernates(cluster))
        yield cluster, partition


async def test_a_quiet_partition_is_not_ticked(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with hibernating() as (cluster, partition):
        await pause(cluster, 1)  # the followers' ticker takes note at the next tick
        monkeypatch.setattr(ticker, "HIBERNATION_MAX_S", 10.0)
        ticked = set[PartitionId]()
        tick, thread = Replica.tick, threading.get_ident()

        def count(replica: Replica, now: float) -> None:
            if threading.get_ident() == thread:  # a shared cluster may run in another thread
                ticked.add(replica.partition)
            tick(replica, now)

        monkeypatch.setattr(Replica, "tick", count)
        await pause(cluster, 5)
        assert not ticked
        await pause(cluster, 10)
        assert ticked == {SYSTEM_PARTITION, partition}


@pytest.mark.slow
async def test_a_partition_serves_strong_reads_without_waking(autojump_clock: MockClock) -> None:
    async with hibernating() as (cluster, partition):
        leader = node(cluster, "n1").host.replicas[partition].core
        rounds = leader.role.rounds.round
        for _ in range(50):
            await pause(cluster, 0.1)
            assert await read(cluster, "a")
            assert (await cluster.ask("Scan", {"TableName": "tab", "ConsistentRead": True}))["Count"] == 1
            assert hibernates(cluster)
        assert leader.role.rounds.round == rounds


@pytest.mark.slow
async def test_steady_reads_do_not_keep_a_partition_awake(autojump_clock: MockClock) -> None:
    async with hibernating() as (cluster, _):
        await put(cluster, "b")
        for _ in range(30):
            await pause(cluster, 0.1)
            assert await read(cluster, "b")
        assert hibernates(cluster)


@pytest.mark.slow
async def test_a_node_that_stops_hands_over_the_partitions_that_are_read(autojump_clock: MockClock) -> None:
    async with hibernating() as (cluster, partition):
        assert await read(cluster, "a")
        await transfer_all(node(cluster, "n1"))
        assert not leads(cluster, "n1", partition)


@pytest.mark.slow
async def test_after_its_followers_withdrew_their_support_a_read_waits_for_one_round_of_heartbeats(
    autojump_clock: MockClock,
) -> None:
    async with hibernating() as (cluster, partition):
        for follower in "n2", "n3":  # as when they stop a replica of any other partition
            node(cluster, follower).host.support.withdraw("n1")
        await pause(cluster, 10)
        leader = node(cluster, "n1").host.replicas[partition].core
        assert not leader.lease_valid(cluster.clock.monotonic())
        begin = cluster.clock.monotonic()
        assert await read(cluster, "a")
        assert cluster.clock.monotonic() - begin < 0.01, "virtual time: it waited for no timer"
        assert leader.lease_valid(cluster.clock.monotonic())


@pytest.mark.slow
async def test_followers_elect_a_leader_when_the_node_of_theirs_dies_in_its_sleep(
    autojump_clock: MockClock,
) -> None:
    async with hibernating() as (cluster, partition):
        await pause(cluster, 10)
        begin = cluster.clock.monotonic()
        await crash(cluster, "n1")
        await until(cluster, lambda: leads(cluster, "n2", partition) or leads(cluster, "n3", partition))
        assert cluster.clock.monotonic() - begin < 1.2, "as long as if they had been awake"
        await until(cluster, lambda: hibernates(cluster))
        assert await read(cluster, "a")


@pytest.mark.slow
async def test_a_node_that_returns_gets_what_was_written_while_the_others_slept_without_it(
    autojump_clock: MockClock,
) -> None:
    async with hibernating() as (cluster, partition):
        await crash(cluster, "n3")
        await put(cluster, "b")
        await until(cluster, lambda: hibernates(cluster))
        await restart(cluster, "n3")
        last = node(cluster, "n1").host.replicas[partition].core.last_index
        await until(cluster, lambda: partition in node(cluster, "n3").host.replicas)
        await until(cluster, lambda: node(cluster, "n3").host.replicas[partition].core.commit >= last)
        await until(cluster, lambda: hibernates(cluster))


@pytest.mark.slow
async def test_followers_wake_when_the_replica_of_their_leader_fails_in_its_sleep(
    autojump_clock: MockClock,
) -> None:
    def fail() -> None:
        raise StorageError("the disk is broken")

    async with hibernating() as (cluster, partition):
        with capture_logs():
            node(cluster, "n1").host._runners[partition].guard(fail)
            await pause(cluster, 0.05)
        assert not node(cluster, "n2").host.replicas[partition].core.hibernating
        await until(cluster, lambda: hibernates(cluster))
        assert await read(cluster, "a")


@pytest.mark.slow
async def test_a_leader_whose_replica_has_stopped_has_no_lease(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its successor on the same node may vote. A worker that still has the old replica must not act as the leader."""
    async with hibernating() as (cluster, partition):
        host = node(cluster, "n1").host
        stopped = host.replicas[partition]
        # This follower gets no message of its group, so it supports the old leader throughout.
        monkeypatch.setattr(node(cluster, "n3").host.replicas[partition], "step", lambda *_: None)
        with capture_logs():
            host.guard(stopped, lambda: 1 / 0)
            await until(cluster, lambda: leads(cluster, "n1", partition) or leads(cluster, "n2", partition))
        assert host.replicas[partition].core.term > stopped.core.term
        assert not stopped.core.lease_valid(cluster.clock.monotonic())


@pytest.mark.slow
@pytest.mark.parametrize("stopped", ["replica", "node"])
async def test_a_follower_that_restarts_no_longer_extends_a_lease(
    autojump_clock: MockClock, stopped: str
) -> None:
    """It has forgotten its leader, so its node's responses count only after another round."""
    async with hibernating() as (cluster, partition):
        leader = node(cluster, "n1").host.replicas[partition].core
        support, start = node(cluster, "n1").host.support, cluster.clock.monotonic()
        assert support.supported_at("n2", leader.role.rounds.lease_start) > start - 1
        if stopped == "node":
            await crash(cluster, "n2")
            await restart(cluster, "n2")
        else:
            with capture_logs():
                host = node(cluster, "n2").host
                host.guard(host.replicas[partition], lambda: 1 / 0)
        await pause(cluster, 0.35)
        assert support.supported_at("n2", math.inf) > start, "the node answers"
        assert support.supported_at("n2", start) == -math.inf


@pytest.mark.slow
async def test_when_a_node_dies_groups_that_are_used_elect_their_leaders_before_the_others(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A node may lead hundreds of groups. All their elections at once would take seconds, in which nobody is answered."""
    monkeypatch.setattr(ticker, "WOKEN_PER_TICK", 1)
    async with running(partitions=50) as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.nodes[0].database.tables.get(HERE)
        await until(cluster, lambda: hibernates(cluster))
        await pause(cluster, 1)
        begin = cluster.clock.monotonic()
        await crash(cluster, "n1")
        for key in "abcde":
            await put(cluster, key)
        assert not all(map(has_leader, groups(cluster)))
        assert cluster.clock.monotonic() - begin < 5 * 1.2
        await until(cluster, lambda: all(map(has_leader, groups(cluster))))


def groups(cluster: Cluster) -> list[list[Replica]]:
    """Return the replicas of each partition on the nodes that are alive."""
    hosts = [one.host for one in cluster.nodes]
    return [[host.replicas[partition] for host in hosts] for partition in hosts[0].replicas]


def has_leader(group: list[Replica]) -> bool:
    return any(replica.core.leads for replica in group)


@pytest.mark.slow
async def test_a_request_waits_for_a_late_election_if_its_node_hears_a_majority(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """On a busy machine an election may take seconds, also that of the system partition."""
    async with hibernating() as (cluster, _):
        begin = cluster.clock.monotonic()
        start_pre_vote = Elections.start_pre_vote

        def start_late(elections: Elections, now: float) -> None:
            if now > begin + 3:
                start_pre_vote(elections, now)

        monkeypatch.setattr(Elections, "start_pre_vote", start_late)
        await crash(cluster, "n1")
        await put(cluster, "b")
        assert cluster.clock.monotonic() - begin > 3


@pytest.mark.slow
@pytest.mark.parametrize("is_refused", [False, True])
async def test_a_write_wakes_its_group_for_two_ticks_without_a_round_and_the_lease_continues(
    autojump_clock: MockClock, is_refused: bool
) -> None:
    async with hibernating() as (cluster, partition):
        replicas = [one.host.replicas[partition] for one in cluster.nodes]
        leader = replicas[0].core
        rounds = leader.role.rounds.round
        condition = "attribute_exists(pk)" if is_refused else "attribute_not_exists(pk)"
        for key in "bcdefg":
            with pytest.raises(ApiError) if is_refused else nullcontext():
                item = {"pk": {"S": key}}
                await cluster.ask(
                    "PutItem", {"TableName": "tab", "Item": item, "ConditionExpression": condition}
                )
            await pause(cluster, 2.1 * TICK_S)
            assert hibernates(cluster)
            assert {each.state.applied.index for each in replicas} == {leader.last_index}
            assert await read(cluster, key) is not is_refused
        assert leader.role.rounds.round == rounds


@pytest.mark.slow
async def test_a_write_without_a_lease_begins_a_round(autojump_clock: MockClock) -> None:
    async with hibernating() as (cluster, partition):
        for follower in "n2", "n3":
            node(cluster, follower).host.support.withdraw("n1")
        await pause(cluster, 1)
        await put(cluster, "b")
        assert node(cluster, "n1").host.replicas[partition].core.lease_valid(cluster.clock.monotonic())


@pytest.mark.slow
async def test_a_partition_is_in_use_for_two_seconds_after_a_brief_wake(autojump_clock: MockClock) -> None:
    async with hibernating() as (cluster, partition):
        await put(cluster, "b")
        await pause(cluster, 1.9)
        assert all(one.host.replicas[partition] in one.host.in_use for one in cluster.nodes)
        await pause(cluster, 1)
        assert not any(one.host.in_use for one in cluster.nodes)


@pytest.mark.slow
async def test_a_node_that_stops_hands_over_the_partitions_that_are_written(
    autojump_clock: MockClock,
) -> None:
    async with hibernating() as (cluster, partition):
        await put(cluster, "b")
        await pause(cluster, 1)
        await transfer_all(node(cluster, "n1"))
        assert not leads(cluster, "n1", partition)


@pytest.mark.slow
async def test_a_partition_that_was_written_does_not_wait_for_its_turn_to_elect_a_leader(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ticker, "WOKEN_PER_TICK", 0)
    async with hibernating() as (cluster, partition):
        await put(cluster, "b")
        await pause(cluster, 1.9)
        await crash(cluster, "n1")
        await pause(cluster, 0.9)
        assert leads(cluster, "n2", partition) or leads(cluster, "n3", partition)


async def refused_put(cluster: Cluster) -> None:
    """Wake only the leader: a write whose condition fails has no log entry."""
    request = {"TableName": "tab", "Item": {"pk": {"S": "z"}}, "ConditionExpression": "attribute_exists(pk)"}
    with pytest.raises(ApiError, match="conditional"):
        await cluster.ask("PutItem", request)


@pytest.mark.slow
async def test_a_leader_that_fails_in_a_brief_wake_wakes_its_followers(autojump_clock: MockClock) -> None:
    async with hibernating() as (cluster, partition):
        await refused_put(cluster)
        host = node(cluster, "n1").host
        with capture_logs():
            host.guard(host.replicas[partition], lambda: 1 / 0)
            await pause(cluster, TICK_S)
        assert not any(node(cluster, each).host.replicas[partition].hibernating for each in ("n2", "n3"))


@pytest.mark.slow
@pytest.mark.parametrize("ticks", [0, 1])
async def test_a_leader_steps_down_if_its_peers_fall_silent_in_a_brief_wake(
    autojump_clock: MockClock, ticks: int
) -> None:
    async with hibernating() as (cluster, partition):
        leader = node(cluster, "n1").host.replicas[partition].core
        await pause(cluster, ticks * TICK_S)
        cluster.faults.isolate("n1")
        while leader.lease_valid(cluster.clock.monotonic() + 0.01):
            await pause(cluster, 0.005)
        await refused_put(cluster)
        await pause(cluster, 1.5)
        assert not leader.leads
