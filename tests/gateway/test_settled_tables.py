"""Settled mode: when a change of a table was answered, every request on every node sees it completed."""

from typing import Any

import orjson
import pytest
from trio.testing import MockClock

from cluster.clusters import HERE, node, running
from trinamo.gateway.http.protocol import DYNAMODB, STREAMS, ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.server.service.cluster import Cluster

pytestmark = pytest.mark.slow

Json = dict[str, Any]

NAME: Json = {"TableName": "tab"}
KEY: Json = {"pk": {"S": "a"}}
ARN = f"arn:aws:dynamodb:{HERE.region}:{HERE.account}:table/tab"
PLAIN: Json = {
    **NAME,
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
}
STREAMED: Json = {**PLAIN, "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
NEED_THE_TABLE: dict[str, Json] = {
    "DescribeTimeToLive": NAME,
    "DescribeKinesisStreamingDestination": NAME,
    "DescribeContributorInsights": NAME,
    "GetResourcePolicy": {"ResourceArn": ARN},
    "GetItem": {**NAME, "Key": KEY},
    "UpdateTable": {**NAME, "DeletionProtectionEnabled": True},
    "TagResource": {"ResourceArn": ARN, "Tags": [{"Key": "a", "Value": "b"}]},
    "DeleteTable": NAME,
    "DescribeTable": NAME,
}


async def ask(cluster: Cluster, name: str, operation: str, parameters: Json) -> Json:
    """Perform an operation on one node, as its process does."""
    service = STREAMS if operation in ("ListStreams", "DescribeStream") else DYNAMODB
    copy = orjson.loads(orjson.dumps(parameters))
    request = ApiRequest(operation, service, copy, HERE.account, HERE.region)
    answer: Json = orjson.loads(await node(cluster, name).handle(request) or b"{}")
    return answer


async def check_gone(cluster: Cluster) -> None:
    for name in "n2", "n1":
        assert (await ask(cluster, name, "ListTables", {}))["TableNames"] == []
        for operation, parameters in NEED_THE_TABLE.items():
            with pytest.raises(ApiError, match="ResourceNotFoundException"):
                await ask(cluster, name, operation, parameters)


@pytest.mark.parametrize("table", [PLAIN, STREAMED], ids=["plain", "streamed"])
async def test_a_deleted_table_is_gone_and_its_name_is_free(autojump_clock: MockClock, table: Json) -> None:
    async with running() as cluster:
        await cluster.ask("CreateTable", table)
        await cluster.ask("PutItem", {**NAME, "Item": KEY})
        assert (await cluster.ask("DeleteTable", NAME))["TableDescription"]["TableStatus"] == "DELETING"
        assert node(cluster, "n1").view.tables.get(HERE) is None
        await check_gone(cluster)
        for stream in (await ask(cluster, "n3", "ListStreams", {}))["Streams"]:
            described = await ask(cluster, "n3", "DescribeStream", {"StreamArn": stream["StreamArn"]})
            assert described["StreamDescription"]["StreamStatus"] == "DISABLED"
        await ask(cluster, "n3", "CreateTable", table)
        assert await ask(cluster, "n2", "GetItem", {**NAME, "Key": KEY}) == {}


async def test_a_table_is_gone_also_if_its_deletion_cannot_be_completed(autojump_clock: MockClock) -> None:
    async with running(nodes=5, partitions=10) as cluster:
        await cluster.ask("CreateTable", STREAMED)
        await cluster.ask("DescribeTable", NAME)
        view = node(cluster, "n1").view
        others = {"n3", "n4", "n5"}
        lost = next(
            both
            for each in view.tables[HERE].partitions
            if len(both := sorted(others.intersection(each.replicas))[-2:]) == 2
        )
        for name in lost:  # the shards of a partition without a quorum cannot be closed
            await cluster.faults.crash(name)
        await cluster.ask("DeleteTable", NAME)
        await check_gone(cluster)
        assert HERE in view.tables


async def test_a_node_that_learns_a_change_late_does_not_answer_without_it(autojump_clock: MockClock) -> None:
    index = {
        "IndexName": "by-n",
        "KeySchema": [{"AttributeName": "n", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "ALL"},
    }
    indexed = {
        **NAME,
        "AttributeDefinitions": [{"AttributeName": "n", "AttributeType": "N"}],
        "GlobalSecondaryIndexUpdates": [{"Create": index}],
    }
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN)
        await ask(cluster, "n3", "PutItem", {**NAME, "Item": {**KEY, "n": {"N": "1"}}})
        cluster.faults.delay_frames(ms=100, to="n3")
        await cluster.ask("UpdateTable", indexed)
        assert (await ask(cluster, "n3", "Scan", {**NAME, "IndexName": "by-n"}))["Count"] == 1


async def test_the_settings_of_a_new_table_can_be_read_at_once(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        cluster.faults.delay_frames(ms=20)
        await cluster.ask("CreateTable", PLAIN)
        table = await node(cluster, "n1").database.tables.find(HERE)
        assert table is not None
        assert table.status.value == "ACTIVE"
