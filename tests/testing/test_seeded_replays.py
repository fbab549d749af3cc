"""In virtual time, the seed of a cluster replays a test whose clients retry."""

import os
import subprocess
import sys
import time
from contextlib import nullcontext
from pathlib import Path

import pytest
import time_machine
import trio
import trio.testing

from trinamo.client import Add, Policy, connect
from trinamo.testing import cluster

pytestmark = pytest.mark.slow

RECIPES = Path(__file__).parents[2] / "docs" / "recipes"
BANK = """
import functools, sys, trio, trio.testing, test_bank
for seed in map(int, sys.argv[1:]):
    clock = trio.testing.MockClock(autojump_threshold=0)
    print("history", trio.run(functools.partial(test_bank.run_bank, seed=seed), clock=clock), clock.current_time())
"""


def in_virtual_time(function, *arguments):
    return trio.run(function, *arguments, clock=trio.testing.MockClock(autojump_threshold=0))


@pytest.mark.parametrize("count", [2, pytest.param(20, marks=pytest.mark.soak)])
def test_the_bank_has_the_same_history_in_two_processes(count):
    def histories(hash_seed):
        command = [sys.executable, "-B", "-c", BANK, *map(str, range(count))]
        variables = os.environ | {"PYTHONHASHSEED": hash_seed}
        printed = subprocess.check_output(command, cwd=RECIPES, env=variables, text=True)
        return [line for line in printed.splitlines() if line.startswith("history")]

    first = histories("1")
    assert len(set(first)) == count
    assert histories("2") == first


async def count_in_both(db):
    async with db.transaction() as t:
        for table in "left", "right":
            t.update(table, {"id": "a"}, Add("count", 1))


async def create_both(db):
    for table in "left", "right":
        await db.table(table).create({"id": "S"})


@pytest.mark.parametrize("wait", ["an abandoned transaction", "capacity"])
def test_a_slow_machine_does_not_shorten_a_wait(wait):
    async def duration(stall_s):
        async def stall():
            await trio.sleep(0.1)
            running._cluster.machine_clock.offset += stall_s

        async with (
            cluster(seed=3, throttling=True, partition_limit=4) as running,
            connect(running, retries=Policy(tries_max=50)) as db,
        ):
            await create_both(db)
            if wait != "capacity":
                running.faults.crash_at("transaction_prepared")
            async with trio.open_nursery() as nursery:
                nursery.start_soon(stall)
                for _ in range(30 if wait == "capacity" else 1):
                    await count_in_both(db)
            return trio.current_time()

    assert in_virtual_time(duration, 0) == in_virtual_time(duration, 6) > 1


def test_a_cluster_that_syncs_its_directory_has_the_same_history(tmp_path):
    async def history(folder):
        async def count(client):
            for _ in range(5):
                await count_in_both(db)
                events.append((client, trio.current_time()))

        events = []
        async with (
            cluster(seed=3, data=tmp_path / folder) as running,
            connect(running, retries=Policy(tries_max=50)) as db,
        ):
            await create_both(db)
            await running.faults.crash("n1")
            async with trio.open_nursery() as nursery:
                for client in range(3):
                    nursery.start_soon(count, client)
        return events

    assert in_virtual_time(history, "first") == in_virtual_time(history, "second")


@pytest.mark.rocksdb
def test_a_second_run_with_the_same_seed_has_new_tokens(tmp_path):
    async def count(is_first):
        async with cluster(seed=3, data=tmp_path) as running, connect(running) as db:
            if is_first:
                await create_both(db)
            await count_in_both(db)
            return (await db.table("left").get({"id": "a"}))["count"]

    assert [trio.run(count, True), trio.run(count, False)] == [1, 2]


@pytest.mark.parametrize("wait", ["virtual time", "advance", "time travel"])
async def test_a_token_is_valid_for_ten_minutes_with_a_seed(autojump_clock, wait):
    update = {"TableName": "left", "Key": {"id": {"S": "a"}}, "UpdateExpression": "ADD n :one"}
    update["ExpressionAttributeValues"] = {":one": {"N": "1"}}
    request = {"TransactItems": [{"Update": update}], "ClientRequestToken": "again"}
    with time_machine.travel(time.time()) if wait == "time travel" else nullcontext() as machine:
        async with cluster(seed=3) as running, connect(running) as db:
            await create_both(db)
            for seconds, count in (240, 1), (420, 1), (181, 2):
                if machine:
                    machine.shift(seconds)
                else:
                    await (running.clock.advance if wait == "advance" else trio.sleep)(seconds)
                await running.request("TransactWriteItems", request)
                assert (await db.table("left").get({"id": "a"}))["n"] == count
