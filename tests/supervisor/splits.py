"""Tables, items and steps for the tests of splits."""

import trio

from cluster.clusters import HERE, KEYS, until
from cluster.interleaving import send_by_call
from trinamo.cluster import Router
from trinamo.model.tables.keys import encode_put_key

STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
BY_G = {
    "IndexName": "by-g",
    "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}


async def create(cluster, name="tab", **settings):
    table = {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
    }
    await cluster.ask("CreateTable", table | settings)
    await cluster.ask("DescribeTable", {"TableName": name})


async def add_index(cluster):
    definitions = [{"AttributeName": "g", "AttributeType": "S"}]
    update = {"AttributeDefinitions": definitions, "GlobalSecondaryIndexUpdates": [{"Create": BY_G}]}
    await cluster.ask("UpdateTable", {"TableName": "tab", **update})


def key_of(pk):
    return encode_put_key(KEYS, {"pk": {"S": pk}})


def names(count):
    """Return partition keys in the order in which a table stores them."""
    return sorted(map(str, range(count)), key=key_of)


async def fill(cluster, pks, g="old", padding=0, table="tab"):
    for first in range(0, len(pks), 25):
        items = [
            {"pk": {"S": pk}, "g": {"S": g}, "p": {"S": "x" * padding}} for pk in pks[first : first + 25]
        ]
        puts = [{"PutRequest": {"Item": item}} for item in items]
        assert not (await cluster.ask("BatchWriteItem", {"RequestItems": {table: puts}}))["UnprocessedItems"]


async def contents(cluster, **scan):
    """Return (pk, g) of all items, sorted."""
    found, scan = [], {"TableName": "tab", **scan}
    while True:
        page = await cluster.ask("Scan", scan)
        found += [(item["pk"]["S"], item["g"]["S"]) for item in page["Items"]]
        if "LastEvaluatedKey" not in page:
            return sorted(found)
        scan["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def record(cluster):
    """Return the newest record of the table that any live node knows."""
    return max(
        (one.view.tables[HERE] for one in cluster.nodes if HERE in one.view.tables),
        key=lambda each: each.version,
    )


async def begin_split(cluster, pk):
    await cluster.nodes[0].catalog.begin_split(record(cluster).table_id, key_of(pk))
    return record(cluster).splits[0]


async def splits_end(cluster):
    await until(cluster, lambda: not record(cluster).splits)


class HeldRequests:
    """Holds the requests of a kind on their way, as a slow network does, and remembers all of them."""

    def __init__(self, monkeypatch, kind, chosen=lambda route, request: True):
        self.seen, self._released, call = [], trio.Event(), Router.call

        async def call_late(router, route, request):
            if isinstance(request, kind) and chosen(route, request):
                self.seen.append((route, request))
                await self._released.wait()
            return await call(router, route, request)

        monkeypatch.setattr(Router, "call", call_late)
        send_by_call(monkeypatch)

    def release(self):
        self._released.set()
