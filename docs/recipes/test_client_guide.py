"""The examples that follow the first program of docs/client/guide.md."""

import asyncio
from dataclasses import dataclass
from decimal import Decimal

from trinamo.client import Add, Attr, Index, Key, Set, open_client


@dataclass
class Order:
    user: str
    number: int
    status: str
    total: Decimal


async def use_a_plain_table(db):
    orders = db.table("orders")
    by_status = Index("by-status", {"status": "S", "number": "N"})
    await orders.create({"user": "S", "number": "N"}, indexes=[by_status])
    await orders.put({"user": "ann", "number": 1, "status": "open", "total": Decimal("9.95")})

    order = Order("ann", 2, "open", Decimal(5))
    await orders.put(order, condition=Attr("user").missing())

    assert await orders.get({"user": "ann", "number": 2}, into=Order, consistent=True) == order
    assert await orders.get({"user": "bob", "number": 1}) is None

    item = await orders.update(
        {"user": "ann", "number": 1},
        Set("status", "paid"),
        Add("total", 2),
        condition=Attr("status") == "open",
    )
    assert item["total"] == Decimal("11.95")

    key_condition = (Key("user") == "ann") & (Key("number") >= 1)
    newest_first = orders.query(key_condition, descending=True, consistent=True)
    assert [item["number"] async for item in newest_first] == [2, 1]

    open_orders = await orders.query(Key("status") == "open", index="by-status", into=Order).all()

    first = await orders.query(Key("user") == "ann", consistent=True).page(1)
    second = await orders.query(Key("user") == "ann", consistent=True).page(1, start=first.token)
    assert [item["number"] for item in first.items + second.items] == [1, 2]

    async with db.transaction() as t:
        t.delete(orders, {"user": "ann", "number": 2}, condition=Attr("status") == "open")
        t.put(orders, Order("bob", 1, "open", Decimal(5)))
    keys = {(item["user"], item["number"]) async for item in orders.scan(consistent=True)}
    assert keys == {("ann", 1), ("bob", 1)}
    return open_orders


@dataclass
class Account:
    user: str
    cash: Decimal
    version: int = 0


async def use_entities(db):
    shop = db.table("shop")
    await shop.create({"pk": "S", "sk": "S"})
    accounts = shop.entity(Account, key={"pk": "USER#{user}", "sk": "ACCOUNT"}, version="version")
    purchases = shop.entity(Order, key={"pk": "USER#{user}", "sk": "ORDER#{number}"})

    account = await accounts.create(Account("ann", Decimal(100)))
    purchase = Order("ann", 1, "paid", Decimal(30))
    async with db.transaction() as t:  # raises VersionConflict if the account has changed
        t.update(accounts, account, Add("cash", -purchase.total))
        t.put(purchases, purchase)

    account = await accounts.get(user="ann", consistent=True)
    assert account.cash == 70
    assert await (accounts | purchases).query(user="ann", consistent=True).all() == [account, purchase]


def test_a_plain_table(dynamodb):
    open_orders = asyncio.run(use_a_plain_table(dynamodb))
    assert open_orders == [Order("ann", 2, "open", Decimal(5))]  # in settled mode, a GSI does not lag


def test_entities(dynamodb):
    asyncio.run(use_entities(dynamodb))


def test_a_client_stays_open_until_it_is_closed(dynamodb_url):
    with asyncio.Runner() as runner:
        db = runner.run(open_client(dynamodb_url))
        assert not runner.run(db.table("orders").exists())
        runner.run(db.aclose())
