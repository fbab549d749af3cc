"""`short_pages` ends the pages of GetRecords and DescribeStream, and Trinamo's own readers lose nothing by it."""

from contextlib import asynccontextmanager

import pytest
import trio

from trinamo.client import connect
from trinamo.client.calls.pace import Pace
from trinamo.copying.definitions import find_table
from trinamo.copying.table_copy import CopyPlan, TableCopy
from trinamo.faults import InvalidFault
from trinamo.testing import cluster, cluster_in_thread
from upstream.engines import front, key, table

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
IDS = list("abcde")


class Orders:
    """A table with a stream."""

    def __init__(self, running, arn):
        self.cluster, self.faults, self.arn = running, running.faults, arn

    async def put(self, ids=IDS):
        for id_ in ids:
            await self.cluster.request("PutItem", {"TableName": "orders", "Item": key(id_)})

    async def shard_pages(self):
        request, pages = {"StreamArn": self.arn}, []
        while True:
            found = (await self.cluster.request("DescribeStream", request))["StreamDescription"]
            pages.append([each["ShardId"] for each in found["Shards"]])
            if "LastEvaluatedShardId" not in found:
                return pages
            request["ExclusiveStartShardId"] = found["LastEvaluatedShardId"]

    async def pages(self, count, **more):
        """Return the keys in the first shard's pages, as one text for each page."""
        start = {"StreamArn": self.arn, "ShardId": (await self.shard_pages())[0][0]}
        answer = await self.cluster.request("GetShardIterator", start | {"ShardIteratorType": "TRIM_HORIZON"})
        iterator, pages = answer["ShardIterator"], []
        while iterator and len(pages) < count:
            answer = await self.cluster.request("GetRecords", {"ShardIterator": iterator, **more})
            pages.append("".join(each["dynamodb"]["Keys"]["id"]["S"] for each in answer["Records"]))
            iterator = answer.get("NextShardIterator")
        return pages


async def create_orders(running):
    await running.load(table("orders", **STREAM))
    described = await running.request("DescribeTable", {"TableName": "orders"})
    return Orders(running, described["Table"]["LatestStreamArn"])


@asynccontextmanager
async def streaming(**settings):
    async with cluster(nodes=1, seed=1, **settings) as running:
        yield await create_orders(running)


async def check_pages_of_records(orders):
    await orders.put()
    for fields, request, pages, fired in [
        ({"items": 2}, {}, ["ab", "cd", "e", ""], 2),
        ({"items": 2}, {"Limit": 1}, ["a", "b", "c", "d"], 0),
        ({"items": 5}, {}, ["abcde", "", "", ""], 0),
        ({"items": 0, "count": 2}, {}, ["", "", "abcde", ""], 2),
        ({"bytes": 3}, {}, ["ab", "cd", "e", ""], 2),  # a record has three bytes
        ({"items": 0, "table": "other"}, {}, ["abcde", "", "", ""], 0),
        ({"items": 1, "operation": None}, {}, ["abcde", "", "", ""], 0),
    ]:
        fault = orders.faults.short_pages(**{"operation": "GetRecords"} | fields)
        assert (await orders.pages(4, **request), fault.fired) == (pages, fired), fields
        orders.faults.clear()


async def test_pages_of_records_are_short_or_empty(autojump_clock):
    async with streaming() as orders:
        await check_pages_of_records(orders)


@pytest.mark.slow
async def test_an_upstream_has_the_same_pages(tmp_path):
    with cluster_in_thread(nodes=1, shared=True) as engine:
        async with front(engine.url, tmp_path) as running:
            await check_pages_of_records(await create_orders(running))


async def test_an_idle_shard_uses_no_count_and_a_closed_one_keeps_its_records(autojump_clock):
    async with streaming() as orders:
        fault = orders.faults.short_pages(operation="GetRecords", table="orders", items=0, count=1)
        assert (await orders.pages(2), fault.fired) == (["", ""], 0)
        await orders.put()
        disabling = {"TableName": "orders", "StreamSpecification": {"StreamEnabled": False}}
        await orders.cluster.request("UpdateTable", disabling)
        await trio.sleep(5)
        pages = await orders.pages(9)
        assert (pages[:2], fault.fired) == (["", "abcde"], 1)
        assert len(pages) < 9


async def test_pages_of_shards_are_short(autojump_clock):
    async with streaming(partitions=3) as orders:
        [shards] = await orders.shard_pages()
        orders.faults.short_pages(items=1)
        assert await orders.shard_pages() == [shards]
        fault = orders.faults.short_pages(operation="DescribeStream", items=2)
        assert (await orders.shard_pages(), fault.fired) == ([shards[:2], shards[2:]], 1)
        orders.faults.short_pages(operation="DescribeStream", bytes=1)
        assert await orders.shard_pages() == [[each] for each in shards]


async def test_only_a_page_of_records_can_be_empty(autojump_clock):
    async with cluster(nodes=1) as running:
        for operation in None, "Scan", "DescribeStream":
            with pytest.raises(InvalidFault, match="at least 1, not 0"):
                running.faults.short_pages(operation=operation, items=0)
        with pytest.raises(InvalidFault, match="at least 0, not -1"):
            running.faults.short_pages(operation="GetRecords", items=-1)


@pytest.mark.slow
async def test_a_trigger_has_all_records_when_it_has_caught_up(autojump_clock):
    seen = []

    async def handler(event):
        seen.extend(each["dynamodb"]["Keys"]["id"]["S"] for each in event["Records"])

    async with streaming() as orders:
        fault = orders.faults.short_pages(operation="GetRecords", items=0, count=50)
        trigger = await orders.cluster.trigger("orders", handler)
        await orders.put()
        await trigger.caught_up()
        assert (seen, fault.fired) == (IDS, 0)


def disturb(orders):
    orders.faults.short_pages(operation="DescribeStream", items=1)
    orders.faults.short_pages(operation="GetRecords", items=1)
    return orders.faults.short_pages(operation="GetRecords", items=0, count=6)


@pytest.mark.slow
async def test_the_client_goes_on_after_empty_pages(autojump_clock):
    async with streaming(partitions=3) as orders, connect(orders.cluster) as db:
        await orders.put()
        empty, stream = disturb(orders), db.table("orders").stream(start="oldest")
        assert sorted([(await anext(stream)).key["id"] for _ in IDS]) == IDS
        assert empty.fired == 6


@pytest.mark.slow
async def test_a_copy_goes_on_after_empty_pages(autojump_clock):
    async with streaming(partitions=3) as orders, connect(orders.cluster) as db:
        plan = CopyPlan(db, Pace(db.environment, None), 1, True, pytest.fail)
        copy = await TableCopy.open(await find_table(db, "orders"), "copy", plan, {})
        await orders.put()
        empty = disturb(orders)
        await copy.follow(lambda: True)  # it is stopped, and takes the empty pages for the end
        verdict = await copy.verify(repair=False)
        assert verdict.differing
        assert not (await copy.follow_late_changes(verdict, 30, repair=False)).differing
        assert empty.fired == 6
