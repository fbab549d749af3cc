"""A process that stands still for a while is no failure."""

import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
import trio

import trinamo.testing
from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import serving
from server.test_processes import TABLE

pytestmark = pytest.mark.slow

STALL_S = 5.5  # longer than a request waits for another node


class StallingClock(trio.abc.Clock):
    """Real time, plus the stalls that a test adds."""

    stalled_s = 0.0

    def start_clock(self):
        pass

    def current_time(self):
        return time.perf_counter() + self.stalled_s

    def deadline_to_sleep_time(self, deadline):
        return deadline - self.current_time()


def increments(key, *tables):
    update = {
        "Key": {"pk": {"S": key}},
        "UpdateExpression": "ADD n :one",
        "ExpressionAttributeValues": {":one": {"N": "1"}},
    }
    return [{"Update": {"TableName": table, **update}} for table in tables]


def test_no_request_notices_a_stall_of_the_only_process():
    clock = StallingClock()

    async def stall_after(passes):
        for _ in range(passes):
            await trio.lowlevel.checkpoint()
        clock.stalled_s += 40

    async def main():
        async with trinamo.testing.cluster() as cluster:
            await cluster.request("CreateTable", TABLE)
            for passes in range(1, 40, 3):
                name = {"TableName": f"table{passes}"}
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(stall_after, passes)
                    await cluster.request("CreateTable", TABLE | name)
                    assert (await cluster.request("DescribeTable", name))["Table"]["TableStatus"] == "ACTIVE"
                    actions = increments("a", "tab", name["TableName"])
                    await cluster.request("TransactWriteItems", {"TransactItems": actions})

    trio.run(main, clock=clock)


@contextmanager
def stopped(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def first_process(server):
    return server.view("cluster")["nodes"][0]["pid"]


def leading_process(server, table):
    """Return a process that a scan needs. On a busy machine, the first one may lose all its elections."""
    connect(server.url).scan(TableName=table)  # it waits until a new table has leaders
    cluster = server.view("cluster")
    leaders = {each["leader"] for each in cluster["partitions"] if each["table"] == table}
    return next(node["pid"] for node in cluster["nodes"] if node["id"] in leaders)


def test_a_starved_process_fails_no_write_and_no_reset():
    done = threading.Event()

    def write(key):
        count = 0
        while not done.is_set():
            client.transact_write_items(TransactItems=increments(key, "left", "right"))
            client.update_item(**increments(key, "left")[0]["Update"])
            count += 2
        return count

    with serving("--processes", "--partitions", "3") as server, ThreadPoolExecutor(8) as pool:
        client = connect(server.url, read_seconds=60)
        for name in ("left", "right"):
            create_table(client, name, sort=None)
        writers = {key: pool.submit(write, key) for key in "abcdef"}
        try:
            with stopped(first_process(server)):
                reset = pool.submit(server.change, "reset", region="eu-west-1")
                time.sleep(STALL_S)  # the fault itself
            assert reset.result() == {}
        finally:
            done.set()
        counts = {key: writer.result() for key, writer in writers.items()}
        items = client.scan(TableName="left")["Items"]
        assert {item["pk"]["S"]: int(item["n"]["N"]) for item in items} == counts


def test_the_others_continue_without_a_process_that_stays_stopped():
    with serving("--processes", "--partitions", "3") as server:
        early = connect(server.url)
        create_table(early, "left", sort=None)
        with stopped(leading_process(server, "left")):
            client = connect(server.url, read_seconds=60)
            assert client.scan(TableName="left", ConsistentRead=True)["Count"] == 0
            for key in "abcdef":
                client.put_item(TableName="left", Item={"pk": {"S": key}})
        assert early.scan(TableName="left", ConsistentRead=True)["Count"] == 6
        assert "stopped waiting for a stalled process" in server.complaints()
