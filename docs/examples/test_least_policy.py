"""Each example passes under its least policy, and fails when any one action is taken from that."""

from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any

import boto3
import pytest
import trio
from fastapi.testclient import TestClient

import async_inventory
import inventory
import service
import totals
import trading
from notes import Note, edit
from shop import Customer, Order, Shop
from trinamo.client import Client, connect
from trinamo.testing import ThreadCluster, cluster_in_thread

KEYS = {"aws_access_key_id": "test", "aws_secret_access_key": "test"}


async def run_shop(db: Client) -> None:
    order = Order("ann@example.com", datetime(2026, 11, 1, tzinfo=UTC), "a", Decimal(5))
    shop = Shop(db)
    await shop.make_table()
    await shop.sign_up(Customer("ann@example.com", "Ann"))
    await shop.place(order)
    assert await shop.to_ship().all() == [order]
    await shop.ship(order)


async def run_trading(db: Client) -> None:
    exchange = trading.Exchange(db)
    await exchange.make_table()
    await exchange.accounts.create(trading.Account("ann", Decimal(10)))
    await exchange.buy(trading.Trade("ann", "a", datetime(2026, 11, 1, tzinfo=UTC), "ABC", 3, Decimal(2)))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(exchange.follow)
        while await exchange.checkpoints.get(name="volumes") is None:
            await trio.lowlevel.checkpoint()
        nursery.cancel_scope.cancel()


async def fill_stock(db: Client) -> None:
    await db.table("orders").create({"id": "S"})
    await db.table("stock").create({"sku": "S"})
    await db.table("stock").put({"sku": "tea", "left": 5})


async def run_async_inventory(db: Client) -> None:
    await fill_stock(db)
    await async_inventory.place(db, "a", {"tea": 2})
    await async_inventory.cancel(db, "a")


async def run_totals(db: Client) -> None:
    await totals.make_tables(db)
    await db.table(totals.TRADES).put({"user": "ann", "at": 1, "ticker": "ABC", "shares": 3})
    async with trio.open_nursery() as nursery:
        await nursery.start(totals.follow, db)
        while await db.table(totals.TOTALS).get({"ticker": "*"}) is None:
            await trio.lowlevel.checkpoint()
        nursery.cancel_scope.cancel()


def with_client(run: Callable[[Client], Any]) -> Callable[[str], None]:
    async def main(url: str) -> None:
        async with connect(url) as db:
            await run(db)

    return lambda url: trio.run(main, url)


def run_inventory(url: str) -> None:
    with_client(fill_stock)(url)
    db = boto3.resource("dynamodb", "us-east-1", endpoint_url=url, **KEYS).meta.client
    inventory.place(db, "a", {"tea": 2})
    inventory.cancel(db, "a")


def run_service(_: str) -> None:
    with TestClient(service.app) as web:
        web.post("/accounts/ann/deposits", json={"cents": 500, "id": "d1"})
        assert web.get("/accounts/ann").json() == {"cents": 500}


def run_notes(_: str) -> None:
    Note.create_table(wait=True)
    Note("ann", "a", text="first", tag="work").save()
    edit(Note.get("ann", "a"), "second")
    assert [note.title for note in Note.by_tag.query("work")] == ["a"]


EXAMPLES = {
    "shop": with_client(run_shop),
    "trading": with_client(run_trading),
    "inventory": run_inventory,
    "async_inventory": with_client(run_async_inventory),
    "totals": with_client(run_totals),
    "service": run_service,
    "notes": run_notes,
}


@pytest.fixture(scope="module")
def cluster() -> Iterator[ThreadCluster]:
    with cluster_in_thread(nodes=1, shared=True) as running, pytest.MonkeyPatch.context() as patch:
        patch.setenv("ACCOUNTS_DB", running.url)
        for name, value in {"host": running.url, **KEYS}.items():
            patch.setattr(Note.Meta, name, value, raising=False)
        patch.setattr(Note, "_connection", None)
        yield running


def without_one_action(policy: dict[str, Any]) -> Iterator[dict[str, Any]]:
    for statement in policy["Statement"]:
        others = [each for each in policy["Statement"] if each is not statement]
        for action in statement["Action"]:
            rest = [each for each in statement["Action"] if each != action]
            yield {**policy, "Statement": [*others, {**statement, "Action": rest}] if rest else others}


def text_of(error: BaseException) -> str:
    return " ".join(map(text_of, error.exceptions)) if isinstance(error, BaseExceptionGroup) else str(error)


@pytest.mark.parametrize("run", EXAMPLES.values(), ids=EXAMPLES)
def test_an_example_needs_exactly_its_least_policy(
    cluster: ThreadCluster, run: Callable[[str], None]
) -> None:
    def run_under(policy: dict[str, Any]) -> None:
        cluster.reset()
        with cluster.acting_as(policy):
            run(cluster.url)

    cluster.reset()
    run(cluster.url)
    least = cluster.least_policy()
    run_under(least)
    for smaller in without_one_action(least):
        with pytest.raises(Exception) as raised:  # each library has its own
            run_under(smaller)
        assert "not authorized" in text_of(raised.value)
