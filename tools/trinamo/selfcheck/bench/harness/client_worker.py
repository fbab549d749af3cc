"""A program that makes calls with one async client, and reports its own CPU time: `python -P FILE CLIENT URL`.

It reads lines `STEP COUNT`. For each, it prints the CPU seconds of COUNT sequential calls, or "-" if the client has no
such step. It imports nothing of the benchmarks, so that it runs in the environment of a peer or of another checkout.
"""

import asyncio
import dataclasses
import importlib.util
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any, Final

TABLE: Final = "trades"
QUERIED: Final = 100
KEY: Final = {"user": "ann", "at": 0}
STEPS: Final = (
    "GetItem",
    "PutItem",
    "Query of 100 dicts",
    "Query of 100 dataclasses",
    "Query of 100 entities",
    "Query of 100 pydantic models with converters and a validator",
)

Steps = tuple[Callable[[], Awaitable[Any]], ...]
"""In the order of `STEPS`. Each returns what it has read."""


@dataclasses.dataclass
class Trade:
    user: str
    at: int
    ticker: str
    shares: int
    price: Decimal
    is_open: bool
    tags: list[str]


def trade(at: int) -> dict[str, Any]:
    return dataclasses.asdict(Trade("ann", at, "AMZN", 10 + at, Decimal("187.25"), True, ["limit", "day"]))


ITEM: Final = trade(0)


@asynccontextmanager
async def trinamo(url: str) -> AsyncIterator[Steps]:
    from trinamo.client import Key, connect

    async with connect(url) as db:
        table = db.table(TABLE)
        if not await table.exists():
            await table.create({"user": "S", "at": "N"})
            await table.batch_put(trade(at) for at in range(QUERIED))
        steps: Steps = (
            lambda: table.get(KEY),
            lambda: table.put(ITEM),
            lambda: table.query(Key("user") == "ann").all(),
            lambda: table.query(Key("user") == "ann", into=Trade).all(),
        )
        if hasattr(table, "entity"):  # since 0.6.0
            trades = await _entities(db.table("single"))
            steps += (lambda: trades.query(user="ann").all(),)
            if all(map(importlib.util.find_spec, ("pydantic", "trinamo.client.formats"))):
                steps += (await _query_of_models(db),)
        yield steps


async def _query_of_models(db: Any) -> Callable[[], Awaitable[Any]]:
    """Return a checked query for models whose three times pass a converter and a "before" validator."""
    import pydantic

    from trinamo.client import Key, formats

    class Order(pydantic.BaseModel):
        user: str
        at: int
        placed: datetime
        filled: datetime
        settled: datetime

        @pydantic.model_validator(mode="before")
        @classmethod
        def with_user(cls, given: Any) -> Any:
            return {"user": "guest", **given}

    times = (datetime(2026, 5, 4, tzinfo=UTC) + timedelta(hours=at) for at in range(QUERIED))
    orders = [Order(user="ann", at=at, placed=t, filled=t, settled=t) for at, t in enumerate(times)]
    table = db.table("orders", converters={datetime: formats.JavaScriptDate})
    if not await table.exists():
        await table.create({"user": "S", "at": "N"})
        await table.batch_put(orders)
    assert await table.query(Key("user") == "ann", into=Order).all() == orders
    return lambda: table.query(Key("user") == "ann", into=Order).all()


async def _entities(table: Any) -> Any:
    """Return the trades of a single-table design, with derived keys for the table and a GSI."""
    from trinamo.client import Index

    trades = table.entity(
        Trade,
        key={"pk": "USER#{user}", "sk": "TRADE#{at}"},
        indexes={"by-ticker": {"gpk": "TICKER#{ticker}", "gsk": "{at}"}},
    )
    if not await table.exists():
        await table.create({"pk": "S", "sk": "S"}, indexes=[Index("by-ticker", {"gpk": "S", "gsk": "S"})])
        await trades.batch_put(Trade(**trade(at)) for at in range(QUERIED))
    return trades


@asynccontextmanager
async def aiodynamo(url: str) -> AsyncIterator[Steps]:
    aiohttp, yarl = importlib.import_module("aiohttp"), importlib.import_module("yarl")
    client, credentials, expressions, http = (
        importlib.import_module(f"aiodynamo.{name}")
        for name in ("client", "credentials", "expressions", "http.aiohttp")
    )
    async with aiohttp.ClientSession() as session:
        table = client.Client(
            http.AIOHTTP(session),
            credentials.StaticCredentials(credentials.Key("bench", "bench")),
            "us-east-1",
            endpoint=yarl.URL(url),
            numeric_type=Decimal,  # exact, like the others; its default is float
        ).table(TABLE)

        async def query() -> list[Any]:
            return [item async for item in table.query(expressions.HashKey("user", "ann"))]

        yield (lambda: table.get_item(KEY), lambda: table.put_item(ITEM), query)


@asynccontextmanager
async def aioboto3(url: str) -> AsyncIterator[Steps]:
    conditions = importlib.import_module("boto3.dynamodb.conditions")
    async with importlib.import_module("aioboto3").Session().resource("dynamodb", endpoint_url=url) as db:
        table = await db.Table(TABLE)

        async def get() -> Any:
            return (await table.get_item(Key=KEY))["Item"]

        async def query() -> Any:
            return (await table.query(KeyConditionExpression=conditions.Key("user").eq("ann")))["Items"]

        yield (get, lambda: table.put_item(Item=ITEM), query)


async def check(steps: Steps) -> None:
    """Check that the client reads what the others read."""
    get, put, query, *typed = steps
    items = [trade(at) for at in range(QUERIED)]
    await put()
    assert await get() == ITEM
    assert await query() == items
    for each in typed[:2]:  # the pydantic models have other items
        assert await each() == [Trade(**item) for item in items]


async def serve(client: str, url: str) -> None:
    async with {"trinamo": trinamo, "aiodynamo": aiodynamo, "aioboto3": aioboto3}[client](url) as steps:
        await check(steps)
        print("ready", flush=True)
        for line in sys.stdin:
            step, count = map(int, line.split())
            begun = time.process_time()
            for _ in range(count if step < len(steps) else 0):
                await steps[step]()
            print(time.process_time() - begun if step < len(steps) else "-", flush=True)


if __name__ == "__main__":
    asyncio.run(serve(*sys.argv[1:]))
