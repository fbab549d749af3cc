"""The trading service and its stream consumer, also with concurrent requests, lost responses and a restart."""

import asyncio
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from fastapi.testclient import TestClient

from trading import Exchange, app
from trinamo.client import connect


@pytest.fixture
def web(dynamodb_url: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[TestClient]:
    monkeypatch.setenv("TRADING_DB", dynamodb_url)
    with TestClient(app) as client:
        client.post("/users/ann", json={"cash": 100})
        yield client


def buy(web: TestClient, number: int, shares: int = 1) -> Any:
    at = f"2026-11-02T10:{number:02}:00Z"
    purchase = {"id": f"t{number}", "at": at, "ticker": "AMZN", "shares": shares, "price": 2}
    return web.post("/users/ann/trades", json=purchase)


async def consume_until(url: str, shares: int) -> None:
    async with asyncio.timeout(20), connect(url) as db, asyncio.TaskGroup() as tasks:
        exchange = Exchange(db)
        consumer = tasks.create_task(exchange.follow())
        while True:
            volume = await exchange.volumes.get(ticker="AMZN", consistent=True)
            if volume is not None and volume.shares >= shares:
                break
            await asyncio.sleep(0.01)
        consumer.cancel()


def test_a_repeated_purchase_is_paid_once(web: TestClient) -> None:
    assert [buy(web, 1, shares=10).json()["cash"] for _ in range(2)] == ["80", "80"]
    assert buy(web, 1, shares=11).status_code == 409
    account, trade = web.get("/users/ann").json()
    assert (account["cash"], trade["id"]) == ("80", "t1")


def test_concurrent_purchases_cannot_overdraw_an_account(web: TestClient) -> None:
    with ThreadPoolExecutor(3) as pool:
        statuses = pool.map(lambda number: buy(web, number, shares=20).status_code, range(3))
    assert sorted(statuses) == [200, 200, 409]
    assert web.get("/users/ann").json()[0]["cash"] == "20"


def test_a_lost_response_is_no_conflict(web: TestClient, dynamodb_faults: Any) -> None:
    fault = dynamodb_faults.lost_answer(operation="TransactWriteItems", count=1)
    assert buy(web, 1).json() == {"user": "ann", "cash": "98", "version": 2}
    assert fault.fired == 1


def test_the_trades_of_a_ticker_come_in_pages(web: TestClient) -> None:
    for number in range(3):
        buy(web, number)
    first = web.get("/tickers/AMZN/trades?size=2").json()
    second = web.get("/tickers/AMZN/trades", params={"cursor": first["cursor"]}).json()
    assert [trade["id"] for trade in first["trades"]] == ["t2", "t1"]
    assert ([trade["id"] for trade in second["trades"]], second["cursor"]) == (["t0"], None)


def test_a_restarted_consumer_counts_each_trade_once(
    web: TestClient, dynamodb_url: str, dynamodb_faults: Any
) -> None:
    """The first consumer cannot save its checkpoint, so the second one gets the first trade again."""
    fault = dynamodb_faults.throttle(operation="PutItem")
    buy(web, 1, shares=3)
    asyncio.run(consume_until(dynamodb_url, 3))
    dynamodb_faults.remove(fault.id)
    buy(web, 2, shares=4)
    asyncio.run(consume_until(dynamodb_url, 4))
    assert web.get("/tickers/AMZN").json() == {"ticker": "AMZN", "shares": 7}
