"""The shop, also when the database loses a leader."""

import asyncio
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any

import pytest

from shop import Customer, EmailTaken, NotOpen, Order, Shop
from trinamo.client import Client

ANN = Customer("ann@example.com", "Ann")
ORDERS = [
    Order(ANN.email, datetime(2026, 11, 1, 10, tzinfo=UTC), "a", Decimal("9.95")),
    Order(ANN.email, datetime(2026, 11, 3, 9, 30, tzinfo=UTC), "b", Decimal(5)),
]


def run(db: Client, work: Any) -> None:
    async def main() -> None:
        shop = Shop(db)
        await shop.make_table()
        await shop.sign_up(ANN)
        for order in ORDERS:
            await shop.place(order)
        await work(shop)

    asyncio.run(main())


def test_one_query_reads_a_customer_with_all_orders(dynamodb: Client) -> None:
    async def work(shop: Shop) -> None:
        assert await shop.history(ANN.email) == [*ORDERS, ANN]

    run(dynamodb, work)


def test_two_customers_cannot_have_the_same_address(dynamodb: Client) -> None:
    async def work(shop: Shop) -> None:
        with pytest.raises(EmailTaken):
            await shop.sign_up(Customer(ANN.email, "Another"))
        assert ANN in await shop.history(ANN.email)

    run(dynamodb, work)


def test_an_order_is_shipped_once(dynamodb: Client) -> None:
    async def work(shop: Shop) -> None:
        assert [order.id async for order in shop.to_ship()] == ["b", "a"]
        await shop.ship(ORDERS[1])
        with pytest.raises(NotOpen):
            await shop.ship(ORDERS[1])
        assert [order.id async for order in shop.to_ship()] == ["a"]

    run(dynamodb, work)


def test_orders_are_shipped_although_a_leader_is_lost(dynamodb: Client, dynamodb_cluster: Any) -> None:
    async def work(shop: Shop) -> None:
        dynamodb_cluster.faults.crash("n1")
        await shop.ship(ORDERS[0])
        assert [order.id async for order in shop.to_ship()] == ["b"]

    run(dynamodb, work)
