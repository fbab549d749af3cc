"""The lines that the demo prints about a real cluster, in virtual time."""

import re
from contextlib import asynccontextmanager

import pytest
import trio

from trinamo.cli.serve.demo import WATCH_INTERVAL_S
from trinamo.cli.serve.demo_events import ClusterEvents
from trinamo.client import connect
from trinamo.demo.tables import create_tables
from trinamo.testing import cluster

pytestmark = pytest.mark.slow

ELECTED = r"new leader: n\d for \d partitions?(, n\d for \d partitions?)*"


@asynccontextmanager
async def watched():
    events = ClusterEvents()

    async def expect(*patterns):
        lines = []
        for _ in range(20):
            faults = [each.show() for each in running.faults.active]
            lines += events.lines(await running.describe(), faults, trio.current_time())
            await trio.sleep(WATCH_INTERVAL_S)
        assert re.fullmatch("\n".join(patterns), "\n".join(lines)), lines

    async with cluster() as running, connect(running) as db:
        await expect()
        await create_tables(db)
        await db.table("trades").batch_put({"user": each, "time": "1", "ticker": each} for each in "abcdef")
        await expect()
        yield running, expect


async def test_each_crash_election_and_lost_majority_gets_one_line(autojump_clock):
    async with watched() as (running, expect):
        await running.faults.crash("n1")
        await expect("n1 crashed", ELECTED)
        await running.faults.crash("n3")
        await expect("n3 crashed", "majority lost: .* restart n1 and n3 in the console")
        await running.faults.crash("n2")
        await expect("n2 crashed")
        for node in "n2", "n3":
            await running.faults.restart(node)
        await expect("n2 restarted", "n3 restarted", "every partition has a majority again", ELECTED)


async def test_the_majority_is_lost_only_with_the_second_isolated_node(autojump_clock):
    async with watched() as (running, expect):
        running.faults.isolate("n1")
        await expect(ELECTED)
        running.faults.isolate("n2")
        await expect("majority lost: .* end the network faults in the console")


async def test_a_split_names_its_table_or_index(autojump_clock):
    async with watched() as (running, expect):
        await running.split("trades")
        await expect("split: trades now has 2 partitions")
        await running.split("trades", index="by-ticker")
        await expect("split: the index by-ticker now has 2 partitions")


def test_a_crash_soon_after_the_start_has_its_election():
    events, lines = ClusterEvents(), []
    for now, leader in enumerate([None, "n1", None, "n2", "n2", "n2"]):
        partition = {"id": 0, "leader": leader, "account": None, "table": None}
        lines += events.lines({"nodes": [], "tables": [], "partitions": [partition]}, [], now)
    assert lines == ["new leader: n2 for 1 partition"]
