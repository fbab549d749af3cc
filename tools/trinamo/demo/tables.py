"""The tables of the trading service, and their items."""

from contextlib import suppress
from dataclasses import dataclass
from decimal import Decimal
from typing import Final

from trinamo.client import Client, Index, ResourceInUse

TRADES: Final = "trades"
BY_TICKER: Final = "by-ticker"
TOTALS: Final = "totals"
COUNTED: Final = "trades_counted"  # has the key of each trade that the totals include


@dataclass(frozen=True)
class Trade:
    """An item of `trades`. The time is in UTC and ISO 8601, so it sorts as text."""

    user: str
    time: str
    ticker: str
    shares: int
    price: Decimal


@dataclass(frozen=True)
class Total:
    """An item of `totals`. The volume is the number of shares traded."""

    ticker: str
    trades: int
    volume: int


async def create_tables(db: Client) -> None:
    """Create the tables that do not exist yet, and wait until all are active."""
    by_ticker = Index(BY_TICKER, {"ticker": "S", "time": "S"})
    with suppress(ResourceInUse):
        await db.table(TRADES).create({"user": "S", "time": "S"}, indexes=[by_ticker], stream="new")
    with suppress(ResourceInUse):
        await db.table(TOTALS).create({"ticker": "S"})
    with suppress(ResourceInUse):
        await db.table(COUNTED).create({"user": "S", "time": "S"})
    for name in TRADES, TOTALS, COUNTED:
        await db.table(name).wait_until_active()


async def stored_keys(db: Client, name: str) -> set[tuple[str, str]]:
    """Return the user and time of each item in `trades` or `trades_counted`."""
    return {(item["user"], item["time"]) async for item in db.table(name).scan(consistent=True)}
