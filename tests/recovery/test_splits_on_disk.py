"""A real server on disk splits tables and GSIs under concurrent writes, without a fault. No acknowledged write is missing afterward.

Each write has new keys, so a later write cannot hide a loss. The race depends on real time, so there are many splits.
"""

import itertools
from collections import defaultdict
from functools import partial

import pytest
import trio

from dynamodb.support.server import serving
from trinamo.client import Index, connect

pytestmark = pytest.mark.slow


class Writes:
    """Writes to a table and its ledger, and remembers the acknowledged keys of each."""

    def __init__(self, db, orders, ledger):
        self.db, self.orders, self.ledger = db, orders, ledger
        self.acknowledged = defaultdict(set)
        self.numbers = itertools.count()
        self.is_over = False

    def new_items(self, count):
        return [{"id": f"order {n}", "owner": f"user {n}"} for n in itertools.islice(self.numbers, count)]

    async def batch(self, count=3):
        items = self.new_items(count)
        await self.orders.batch_put(items)
        self.acknowledged[self.orders.name].update(item["id"] for item in items)

    async def transaction(self):
        items = self.new_items(2)
        async with self.db.transaction() as transaction:
            for table, item in itertools.product((self.orders, self.ledger), items):
                transaction.put(table, item)
        for table in (self.orders, self.ledger):
            self.acknowledged[table.name].update(item["id"] for item in items)

    async def repeat(self, write):
        while not self.is_over:
            await write()


async def keys(scan):
    return {item["id"] async for item in scan}


async def split_under_writes(server, db, number):
    orders, ledger = db.table(f"orders{number}"), db.table(f"ledger{number}")
    await orders.create({"id": "S"}, indexes=[Index("by-owner", {"owner": "S"})])
    await ledger.create({"id": "S"})
    writes = Writes(db, orders, ledger)
    await writes.batch(20)
    async with trio.open_nursery() as nursery:
        for write in [writes.batch] * 10 + [writes.transaction] * 2:
            nursery.start_soon(writes.repeat, write)
        index = {"index": "by-owner"} if number % 4 == 3 else {}
        await trio.to_thread.run_sync(partial(server.change, "split", table=orders.name, **index))
        writes.is_over = True
    assert await keys(orders.scan(consistent=True)) == writes.acknowledged[orders.name]
    assert await keys(ledger.scan(consistent=True)) == writes.acknowledged[ledger.name]
    assert await keys(orders.scan(index="by-owner")) == writes.acknowledged[orders.name]


@pytest.mark.soak_cases("1-24")
@pytest.mark.parametrize(("nodes", "tables"), [(1, 24), (3, 8)])
async def test_splits_on_disk_keep_every_acknowledged_write(tmp_path, nodes, tables):
    with serving("--data", str(tmp_path / "data"), "--nodes", str(nodes)) as server:
        async with connect(server.url) as db:
            for number in range(tables):
                await split_under_writes(server, db, number)
