"""Idle time is skipped, and everything that a test can observe happens at its time."""

import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import trio
from trio.testing import MockClock

import trinamo.testing
from trinamo.testing import TrioCluster
from trinamo.testing.clusters.virtual_time import VirtualClock

HOUR = 3600
TABLE: dict[str, Any] = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
}


class Steps(trio.abc.Instrument):
    """Counts how often tasks run."""

    count = 0

    def before_task_step(self, task: trio.lowlevel.Task) -> None:
        self.count += 1


async def steps_of_sleep(seconds: float) -> int:
    steps = Steps()
    trio.lowlevel.add_instrument(steps)
    await trio.sleep(seconds)
    trio.lowlevel.remove_instrument(steps)
    return steps.count


@asynccontextmanager
async def with_table(nodes: int = 1) -> AsyncIterator[TrioCluster]:
    async with trinamo.testing.cluster(nodes=nodes, seed=1) as cluster:
        await cluster.request("CreateTable", TABLE)
        yield cluster


async def put(cluster: TrioCluster, **attributes: object) -> None:
    await cluster.request("PutItem", {"TableName": "orders", "Item": {"id": {"S": "a"}, **attributes}})


async def times_of_calls(cluster: TrioCluster, **settings: Any) -> list[float]:
    """Add a trigger, and return the list to which it appends the time of each call."""
    times: list[float] = []

    async def record(event: object) -> None:
        times.append(trio.current_time())

    await cluster.trigger("orders", record, **settings)
    return times


@pytest.mark.slow
@pytest.mark.parametrize("crashed", [[], pytest.param(["n1"], marks=pytest.mark.soak)])
async def test_hours_are_less_work_than_a_minute(crashed: list[str], autojump_clock: MockClock) -> None:
    async with with_table(nodes=3) as cluster:
        await put(cluster)
        for node in crashed:
            await cluster.faults.crash(node)
        minute = 12 * await steps_of_sleep(5)
        assert await steps_of_sleep(5 * HOUR) < minute
        assert (await cluster.request("Scan", {"TableName": "orders"}))["Count"] == 1
        (stream,) = (await cluster.request("ListStreams", {}))["Streams"]
        described = await cluster.request("DescribeStream", {"StreamArn": stream["StreamArn"]})
        assert len(described["StreamDescription"]["Shards"]) == 2


@pytest.mark.slow
async def test_an_item_expires_at_its_time_and_a_trigger_sees_it(autojump_clock: MockClock) -> None:
    async with with_table() as cluster:
        expiry = {"Enabled": True, "AttributeName": "until"}
        await cluster.request("UpdateTimeToLive", {"TableName": "orders", "TimeToLiveSpecification": expiry})
        began = time.time()
        await put(cluster, until={"N": str(int(began) + 30 * HOUR)})
        times = await times_of_calls(cluster, starting_position="LATEST")
        await trio.sleep(60 * HOUR)
        assert times == [pytest.approx(30 * HOUR, abs=5 + time.time() - began)]  # real time counts too


@pytest.mark.slow
@pytest.mark.usefixtures("frozen_wall_clock")
async def test_a_batching_window_ends_at_its_time(autojump_clock: MockClock) -> None:
    async with with_table() as cluster:
        times = await times_of_calls(cluster, batching_window_s=25)
        await put(cluster)
        await trio.sleep(HOUR)
        assert times == [pytest.approx(25, abs=2)]


@pytest.mark.slow
async def test_a_delayed_request_is_answered_before_a_later_timeout(autojump_clock: MockClock) -> None:
    async with with_table() as cluster:
        cluster.faults.delay(operation="PutItem", ms=35_000)
        with trio.fail_after(HOUR):
            await put(cluster)


@pytest.mark.slow
async def test_a_fault_ends_during_a_long_sleep(autojump_clock: MockClock) -> None:
    async with with_table() as cluster:
        cluster.faults.throttle(seconds=35)
        await trio.sleep(HOUR)
        await put(cluster)


@pytest.mark.soak
async def test_a_crashed_node_is_replaced_during_a_long_sleep(autojump_clock: MockClock) -> None:
    async with with_table(nodes=4) as cluster:
        await cluster.faults.crash("n1")
        await trio.sleep(24 * HOUR)
        await cluster.faults.crash("n2")
        await cluster.request("CreateTable", {**TABLE, "TableName": "others"})


async def test_a_skip_postpones_only_the_timers_of_its_clock(autojump_clock: MockClock) -> None:
    clock = VirtualClock(autojump_clock)
    with trio.fail_after(HOUR), clock.cancel_scope(0.3):
        assert clock.seconds_to_other_timer() == HOUR
        clock.skip(1000.1)
        await trio.sleep_forever()
    assert 0.3 <= clock.monotonic() < 0.31
    assert trio.current_time() == pytest.approx(1000.4)


@pytest.mark.slow
def test_a_seed_decides_the_order_of_concurrent_requests() -> None:
    async def history(seed: int) -> list[str]:
        writers: list[str] = []

        async def write(name: str) -> None:
            for _ in range(4):
                await cluster.request("PutItem", {"TableName": "orders", "Item": {"id": {"S": name}}})
                writers.append(name)

        async with trinamo.testing.cluster(seed=seed) as cluster:
            await cluster.request("CreateTable", TABLE)
            async with trio.open_nursery() as nursery:
                for name in "abcde":
                    nursery.start_soon(write, name)
        return writers

    first, again, other = (
        trio.run(history, seed, clock=MockClock(autojump_threshold=0)) for seed in (7, 7, 8)
    )
    assert first == again != other


@pytest.mark.soak_cases("add_node", "load", "transfer")
@pytest.mark.slow
@pytest.mark.parametrize(
    "control",
    [
        lambda cluster: cluster.reset(),
        lambda cluster: cluster.add_node(),
        lambda cluster: cluster.split("orders"),
        lambda cluster: cluster.load(TABLE | {"TableName": "other"}),
        lambda cluster: cluster.faults.transfer("orders", "n1"),
    ],
    ids=["reset", "add_node", "split", "load", "transfer"],
)
async def test_no_time_is_skipped_while_controls_wait_for_a_majority(autojump_clock, control):
    async with trinamo.testing.cluster(seed=2) as cluster:
        await cluster.load(TABLE)
        for node in "n2", "n3":
            await cluster.faults.crash(node)
        await trio.sleep(2)
        with trio.fail_after(HOUR):
            for _ in range(8):
                began = trio.current_time()
                with pytest.raises(Exception, match="majority"):
                    await control(cluster)
                assert trio.current_time() - began < 30


@pytest.mark.slow
def test_a_running_clock_does_not_jump_while_a_write_is_synced(tmp_path):
    async def main():
        async with trinamo.testing.cluster(data=tmp_path, nodes=1) as cluster:
            await cluster.load(TABLE)
            began = trio.current_time()
            for number in range(30):
                await cluster.request("PutItem", {"TableName": "orders", "Item": {"id": {"S": str(number)}}})
            assert trio.current_time() - began < 0.05

    trio.run(main, clock=MockClock(rate=1e-6, autojump_threshold=0))
