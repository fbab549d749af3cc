"""Clusters for tests: in this event loop, in virtual time, and in a thread."""

import asyncio
from collections.abc import Iterator
from typing import Any

import boto3
import pytest
import trio
from trio.testing import MockClock

import trinamo.testing
from trinamo.model.requests.errors import ApiError
from trinamo.testing import ThreadCluster, TrioCluster

TABLE: dict[str, Any] = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
ITEM = {"id": {"S": "a"}, "n": {"N": "1"}}
KEY = {"id": {"S": "a"}}


async def put(cluster: TrioCluster) -> None:
    await cluster.request("PutItem", {"TableName": "orders", "Item": ITEM})


async def get(cluster: TrioCluster) -> Any:
    answer = await cluster.request("GetItem", {"TableName": "orders", "Key": KEY, "ConsistentRead": True})
    return answer.get("Item")


async def test_a_cluster_runs_in_the_event_loop_of_its_test() -> None:
    async with trinamo.testing.cluster() as cluster:
        await cluster.request("CreateTable", TABLE)
        await put(cluster)
        assert await get(cluster) == ITEM
        assert len((await cluster.describe())["nodes"]) == 3
        assert cluster.url.startswith("http://127.0.0.1:")


@pytest.mark.slow
async def test_nodes_are_added_and_removed() -> None:
    async with trinamo.testing.cluster() as cluster:
        await cluster.request("CreateTable", TABLE)
        await put(cluster)
        assert await cluster.add_node() == "n4"
        await cluster.remove_node("n1")
        assert [node["id"] for node in (await cluster.describe())["nodes"]] == ["n2", "n3", "n4"]
        assert await get(cluster) == ITEM


async def test_snapshot_restore_and_reset() -> None:
    async with trinamo.testing.cluster(nodes=1) as cluster:
        await cluster.request("CreateTable", TABLE)
        empty = await cluster.snapshot()
        await put(cluster)
        await cluster.restore(empty)
        assert await get(cluster) is None
        await cluster.reset()
        assert (await cluster.request("ListTables", {}))["TableNames"] == []


async def test_faults_are_injected_by_methods() -> None:
    async with trinamo.testing.cluster() as cluster:
        await cluster.request("CreateTable", TABLE)
        await put(cluster)
        fault = cluster.faults.throttle(table="orders", operation="GetItem", count=1)
        with pytest.raises(ApiError, match="ThrottlingException"):
            await get(cluster)
        assert (fault.fired, fault.matched) == (1, 1)
        assert await get(cluster) == ITEM


@pytest.mark.slow
async def test_a_cluster_runs_in_virtual_time(autojump_clock: MockClock) -> None:
    async with trinamo.testing.cluster() as cluster:
        await cluster.request("CreateTable", TABLE)
        await put(cluster)
        cluster.faults.delay(operation="GetItem", ms=60_000)
        await cluster.faults.crash("n1")
        begin = trio.current_time()
        assert await get(cluster) == ITEM
        assert trio.current_time() - begin >= 60


async def test_the_same_seed_gives_the_same_random_numbers() -> None:
    async def successes() -> list[bool]:
        async with trinamo.testing.cluster(nodes=1, seed=7) as cluster:
            await cluster.request("CreateTable", TABLE)
            cluster.faults.throttle(probability=0.5)  # its own seed is drawn from the cluster's
            return [await _done(cluster) for _ in range(20)]

    first = await successes()
    assert set(first) == {True, False}
    assert await successes() == first


async def _done(cluster: TrioCluster) -> bool:
    try:
        await put(cluster)
    except ApiError:
        return False
    return True


async def test_the_clock_is_advanced() -> None:
    async with trinamo.testing.cluster(nodes=1) as cluster:
        assert await cluster.clock.advance("1d") == 86_400
        assert await cluster.clock.advance(90) == 86_490


@pytest.fixture(scope="module")
def threaded() -> Iterator[ThreadCluster]:
    with trinamo.testing.cluster_in_thread() as cluster:
        yield cluster


def client(cluster: ThreadCluster) -> Any:
    return boto3.client(
        "dynamodb",
        endpoint_url=cluster.url,
        region_name="us-east-1",
        aws_access_key_id="a",
        aws_secret_access_key="b",
    )


@pytest.mark.slow
def test_a_cluster_in_a_thread_serves_boto3(threaded: ThreadCluster) -> None:
    threaded.reset()
    db = client(threaded)
    db.create_table(**TABLE)
    empty = threaded.snapshot()
    db.put_item(TableName="orders", Item=ITEM)
    fault = threaded.faults.throttle(table="orders", count=1)
    assert db.get_item(TableName="orders", Key=KEY)["Item"] == ITEM  # boto3 retries
    assert fault.fired == 1
    threaded.faults.crash("n1")
    assert db.get_item(TableName="orders", Key=KEY, ConsistentRead=True)["Item"] == ITEM
    threaded.faults.restart("n1")
    threaded.restore(empty)
    assert "Item" not in db.get_item(TableName="orders", Key=KEY)
    assert threaded.clock.advance("1h") == 3600
    assert threaded.request("ListTables", {}) == {"TableNames": ["orders"]}


def test_a_cluster_in_a_thread_works_under_asyncio() -> None:
    async def main() -> str:
        with trinamo.testing.cluster_in_thread(nodes=1) as cluster:
            created = await asyncio.to_thread(client(cluster).create_table, **TABLE)
            return str(created["TableDescription"]["TableName"])

    assert asyncio.run(main()) == "orders"


def test_errors_in_the_thread_are_raised_in_the_caller(threaded: ThreadCluster) -> None:
    with pytest.raises(ApiError, match="ResourceNotFoundException"):
        threaded.request("DescribeTable", {"TableName": "no.such"})
    with pytest.raises(Exception, match="unknown node"):
        threaded.faults.isolate("n9")


@pytest.mark.slow
async def test_an_answer_without_a_body_is_an_empty_result(autojump_clock: MockClock) -> None:
    async with trinamo.testing.cluster() as cluster:
        resource = {
            "ResourceArn": (await cluster.request("CreateTable", TABLE))["TableDescription"]["TableArn"]
        }
        tags = [{"Key": "team", "Value": "shop"}, {"Key": "stage", "Value": "test"}]
        assert await cluster.request("TagResource", {**resource, "Tags": tags}) == {}
        assert await cluster.request("UntagResource", {**resource, "TagKeys": ["stage"]}) == {}
        assert await cluster.request("ListTagsOfResource", resource) == {"Tags": tags[:1]}
