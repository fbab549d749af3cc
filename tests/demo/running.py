"""Reads what a running demo prints and stores."""

import re
import threading
from contextlib import contextmanager
from datetime import UTC, datetime
from itertools import islice

from dynamodb.support.server import serving
from trinamo.demo.market import made_up_trades
from trinamo.demo.service import INTERVAL

SECONDS_MAX = 240  # only a hang takes this long


@contextmanager
def demo(*flags):
    """Yield the server, and its three things to try."""
    with serving("--demo", *flags) as server:
        yield server, things_to_try(server.process)


def things_to_try(process, indent=3):
    printed = read_until(process, "Ctrl-C")
    assert "data is made up" in printed
    return re.findall(rf"^ {{{indent}}}(\S.*)", printed, re.MULTILINE)


def read_until(process, text):
    """Return the next lines of stdout, up to one that contains the text."""
    limit = threading.Timer(SECONDS_MAX, process.kill)
    limit.start()
    printed = ""
    try:
        while text not in printed:
            line = process.stdout.readline()
            assert line, f"{text!r} was not printed, but:\n{printed}"
            printed += line
    finally:
        limit.cancel()
        limit.join()
    return printed


def are_the_first_trades(items):
    """Return whether the items are the start of the market's series, without a gap."""
    market = islice(made_up_trades(datetime.now(UTC), INTERVAL), len(items))
    stored = [(each["user"], each["ticker"], each["shares"]) for each in items]
    return stored == [(each.user, each.ticker, each.shares) for each in market]


async def stored_trades(db, index=None):
    return sorted(await db.table("trades").scan(index=index).all(), key=lambda item: item["time"])


async def stored_totals(db):
    return {each["ticker"]: (each["trades"], each["volume"]) async for each in db.table("totals").scan()}


def totals_of(items):
    totals = {}
    for item in items:
        trades, volume = totals.get(item["ticker"], (0, 0))
        totals[item["ticker"]] = trades + 1, volume + item["shares"]
    return totals
