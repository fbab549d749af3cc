"""How long faults delay requests and hide writes, in virtual time."""

from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import running
from trinamo.server.service.cluster import Cluster

KEY = {"pk": {"S": "a"}}
CHANGED = {**KEY, "colour": {"S": "red"}}
TABLE = {
    "TableName": "tab",
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "colour")],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by-colour",
            "KeySchema": [{"AttributeName": "colour", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.fixture
async def cluster() -> AsyncIterator[Cluster]:
    async with running() as cluster:
        await cluster.ask("CreateTable", TABLE)
        await put(cluster, KEY)
        yield cluster


async def put(cluster: Cluster, item: dict[str, Any]) -> None:
    await cluster.ask("PutItem", {"TableName": "tab", "Item": item})


async def get(cluster: Cluster) -> Any:
    return (await cluster.ask("GetItem", {"TableName": "tab", "Key": KEY}))["Item"]


async def duration(work: Awaitable[object]) -> float:
    begin = trio.current_time()
    await work
    return trio.current_time() - begin


async def wait_for(read: Callable[[], Awaitable[Any]], expected: Any) -> None:
    for _ in range(1_000):
        if await read() == expected:
            return
        await trio.sleep(0.01)
    pytest.fail(f"never read {expected}")


async def test_a_delay_delays_the_answer(cluster: Cluster, autojump_clock: MockClock) -> None:
    cluster.faults.delay(operation="GetItem", ms=150)
    assert await duration(get(cluster)) == pytest.approx(0.15)


async def test_a_paused_gateway_answers_when_it_resumes(cluster: Cluster, autojump_clock: MockClock) -> None:
    cluster.faults.pause("n1", seconds=0.3)
    assert await duration(get(cluster)) == pytest.approx(0.35, abs=0.051)


async def test_slow_frames_slow_writes(cluster: Cluster, autojump_clock: MockClock) -> None:
    cluster.faults.delay_frames(from_="n1", ms=40)
    assert await duration(put(cluster, CHANGED)) == pytest.approx(0.04)


@pytest.mark.slow
async def test_a_stale_read_catches_up(cluster: Cluster, autojump_clock: MockClock) -> None:
    cluster.faults.stale_reads(table="tab", lag_ms=2_000)
    await put(cluster, CHANGED)
    assert await get(cluster) == KEY
    assert await duration(wait_for(lambda: get(cluster), CHANGED)) == pytest.approx(2, abs=0.02)


@pytest.mark.slow
async def test_a_lagging_index_catches_up(cluster: Cluster, autojump_clock: MockClock) -> None:
    async def scan() -> Any:
        return (await cluster.ask("Scan", {"TableName": "tab", "IndexName": "by-colour"}))["Items"]

    cluster.faults.index_lag(lag_ms=500)
    await put(cluster, CHANGED)
    assert 0.499 < await duration(wait_for(scan, [CHANGED])) < 1
