"""Runs the trading service: writes trades, runs the stream handler, and checks its totals."""

from collections import Counter
from collections.abc import Callable, Iterable
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import islice
from typing import Final

import trio

from trinamo.client import CannotLoad, Client
from trinamo.demo.market import made_up_trades
from trinamo.demo.outages import Report, keep_trying
from trinamo.demo.tables import COUNTED, TOTALS, TRADES, Total, Trade, create_tables, stored_keys
from trinamo.demo.totals import POLL_S, keep_totals

FIRST_TRADES: Final = 300
TRADES_MAX: Final = 10_000  # the tables are in memory
INTERVAL: Final = timedelta(seconds=0.25)
TRADES_PER_CHECK: Final = 40
CHECK_READS_MAX: Final = 6  # the handler gets a trade a moment after its write


async def run(db: Client, report: Report, loaded: Callable[[], None], trades_max: int = TRADES_MAX) -> None:
    """Run until canceled. `loaded` is called when the first trades are stored."""
    table = db.table(TRADES)
    market = made_up_trades(datetime.now(UTC) - FIRST_TRADES * INTERVAL, INTERVAL)
    acknowledged = list(islice(market, FIRST_TRADES))
    await keep_trying(partial(create_tables, db), report)
    await keep_trying(partial(table.batch_put, acknowledged), report)
    loaded()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(keep_totals, db, report)
        for trade in islice(market, trades_max - FIRST_TRADES):
            await trio.sleep(INTERVAL.total_seconds())
            await keep_trying(partial(table.put, trade), report)
            acknowledged.append(trade)
            if len(acknowledged) % TRADES_PER_CHECK == 0:
                report(await keep_trying(partial(check_totals, db, acknowledged), report))
        report(f"the market has closed after {len(acknowledged):,} trades")


async def check_totals(db: Client, acknowledged: list[Trade]) -> str:
    """Return a line that says whether the stored totals are those of the acknowledged trades."""
    expected = _totals_of(acknowledged)
    written = f"{len(acknowledged):,} trades acknowledged"
    for _ in range(CHECK_READS_MAX):
        await trio.sleep(POLL_S)
        if await _has_totals(db, expected):
            return f"{written}, and the totals match"
    keys = {(trade.user, trade.time) for trade in acknowledged}
    uncounted = keys - await stored_keys(db, COUNTED)
    if gone := uncounted - await stored_keys(db, TRADES):
        return f"{written}, but the table lacks {len(gone):,}: has a snapshot been restored?"
    if uncounted:
        return f"{written}, and {len(keys - uncounted):,} counted so far"
    if await _has_totals(db, expected):  # the handler may have finished meanwhile
        return f"{written}, and the totals match"
    return f"{written}, but the totals differ: has another client written?"


async def _has_totals(db: Client, expected: set[Total]) -> bool:
    try:
        return set(await db.table(TOTALS).scan(consistent=True, into=Total).all()) == expected
    except CannotLoad:  # another client has written an item that is not a total
        return False


def _totals_of(trades: Iterable[Trade]) -> set[Total]:
    counts: Counter[str] = Counter()
    volumes: Counter[str] = Counter()
    for trade in trades:
        counts[trade.ticker] += 1
        volumes[trade.ticker] += trade.shares
    return {Total(ticker, counts[ticker], volumes[ticker]) for ticker in counts}
