"""A table in a cluster with `throttling`, and requests until it refuses them."""

from contextlib import asynccontextmanager

import pytest

import trinamo.testing
from trinamo.model.requests.errors import ApiError

PROVISIONED, THROTTLING = "ProvisionedThroughputExceededException", "ThrottlingException"


def units(read, write):
    return {"ProvisionedThroughput": {"ReadCapacityUnits": read, "WriteCapacityUnits": write}}


def schema(*names):
    return [
        {"AttributeName": name, "KeyType": kind} for name, kind in zip(names, ("HASH", "RANGE"), strict=False)
    ]


def index(*keys, **settings):
    return [
        {"IndexName": "by-g", "KeySchema": schema(*keys), "Projection": {"ProjectionType": "ALL"}, **settings}
    ]


def key(pk, sk="s"):
    return {"pk": {"S": str(pk)}, "sk": {"S": str(sk)}}


def item(pk, sk="s", kb=1, **more):
    return {**key(pk, sk), "v": {"S": "x" * (kb * 1024 - 40)}, **{n: {"S": str(v)} for n, v in more.items()}}


def cause(error):
    """The code, and the only reason and its resource."""
    assert error.status == 400
    [reason] = error.members["throttlingReasons" if error.code == THROTTLING else "ThrottlingReasons"]
    return error.code, reason["reason"], reason["resource"]


class Table:
    def __init__(self, cluster, name="ttt"):
        self.cluster, self.name = cluster, name

    async def create(self, **settings):
        indexed = "GlobalSecondaryIndexes" in settings or "LocalSecondaryIndexes" in settings
        names = ["pk", "sk", *["g"] * indexed]
        mode = {} if "ProvisionedThroughput" in settings else {"BillingMode": "PAY_PER_REQUEST"}
        definitions = [{"AttributeName": name, "AttributeType": "S"} for name in names]
        await self.ask(
            "CreateTable", AttributeDefinitions=definitions, KeySchema=schema("pk", "sk"), **mode, **settings
        )
        await self.ask("DescribeTable")
        return self

    async def ask(self, operation, **parameters):
        return await self.cluster.request(operation, {"TableName": self.name, **parameters})

    async def put(self, *arguments, **more):
        return await self.ask("PutItem", Item=item(*arguments, **more))

    async def get(self, *arguments):
        return await self.ask("GetItem", Key=key(*arguments), ConsistentRead=True)

    async def query_index(self, value):
        values = {":g": {"S": str(value)}}
        return await self.ask(
            "Query", IndexName="by-g", KeyConditionExpression="g = :g", ExpressionAttributeValues=values
        )

    async def put_many(self, items):
        """Return the number of items that were written."""
        writes = {self.name: [{"PutRequest": {"Item": each}} for each in items]}
        answer = await self.cluster.request("BatchWriteItem", {"RequestItems": writes})
        return len(items) - len(answer["UnprocessedItems"].get(self.name, ()))

    async def transact(self, *items, **more):
        puts = [{"Put": {"TableName": self.name, "Item": each}} for each in items]
        return await self.cluster.request("TransactWriteItems", {"TransactItems": puts, **more})

    async def partitions(self):
        return sum(each["table"] == self.name for each in (await self.cluster.describe())["partitions"])

    async def advance(self, by):
        await self.cluster.clock.advance(by)


@asynccontextmanager
async def table(*, nodes=1, partitions=1, partition_limit=1000, mode="settled", **settings):
    async with trinamo.testing.cluster(
        nodes=nodes,
        partitions=partitions,
        throttling=True,
        partition_limit=partition_limit,
        mode=mode,
        seed=1,
    ) as cluster:
        yield await Table(cluster).create(**settings)


async def until_throttled(request):
    """Return how often `request(number)` succeeded, and the error that followed."""
    for number in range(2000):
        try:
            await request(number)
        except ApiError as error:
            return number, error
    pytest.fail("nothing was throttled")


async def admitted(request):
    return (await until_throttled(request))[0]


async def refusal(request):
    with pytest.raises(ApiError) as caught:
        await request
    return caught.value


async def throttled_of(count, request):
    """Send all of `count` requests, and return how many were throttled."""
    refused = 0
    for number in range(count):
        try:
            await request(number)
        except ApiError as error:
            if error.code not in (PROVISIONED, THROTTLING):
                raise
            refused += 1
    return refused
