"""A stream consumer on Trio. It follows a table of trades, and keeps the total of each ticker.

After a restart it continues at its last checkpoint, so it gets some trades again. To count them only once, each total remembers
the last trade of every user. That is enough if each user's trades are written in the order of `at`.
"""

from contextlib import suppress
from typing import Any

import trio

from trinamo.client import Attr, Client, ConditionalCheckFailed, OutcomeUnknown, Set, connect

TRADES, TOTALS = "trades", "totals"


async def make_tables(db: Client) -> None:
    await db.table(TRADES).create({"user": "S", "at": "N"}, stream="new")
    await db.table(TOTALS).create({"ticker": "S"})


async def follow(db: Client, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
    """Count trades until cancelled, starting at the last checkpoint."""
    totals = db.table(TOTALS)
    state = await totals.get({"ticker": "*"}, consistent=True)
    stream = db.table(TRADES).stream(start=state["checkpoint"] if state else "oldest", poll_s=0.05)
    task_status.started()
    async for change in stream:
        if change.kind == "insert":
            while True:
                with suppress(OutcomeUnknown):  # counting a trade again has no effect
                    await _count(db, change.new)
                    break
        await totals.put({"ticker": "*", "checkpoint": stream.checkpoint})


async def _count(db: Client, trade: Any) -> None:
    """Add a trade to its total, unless it was counted before."""
    seen = Attr("seen")[trade["user"]]
    totals, key = db.table(TOTALS), {"ticker": trade["ticker"]}
    with suppress(ConditionalCheckFailed):  # the total exists
        await totals.put({**key, "shares": 0, "seen": {}}, condition=Attr("ticker").missing())
    with suppress(ConditionalCheckFailed):  # the trade was counted before a restart
        await totals.update(
            key,
            Set("shares", Attr("shares") + trade["shares"]),
            Set(seen, trade["at"]),
            condition=seen.missing() | (seen < trade["at"]),
        )


async def main(target: str) -> None:
    async with connect(target) as db:
        await follow(db)


if __name__ == "__main__":
    trio.run(main, "http://127.0.0.1:8000")
