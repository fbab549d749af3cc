"""A new user follows what `trinamo dev --demo` prints."""

import re

import pytest
import trio

from demo.running import (
    SECONDS_MAX,
    are_the_first_trades,
    demo,
    read_until,
    stored_totals,
    stored_trades,
    totals_of,
)
from dynamodb.support.server import wait_until
from trinamo.client import connect

pytestmark = pytest.mark.slow

CRASH = """
const buttons = [...document.querySelectorAll("button")].filter((each) => each.textContent === "Crash");
const button = buttons.find((each) => each.parentElement.textContent.includes(arguments[0]));
button?.click();
return Boolean(button);
"""


def read(server, reader, *arguments):
    async def connected():
        async with connect(server.url) as db:
            return await reader(db, *arguments)

    return trio.run(connected)


def leaders(server):
    partitions = server.view("cluster")["partitions"]
    return [each["leader"] for each in partitions if each["table"] == "trades" and each["index"] is None]


def test_the_empty_console_names_the_demo(browser, server):
    browser.open(server.url)
    browser.wait_for("trinamo dev --demo")


def test_every_acknowledged_trade_survives_a_crash_of_the_leader(browser):
    with demo() as (server, (_, console, _)):
        browser.open(console)
        assert len(leaders(server)) == 3
        leader = next(filter(None, leaders(server)))
        browser.wait_until(CRASH, leader)
        browser.wait_for("2 of 3 nodes")

        stored_at_crash, acknowledged = len(read(server, stored_trades)), 0
        while acknowledged <= stored_at_crash:
            printed = read_until(server.process, "the totals match")
            acknowledged = int(re.findall(r"([\d,]+) trades acknowledged", printed)[-1].replace(",", ""))
        assert leader not in leaders(server)

        # Hold back further trades, so that the three reads see the same ones.
        server.change("faults", verb="fail_before", table="trades", operation="PutItem")

        def all_agree():
            trades = read(server, stored_trades)
            assert len(trades) >= acknowledged
            is_indexed = read(server, stored_trades, "by-ticker") == trades
            is_counted = read(server, stored_totals) == totals_of(trades)
            return are_the_first_trades(trades) and is_indexed and is_counted

        wait_until(all_agree, "the table, the GSI and the totals have every trade", SECONDS_MAX)
        browser.open(f"{server.url}/#/tables/totals")
        browser.wait_for("ACME")
        browser.click("Regions")
        browser.wait_for("start a server without --shared and --demo")
        browser.open("about:blank")
