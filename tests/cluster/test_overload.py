"""Overload delays a write, or rejects it without an effect."""

from contextlib import asynccontextmanager

import pytest
import trio

from cluster.clusters import node, running, until
from gateway import test_fast_path as fast
from gateway.test_large_messages import TABLE
from partition.test_replica import ABSENT, group, put, refused
from trinamo.actor.queue_times import QUEUED_MAX_S
from trinamo.base import OperatingError, OutcomeUnknown
from trinamo.cluster import Unroutable
from trinamo.partition.messages.requests import Write
from trinamo.partition.messages.transactions import FinishTransaction
from trinamo.partition.replica.bounds import Bounds

WRITE_S = 0.1


def slow_down(leader, clock):
    """Let each batch of a leader take virtual time."""
    evaluate = leader.proposer.evaluate

    def slowly(*arguments):
        clock.jump(WRITE_S)
        return evaluate(*arguments)

    leader.proposer.evaluate = slowly


@asynccontextmanager
async def slow_group(clock):
    async with group() as one:
        await one.write(put(b"large", None, "x" * 300_000))
        slow_down(one.replica("n1"), clock)
        yield one


def costly(number):
    """Return writes that fill a batch, because a condition reads the large item."""
    return put(b"large", ABSENT), put(bytes([number]), ABSENT)


async def burst(one, seconds, via):
    """Send so many seconds of work at once. Returns the error type of each write, or None, after comparing it with the items."""
    errors = {}

    async def write(number):
        try:
            assert (await one.write(*costly(number), via=via)).results[1].condition_met
            errors[number] = None
        except OperatingError as error:
            errors[number] = type(error)

    async with trio.open_nursery() as nursery:
        for number in range(round(seconds / WRITE_S)):
            nursery.start_soon(write, number)
    assert OutcomeUnknown not in errors.values()
    await one.write(put(b"large"))  # it follows all writes that still wait
    assert set(one.rows("n1")) - {b"large"} == {bytes([each]) for each in errors if errors[each] is None}
    return list(errors.values())


@pytest.mark.slow
@pytest.mark.parametrize("via", ["n1", "n2"])
async def test_a_queue_that_is_longer_than_the_timeout_only_delays_writes(autojump_clock, via):
    async with slow_group(autojump_clock) as one:
        assert set(await burst(one, 8, via)) == {None}


@pytest.mark.slow
@pytest.mark.parametrize("via", [pytest.param("n1", marks=pytest.mark.slow), "n2"])
async def test_writes_that_wait_too_long_are_rejected_without_an_effect(autojump_clock, via):
    async with slow_group(autojump_clock) as one:
        began = trio.current_time()
        assert set(await burst(one, 14, via)) == {None, Unroutable}
        assert QUEUED_MAX_S < trio.current_time() - began < QUEUED_MAX_S + 1


@pytest.mark.slow
async def test_a_relayed_write_waits_as_long_as_the_others(autojump_clock):
    async with slow_group(autojump_clock) as one:
        one.cluster.faults.partition(["n1"], ["n2"])
        await until(one.cluster, lambda: node(one.cluster, "n2").system.is_silent("n1"))
        assert set(await burst(one, 7, "n2")) == {None}


async def test_the_end_of_a_transaction_passes_a_long_queue(autojump_clock):
    async with slow_group(autojump_clock) as one:
        replies = [one.ask_write("n1", *costly(each)) for each in range(60)]
        await node(one.cluster, "n1").router.call(one.route, FinishTransaction(1, bytes(16), True))
        assert sum(each.done for each in replies) < 15


@pytest.mark.slow
async def test_a_leader_that_loses_its_quorum_fails_its_queue_within_seconds(autojump_clock):
    async with slow_group(autojump_clock) as one:
        replies = [one.ask_write("n1", *costly(each)) for each in range(80)]
        one.cluster.faults.isolate("n1")
        with trio.fail_after(3):
            assert (await refused(replies[-1])).outcome_known


@pytest.mark.slow
async def test_writes_wait_unevaluated_while_the_followers_are_slow(autojump_clock):
    async with group() as one:
        leader = one.replica("n1")
        one.cluster.faults.delay_frames(ms=100)
        replies = [one.ask_write("n1", put(bytes([each]), None, "x" * 300_000)) for each in range(40)]
        await trio.sleep(0.1)
        assert 0 < leader.core.uncommitted_bytes < 2 * leader.host.bounds.pipeline_bytes_max
        for reply in replies:
            await reply.wait()


@pytest.mark.slow
async def test_the_fast_path_responds_with_a_503_instead_of_a_second_wait(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", TABLE)
        large = fast.put(0, 300_000).parameters
        await cluster.ask("PutItem", large)
        key = {name: large["Item"][name] for name in ("pk", "sk")}
        [table] = cluster.nodes[0].view.tables.values()
        slow_down(cluster.nodes[0].host.replicas[table.partitions[0].partition], autojump_clock)
        delete = {"TableName": "tab", "Key": key, "ConditionExpression": "attribute_not_exists(pk)"}
        results = []
        cluster.start_fast([(fast.request("DeleteItem", delete), results.append) for _ in range(120)])
        await until(cluster, lambda: len(results) == 120)
        assert {each.status for each in results} == {400, 503}


@pytest.mark.slow
async def test_a_node_forwards_only_a_window_of_large_writes_at_once(autojump_clock):
    async with group() as one:
        sender, leader = node(one.cluster, "n2"), one.replica("n1")
        arrived = []
        leader._on_writes = lambda writes, _now: arrived.extend(writes)
        for key in range(20):
            write = Write(1, (put(bytes([key]), None, "x" * 300_000),))
            sender.system.ask("n1", one.id, write, sender.clock.monotonic() + 5)
        await trio.sleep(0.1)
        assert len(arrived) == 7  # the last one exceeds 2 MiB


@pytest.mark.slow
async def test_no_request_waits_forever_behind_disks_that_hang(autojump_clock):
    async with group(bounds=Bounds(pipeline_bytes_max=1)) as one:
        await one.until_equal()
        for name in "n2", "n3":
            one.replica(name)._finish_write = lambda: None
        one.ask_write("n1", put(b"stuck"))
        await trio.sleep(0.1)
        with trio.fail_after(QUEUED_MAX_S + 1), pytest.raises(Unroutable):
            await node(one.cluster, "n1").router.call(one.route, FinishTransaction(1, bytes(16), True))


@pytest.mark.slow
async def test_a_waiting_write_is_dropped_when_its_sender_is_cut_off(autojump_clock):
    async with slow_group(autojump_clock) as one:
        for each in range(40):
            one.ask_write("n1", *costly(each))
        sender = node(one.cluster, "n2")
        late = sender.system.ask("n1", one.id, Write(1, (put(b"late"),)), sender.clock.monotonic() + 5)
        await trio.sleep(0.3)
        one.cluster.faults.partition(["n1"], ["n2"])
        assert type(await refused(late)) is OutcomeUnknown
        await one.write(put(b"large"))
        assert b"late" not in one.rows("n1")
