"""The embedded cluster, the owned client and the entities of docs/client/guide.md."""

import asyncio
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from decimal import Decimal

import trinamo.testing
from trinamo.client import Client, Index, Key, connect, open_client


@dataclass
class Account:
    user: str
    cash: Decimal
    version: int = 0


async def main() -> None:
    async with trinamo.testing.cluster() as cluster, connect(cluster) as db:
        accounts = db.table("accounts")
        await accounts.create({"user": "S"})
        await accounts.put(Account("ann", Decimal(100)))
        assert await accounts.get({"user": "ann"}, into=Account) == Account("ann", Decimal(100))


@dataclass
class Trade:
    user: str
    at: datetime
    id: str
    ticker: str
    cost: Decimal


async def buy(db: Client, trade: Trade, monday: datetime, cursor: str | None) -> None:
    table = db.table("trading")
    await table.create({"pk": "S", "sk": "S"}, indexes=[Index("by-ticker", {"gpk": "S", "gsk": "S"})])
    accounts = table.entity(Account, key={"pk": "USER#{user}", "sk": "ACCOUNT"}, version="version")
    trades = table.entity(
        Trade,
        key={"pk": "USER#{user}", "sk": "TRADE#{at}#{id}"},
        indexes={"by-ticker": {"gpk": "TICKER#{ticker}", "gsk": "{at}"}},
    )

    account = await accounts.create(Account("ann", Decimal(100)))
    async with db.transaction() as t:  # raises VersionConflict if the account has changed
        t.put(accounts, replace(account, cash=account.cash - trade.cost))
        t.put(trades, trade)

    account_now = await accounts.get(user="ann")  # Account | None
    this_week = await trades.query(Key("at") >= monday, user="ann").all()
    everything = await (accounts | trades).query(user="ann").all()  # list[Account | Trade]
    page = await trades.index("by-ticker").query(ticker="AMZN").page(20, start=cursor)

    assert account_now == Account("ann", Decimal(70), version=2)
    assert everything == [account_now, trade]
    assert this_week == page.items == [trade]


def test_embedded_cluster():
    asyncio.run(main())


def test_entities(dynamodb):
    monday = datetime(2026, 11, 2, tzinfo=UTC)
    asyncio.run(buy(dynamodb, Trade("ann", monday, "a", "AMZN", Decimal(30)), monday, None))


class Bank:
    async def open(self, target) -> None:
        self.db = await open_client(target)
        self.accounts = self.db.table("accounts")

    async def close(self) -> None:
        await self.db.aclose()


def test_an_object_owns_a_client(dynamodb_url) -> None:
    bank = Bank()
    with asyncio.Runner() as runner:
        runner.run(bank.open(dynamodb_url))
        assert not runner.run(bank.accounts.exists())
        runner.run(bank.close())
