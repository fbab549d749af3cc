"""Reads all that a client can see of a cluster. The same code asks the old release and this version."""

from collections.abc import Awaitable, Callable
from typing import Any, Final

Tree = dict[str, Any]
Owner = tuple[str, str]
"""An account and a Region."""
Call = Callable[[Owner, str, Tree], Awaitable[Tree]]

HOME: Final = "000000000000", "us-east-1"
ABROAD: Final = (HOME[0], "sa-east-1")  # has the replica of a global table
CHINA: Final = (HOME[0], "cn-north-1")
OWNERS: Final = (HOME, ("000000000000", "eu-west-1"), ("111122223333", "us-east-1"))
UNFINISHED: Final = "unfinished-"
"""The prefix of tables with work in progress. Their indexes and descriptions change when a cluster continues it."""
IN_DOUBT: Final = "in-doubt"
"""The table of a transaction that was never answered."""


async def read_everything(call: Call) -> Tree:
    """Return the answers by the name of their question."""
    answers: Tree = {}
    for owner in OWNERS:
        where = "/".join(owner)
        names = answers[f"{where} tables"] = (await call(owner, "ListTables", {}))["TableNames"]
        for name in names:
            if name != IN_DOUBT:
                found = await _read_table(call, owner, name)
                answers |= {f"{where}/{name} {question}": answer for question, answer in found.items()}
        streams = answers[f"{where} streams"] = (await call(owner, "ListStreams", {}))["Streams"]
        for stream in streams:
            answers[stream["StreamArn"]] = await read_stream(call, owner, stream["StreamArn"])
    return answers


async def _read_table(call: Call, owner: Owner, name: str) -> Tree:
    table = (await call(owner, "DescribeTable", {"TableName": name}))["Table"]
    found = {
        "items": await scan(call, owner, name),
        "time to live": await call(owner, "DescribeTimeToLive", {"TableName": name}),
        "tags": await call(owner, "ListTagsOfResource", {"ResourceArn": table["TableArn"]}),
        "destinations": await call(owner, "DescribeKinesisStreamingDestination", {"TableName": name}),
    }
    if not name.startswith(UNFINISHED):
        found["description"] = table
        for index in [*table.get("LocalSecondaryIndexes", ()), *table.get("GlobalSecondaryIndexes", ())]:
            found[f"index {index['IndexName']}"] = await scan(call, owner, name, index["IndexName"])
    return found


async def scan(call: Call, owner: Owner, table: str, index: str | None = None) -> list[Tree]:
    request: Tree = {"TableName": table} | (
        {"ConsistentRead": True} if index is None else {"IndexName": index}
    )
    items: list[Tree] = []
    while True:
        page = await call(owner, "Scan", request)
        items += page["Items"]
        if "LastEvaluatedKey" not in page:
            return items
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]


async def read_stream(call: Call, owner: Owner, arn: str) -> Tree:
    """Return the description of a stream, in which each shard has its `Records`."""
    stream: Tree = (await call(owner, "DescribeStream", {"StreamArn": arn}))["StreamDescription"]
    for shard in stream["Shards"]:
        request = {"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        iterator = (await call(owner, "GetShardIterator", request))["ShardIterator"]
        shard["Records"] = []
        while iterator is not None:
            page = await call(owner, "GetRecords", {"ShardIterator": iterator})
            shard["Records"] += page["Records"]
            iterator = page.get("NextShardIterator") if page["Records"] else None
    return stream


def transaction(count: int) -> Tree:
    """Return a request with a token, which increments so many items."""
    update = {
        "TableName": "orders",
        "UpdateExpression": "ADD times :one",
        "ExpressionAttributeValues": {":one": {"N": "1"}},
    }
    keys = [{"customer": {"S": f"t{each}"}, "number": {"N": str(count)}} for each in range(count)]
    return {
        "TransactItems": [{"Update": {**update, "Key": key}} for key in keys],
        "ClientRequestToken": f"token-{count}",
    }
