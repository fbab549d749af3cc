"""The stream handler, which keeps the volume of each ticker.

A handler can get a trade twice: after a restart, or when it repeats a write whose response was lost. So one transaction
both adds the trade to its total and records its key. A second delivery finds the key, and changes nothing.
"""

from functools import partial
from typing import Final

from trinamo.client import (
    Add,
    Attr,
    CannotLoad,
    Client,
    ConditionalCheckFailed,
    ResourceNotFound,
    Stream,
    TransactionCanceled,
)
from trinamo.client.errors import ExpiredIterator, TrimmedData
from trinamo.demo.outages import Report, keep_trying
from trinamo.demo.tables import COUNTED, TOTALS, TRADES, Trade, stored_keys

POLL_S: Final = 0.5


async def count_once(db: Client, trade: Trade) -> None:
    """Add a trade to the total of its ticker, unless it was counted before."""
    key = {"user": trade.user, "time": trade.time}
    try:
        async with db.transaction() as writes:
            writes.put(COUNTED, key, condition=Attr("user").missing())
            writes.update(TOTALS, {"ticker": trade.ticker}, Add("trades", 1), Add("volume", trade.shares))
    except TransactionCanceled as error:
        was_counted = any(isinstance(reason, ConditionalCheckFailed) for reason in error.reasons)
        if not was_counted:
            raise


async def keep_totals(db: Client, report: Report) -> None:
    """Count each new trade until the stream is disabled. A trade is final, so edits and deletes do not count."""
    stream = await keep_trying(partial(_catch_up, db, report), report)
    while True:
        try:
            changes = await keep_trying(stream.next_changes, report)
        except CannotLoad as error:
            report(f"skipped the item {stream.skip().key}, which is not a trade: {error}")
            continue
        except TrimmedData, ResourceNotFound, ExpiredIterator:  # as after advances of the clock
            stream = await keep_trying(partial(_catch_up, db, report), report)
            report("the handler lost its place in the stream, and has caught up from the table")
            continue
        except StopAsyncIteration:
            report(f"the stream of {TRADES} has ended, so the totals no longer change")
            return
        for change in changes:
            if change.kind == "insert" and change.new is not None:
                await keep_trying(partial(count_once, db, change.new), report)


async def _catch_up(db: Client, report: Report) -> Stream[Trade]:
    """Count the stored trades, and return a stream with all later ones. The two may overlap."""
    trades = db.table(TRADES)
    stream = trades.stream(start="latest", poll_s=POLL_S, into=Trade)
    await stream.begin()
    for user, time in sorted(await stored_keys(db, TRADES) - await stored_keys(db, COUNTED)):
        key = {"user": user, "time": time}
        try:
            if trade := await trades.get(key, consistent=True, into=Trade):
                await count_once(db, trade)
        except CannotLoad as error:
            report(f"skipped the item {key}, which is not a trade: {error}")
    return stream
