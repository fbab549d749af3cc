"""A bank keeps its total under a cut, a split and a crash. It needs pytest-trio."""

import random

import pytest
import trio

import trinamo.testing
from trinamo.client import Add, Attr, ClientError, connect


async def teller(db, name, history, closed):
    rng = random.Random(name)
    while not closed.is_set():
        (source, target), amount = rng.sample(range(8), 2), rng.randint(1, 50)
        try:
            async with db.transaction() as t:
                t.update("bank", {"id": source}, Add("cash", -amount), condition=Attr("cash") >= amount)
                t.update("bank", {"id": target}, Add("cash", amount))
            history.append((name, source, target, amount, "paid"))
        except ClientError as error:
            history.append((name, source, target, amount, type(error).__name__))
        await trio.sleep(0.1)


async def run_bank(**options):
    history, closed = [], trio.Event()
    async with trinamo.testing.cluster(partitions=2, **options) as cluster, connect(cluster) as db:
        await db.table("bank").create({"id": "N"})
        await db.table("bank").batch_put({"id": number, "cash": 100} for number in range(8))
        async with connect(cluster.via("n3")) as branch, trio.open_nursery() as nursery:
            for name, client in enumerate([db, db, branch]):
                nursery.start_soon(teller, client, name, history, closed)
            await trio.sleep(0.5)
            cut = cluster.faults.isolate("n1")
            await cluster.split("bank", {"id": 4})
            cluster.faults.remove(cut)
            await cluster.faults.crash("n2")
            await trio.sleep(2)
            await cluster.faults.restart("n2")
            closed.set()
        while (await cluster.transactions())["count"]:  # noqa: ASYNC110
            await trio.sleep(0.5)  # the nodes finish interrupted transactions
        balances = [item["cash"] for item in await db.table("bank").scan(consistent=True).all()]
    assert sum(balances) == 800
    assert balances != [100] * 8
    return history, balances


@pytest.mark.trio
async def test_over_tcp():
    await run_bank(transport="tcp")


@pytest.mark.trio
async def test_with_a_seed(autojump_clock):
    await run_bank(seed=1)
