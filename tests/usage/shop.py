"""Tables and requests for the tests of usage."""

import orjson
import trio

from trinamo.gateway.http.protocol import DYNAMODB, FAST_OPERATIONS, ApiRequest
from trinamo.model.requests.errors import ApiError

ACCOUNT, REGION = "000000000000", "us-east-1"


def schema(*names):
    return [
        {"AttributeName": name, "KeyType": kind} for name, kind in zip(names, ("HASH", "RANGE"), strict=False)
    ]


def attributes(*names):
    return [{"AttributeName": name, "AttributeType": "S"} for name in names]


PLAIN = {
    "TableName": "plain",
    "KeySchema": schema("pk"),
    "AttributeDefinitions": attributes("pk"),
    "BillingMode": "PAY_PER_REQUEST",
}
ORDERS = {
    "TableName": "orders",
    "KeySchema": schema("pk", "sk"),
    "AttributeDefinitions": attributes("pk", "sk", "state", "day"),
    "BillingMode": "PAY_PER_REQUEST",
    "GlobalSecondaryIndexes": [
        {"IndexName": "by-state", "KeySchema": schema("state"), "Projection": {"ProjectionType": "ALL"}}
    ],
    "LocalSecondaryIndexes": [
        {
            "IndexName": "by-day",
            "KeySchema": schema("pk", "day"),
            "Projection": {"ProjectionType": "KEYS_ONLY"},
        }
    ],
}


def item(size=0, **strings):
    return {name: {"S": text} for name, text in (strings | ({"pad": "x" * size} if size else {})).items()}


def put(pk, size=0, **more):
    return {"TableName": "plain", "Item": item(size, pk=pk), **more}


def get(pk, **more):
    return {"TableName": "plain", "Key": item(pk=pk), **more}


async def send(cluster, operation, parameters, *, fast=False, account=ACCOUNT):
    """Perform a request as the HTTP server does. Returns its JSON or its error."""

    def request():
        return ApiRequest(operation, DYNAMODB, orjson.loads(orjson.dumps(parameters)), account, REGION)

    answer = None
    if fast and operation in FAST_OPERATIONS:
        sender, receiver = trio.open_memory_channel(1)
        cluster.start_fast([(request(), sender.send_nowait)])
        answer = await receiver.receive()
    answer = answer or await cluster.handle(request())
    return answer if isinstance(answer, ApiError) else orjson.loads(answer)


STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}


def provisioned(table, read, write):
    """Return a table whose global indexes have the same capacity as it."""
    units = {"ProvisionedThroughput": {"ReadCapacityUnits": read, "WriteCapacityUnits": write}}
    indexes = [index | units for index in table.get("GlobalSecondaryIndexes", ())]
    return (
        table
        | units
        | {"BillingMode": "PROVISIONED"}
        | ({"GlobalSecondaryIndexes": indexes} if indexes else {})
    )


async def read_stream(cluster):
    """Return the records of the first shard of the only stream, with one GetRecords."""
    stream = {"StreamArn": (await cluster.ask("ListStreams", {}))["Streams"][0]["StreamArn"]}
    shard = (await cluster.ask("DescribeStream", stream))["StreamDescription"]["Shards"][0]["ShardId"]
    iterator = await cluster.ask(
        "GetShardIterator", stream | {"ShardId": shard, "ShardIteratorType": "TRIM_HORIZON"}
    )
    return (await cluster.ask("GetRecords", iterator))["Records"]
