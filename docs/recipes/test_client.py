"""The same program runs on Trio and asyncio, and in process, over TCP and over HTTP."""

import asyncio
from contextlib import suppress
from decimal import Decimal

import attrs
import trio

import trinamo.testing
from trinamo.client import Add, Attr, Client, ConditionalCheckFailed, Key, Set, connect


@attrs.frozen
class Order:
    user: str
    at: int
    total: Decimal
    tags: frozenset[str] = frozenset()


async def shop(db: Client) -> list[str]:
    orders = db.table("client.orders")
    await orders.create({"user": "S", "at": "N"})

    await orders.put({"user": "ann", "at": 1, "total": Decimal("9.95"), "qty": 2})
    await orders.put(Order("ann", 2, Decimal(5), frozenset({"gift"})), condition=Attr("user").missing())

    item = await orders.update(
        {"user": "ann", "at": 1},
        Set("qty", Attr("qty") - 1),
        Add("sold", 1),
        condition=Attr("qty") > 0,
    )
    assert item["qty"] == 1

    with suppress(ConditionalCheckFailed):
        await orders.delete({"user": "ann", "at": 1}, condition=Attr("qty") == 0)

    recent = orders.query((Key("user") == "ann") & (Key("at") >= 1), descending=True, into=Order)
    found = [f"{order.at}: {order.total}" async for order in recent]
    await orders.drop()
    return found


EXPECTED = ["2: 5", "1: 9.95"]


def test_in_process():
    async def main():
        async with trinamo.testing.cluster() as cluster, connect(cluster) as db:
            return await shop(db)

    assert trio.run(main) == EXPECTED


def test_over_tcp_and_http_on_asyncio():
    async def main(target):
        async with connect(target) as db:
            return await shop(db)

    with trinamo.testing.cluster_in_thread() as cluster:
        assert asyncio.run(main(cluster.tcp_url)) == EXPECTED
        assert asyncio.run(main(cluster.url)) == EXPECTED
