"""A batch may repeat a key or an item, but two different items cannot have one key."""

from decimal import Decimal

import pytest

import trinamo.testing
from trinamo.client import connect
from trinamo.client.errors import ValidationError


@pytest.fixture
async def clients(autojump_clock):
    """The first client knows the key of the table, and the second does not."""
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db, connect(cluster) as other:
        yield db, other


@pytest.mark.parametrize(
    ("kind", "keys"),
    [
        ("S", ["a", "b", "a"]),
        ("N", [10, 2, Decimal("1.00E+1")]),
        ("N", [Decimal("1.5"), 2, Decimal("1.50")]),
        ("B", [b"a", b"b", bytearray(b"a")]),
    ],
)
async def test_a_repeated_key_or_item_counts_once(autojump_clock, clients, kind, keys):
    await clients[0].table("scores").create({"game": "S", "player": kind})
    for db in clients:
        table = db.table("scores")
        many = [{"game": "go", "player": key} for key in keys * 10]
        await table.batch_put({**key, "moves": [{1, 2}, {"N": "x"}]} for key in many)
        assert len(await table.batch_get([*many, {"player": keys[0], "game": "go"}], consistent=True)) == 2
        await table.batch_delete(many)
        assert await table.batch_get(many, consistent=True) == []


@pytest.mark.parametrize(("first", "second"), [(1, 2), (1, True), (1, "1"), ([1, 2], [2, 1])])
async def test_different_items_with_one_key_are_rejected(autojump_clock, clients, first, second):
    await clients[0].table("scores").create({"player": "S"})
    for db in clients:
        with pytest.raises(ValidationError, match="duplicates"):
            await db.table("scores").batch_put({"player": "ann", "score": each} for each in (first, second))
        assert await db.table("scores").scan().all() == []


async def test_a_known_key_rejects_the_whole_batch_first(autojump_clock, clients):
    table = clients[0].table("scores")
    await table.create({"player": "N"})
    with pytest.raises(ValidationError, match=r"items 0 and 40 have the same player.*dict by key"):
        await table.batch_put({"player": score % 40, "score": score} for score in range(41))
    assert await table.scan().all() == []


async def test_the_key_of_a_replaced_table_rejects_nothing(autojump_clock, clients):
    table, replaced = (db.table("scores") for db in clients)
    await table.create({"player": "S"})
    await replaced.drop()
    await replaced.create({"player": "S", "round": "N"})
    await table.batch_put({"player": "ann", "round": each} for each in range(2))
    assert await table.scan().count() == 2
