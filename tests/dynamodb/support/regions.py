"""A global table in a cluster with virtual time, for tests."""

from contextlib import asynccontextmanager

import attrs
import pytest
import trio

import trinamo.testing
from trinamo.model.requests.errors import ApiError

US, EU, AP = "us-east-1", "eu-west-1", "ap-south-1"
NAME = "orders"
BY_V = {
    "IndexName": "by-v",
    "KeySchema": [{"AttributeName": "v", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
INDEXED = {
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "v")],
    "GlobalSecondaryIndexes": [BY_V],
}


def key(pk):
    return {"pk": {"S": pk}}


def item(pk, v):
    return {**key(pk), "v": {"S": v}}


class Regions:
    """Sends requests for one table to any Region of a cluster."""

    def __init__(self, cluster):
        self.cluster, self.faults = cluster, cluster.faults

    async def call(self, region, operation, **parameters):
        return await self.cluster.request(operation, {"TableName": NAME, **parameters}, region=region)

    async def refusal(self, region, operation, **parameters):
        with pytest.raises(ApiError) as caught:
            await self.call(region, operation, **parameters)
        return caught.value.code, caught.value.message

    async def create(self, region=US, **settings):
        declared = {
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            "BillingMode": "PAY_PER_REQUEST",
        }
        await self.call(region, "CreateTable", **declared | settings)
        await self.wait_active(region)

    async def change(self, kind, region, *, asked=US, **settings):
        updates = [{kind: {"RegionName": region, **settings}}]
        return (await self.call(asked, "UpdateTable", ReplicaUpdates=updates))["TableDescription"]

    async def add(self, region, *, asked=US, **settings):
        await self.change("Create", region, asked=asked, **settings)
        await self.wait_active(region)
        await self.wait_active(asked)

    async def describe(self, region=US):
        return (await self.call(region, "DescribeTable"))["Table"]

    async def replicas(self, region=US):
        return {each["RegionName"]: each for each in (await self.describe(region)).get("Replicas", ())}

    async def wait_active(self, region):
        for _ in range(600):
            if (await self.describe(region))["TableStatus"] == "ACTIVE":
                return
            await trio.sleep(0.1)
        raise AssertionError(f"the table in {region} does not become ACTIVE")

    async def put(self, region, pk, v):
        await self.call(region, "PutItem", Item=item(pk, v))

    async def delete(self, region, pk):
        await self.call(region, "DeleteItem", Key=key(pk))

    async def get(self, region, pk):
        found = (await self.call(region, "GetItem", Key=key(pk), ConsistentRead=True)).get("Item")
        return found and found["v"]["S"]

    async def scan(self, region, **more):
        found, page = {}, {"LastEvaluatedKey": None}
        while "LastEvaluatedKey" in page:
            page = await self.call(region, "Scan", ExclusiveStartKey=page["LastEvaluatedKey"], **more)
            found |= {each["pk"]["S"]: each["v"]["S"] for each in page["Items"]}
        return found

    async def records(self, region):
        """Return the records of a Region's stream, shard after shard."""
        arn, records = (await self.describe(region))["LatestStreamArn"], []

        async def ask(operation, **parameters):
            return await self.cluster.request(operation, parameters, region=region)

        for shard in (await ask("DescribeStream", StreamArn=arn))["StreamDescription"]["Shards"]:
            start = {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
            iterator = (await ask("GetShardIterator", StreamArn=arn, **start))["ShardIterator"]
            records += (await ask("GetRecords", ShardIterator=iterator))["Records"]
        return records

    async def events(self, region):
        return [
            (each["eventName"], each["dynamodb"]["Keys"]["pk"]["S"]) for each in await self.records(region)
        ]

    async def shown(self):
        (table,) = (await self.cluster.regions(NAME))["tables"]
        return table

    @property
    def node(self):
        return self.cluster._cluster.nodes[0]

    def record(self, region):
        return self.node.view.tables["000000000000", region, NAME]

    def shorten(self, **bounds):
        self.node.host.bounds = attrs.evolve(self.node.host.bounds, **bounds)

    async def reset(self, region):
        await self.cluster._cluster.reset(region=region)

    def cut(self, *regions):
        return self.faults.partition_regions(*([region] for region in regions or (US, EU, AP)))


@asynccontextmanager
async def global_table(*others, settings=None, **options):
    """Yield a table of us-east-1 that has replicas in the other Regions."""
    async with trinamo.testing.cluster(**{"nodes": 1, "seed": 1} | options) as cluster:
        regions = Regions(cluster)
        await regions.create(**settings or {})
        for region in others:
            await regions.add(region)
        yield regions
