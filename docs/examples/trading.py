"""A trading service in one table, with FastAPI on asyncio. A stream consumer keeps the volume of each ticker.

    pk               sk                   gpk              gsk
    USER#<user>      ACCOUNT
    USER#<user>      TRADE#<id>           TICKER#<ticker>  <at>
    TICKER#<ticker>  VOLUME
    TICKER#<ticker>  COUNTED#<user>#<id>
    CONSUMER#<name>  CHECKPOINT

Run the service with `uvicorn trading:app`, with any number of workers, and one consumer with `python trading.py`.
The environment variable `TRADING_DB` names the database: `http://127.0.0.1:8000` on a laptop, `aws://eu-west-1` in production.
"""

import asyncio
import os
import random
import time
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from datetime import datetime
from decimal import Decimal
from typing import Annotated

from fastapi import Depends, FastAPI, HTTPException, Query, Request
from pydantic import AwareDatetime, BaseModel, Field, PositiveInt

from trinamo.client import (
    Add,
    Client,
    ConditionalCheckFailed,
    Index,
    TransactionCanceled,
    VersionConflict,
    connect,
)

BUSY_S_MAX = 20
Money = Annotated[Decimal, Field(gt=0, max_digits=15, decimal_places=2)]


@dataclass(frozen=True)
class Account:
    user: str
    cash: Decimal
    version: int = 0


@dataclass(frozen=True)
class Trade:
    user: str
    id: str
    at: datetime
    ticker: str
    shares: int
    price: Decimal


@dataclass(frozen=True)
class Volume:
    ticker: str
    shares: int = 0


@dataclass(frozen=True)
class Counted:
    """Records that a trade is part of its ticker's volume."""

    ticker: str
    user: str
    id: str


@dataclass(frozen=True)
class Checkpoint:
    name: str
    position: str = "oldest"
    version: int = 0


class Exchange:
    def __init__(self, db: Client) -> None:
        self.db = db
        self.table = table = db.table("trading")
        self.accounts = table.entity(Account, key={"pk": "USER#{user}", "sk": "ACCOUNT"}, version="version")
        self.trades = table.entity(
            Trade,
            key={"pk": "USER#{user}", "sk": "TRADE#{id}"},
            indexes={"by-ticker": {"gpk": "TICKER#{ticker}", "gsk": "{at}"}},
        )
        self.volumes = table.entity(Volume, key={"pk": "TICKER#{ticker}", "sk": "VOLUME"})
        self.counted = table.entity(Counted, key={"pk": "TICKER#{ticker}", "sk": "COUNTED#{user}#{id}"})
        self.checkpoints = table.entity(
            Checkpoint, key={"pk": "CONSUMER#{name}", "sk": "CHECKPOINT"}, version="version"
        )

    async def make_table(self) -> None:
        by_ticker = Index("by-ticker", {"gpk": "S", "gsk": "S"})
        await self.table.create({"pk": "S", "sk": "S"}, indexes=[by_ticker], stream="new")

    async def buy(self, trade: Trade) -> Account:
        """Pay for a trade and record it, once. Raises `VersionConflict` if the account changes meanwhile."""
        account, earlier = await self.db.transact_get(
            (self.accounts, {"user": trade.user}), (self.trades, trade)
        )
        if account is None:
            raise HTTPException(404, "no such account")
        if earlier == trade:
            return account  # the request was repeated
        if earlier is not None:
            raise HTTPException(409, "another trade has this id")
        cost = trade.shares * trade.price
        if cost > account.cash:
            raise HTTPException(409, "not enough cash")
        async with self.db.transaction() as t:
            account = t.put(self.accounts, replace(account, cash=account.cash - cost))
            t.create(self.trades, trade)
        return account

    async def follow(self) -> None:
        """Count trades until canceled, starting at the last checkpoint. A second consumer causes a `VersionConflict`."""
        saved = await self.checkpoints.get(name="volumes", consistent=True) or Checkpoint("volumes")
        stream = self.trades.stream(start=saved.position, poll_s=0.2)
        async for change in stream:
            if change.kind == "insert" and change.new is not None:
                await self.count(change.new)
            saved = await self.checkpoints.put(replace(saved, position=stream.checkpoint))

    async def count(self, trade: Trade) -> None:
        """Add a trade to its ticker's volume, unless it was counted before a restart."""
        try:
            async with self.db.transaction() as t:
                t.create(self.counted, Counted(trade.ticker, trade.user, trade.id))
                t.update(self.volumes, {"ticker": trade.ticker}, Add("shares", trade.shares), upsert=True)
        except TransactionCanceled as canceled:
            if not isinstance(canceled.reasons[0], ConditionalCheckFailed):
                raise


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncGenerator[None, None]:
    async with connect(os.environ["TRADING_DB"]) as db:
        app.state.exchange = exchange = Exchange(db)
        if not await exchange.table.exists():
            await exchange.make_table()
        yield


async def _exchange(request: Request) -> Exchange:
    exchange: Exchange = request.app.state.exchange
    return exchange


app = FastAPI(lifespan=lifespan)
TheExchange = Annotated[Exchange, Depends(_exchange)]


class Opening(BaseModel):
    cash: Money


class Purchase(BaseModel):
    """The caller chooses the id, which makes the request safe to repeat."""

    id: str = Field(max_length=64)
    at: AwareDatetime
    ticker: str = Field(max_length=8)
    shares: PositiveInt
    price: Money


class TradePage(BaseModel):
    trades: list[Trade]
    cursor: str | None


@app.post("/users/{user}")
async def open_account(user: str, opening: Opening, exchange: TheExchange) -> Account:
    try:
        async with exchange.db.transaction() as t:  # unlike a conditional put, it survives a lost response
            return t.create(exchange.accounts, Account(user, opening.cash))
    except TransactionCanceled:
        raise HTTPException(409, "the account exists") from None


@app.get("/users/{user}")
async def statement(user: str, exchange: TheExchange) -> list[Account | Trade]:
    return await (exchange.accounts | exchange.trades).query(user=user, consistent=True).all()


@app.post("/users/{user}/trades")
async def buy(user: str, purchase: Purchase, exchange: TheExchange) -> Account:
    deadline, pause = time.monotonic() + BUSY_S_MAX, 0.05
    while time.monotonic() < deadline:
        try:
            return await exchange.buy(Trade(user, **purchase.model_dump()))
        except VersionConflict:
            await asyncio.sleep(random.uniform(0, pause))
            pause = min(2 * pause, 1)
    raise HTTPException(503, "the account is busy; repeat the request")


@app.get("/tickers/{ticker}/trades")
async def latest_trades(
    ticker: str,
    exchange: TheExchange,
    cursor: str | None = None,
    size: Annotated[int, Query(ge=1, le=100)] = 20,
) -> TradePage:
    latest = exchange.trades.index("by-ticker").query(ticker=ticker, descending=True)
    try:
        page = await latest.page(size, start=cursor)
    except ValueError:
        raise HTTPException(422, "that is not a cursor") from None
    return TradePage(trades=page.items, cursor=page.token)


@app.get("/tickers/{ticker}")
async def volume(ticker: str, exchange: TheExchange) -> Volume:
    return await exchange.volumes.get(ticker=ticker, consistent=True) or Volume(ticker)


async def consume(target: str) -> None:
    async with connect(target) as db:
        await Exchange(db).follow()


if __name__ == "__main__":
    asyncio.run(consume(os.environ["TRADING_DB"]))
