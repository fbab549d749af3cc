"""The fault `pause` stops a whole caller, and takes no run from the other faults."""

import asyncio
import re
import threading
import time
from contextlib import suppress
from functools import partial

import anyio
import boto3
import pytest
import trio
from boto3.dynamodb.conditions import Attr
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from testing.simulation.support import NOWHERE, Runner, add, fails, passes, plan_in, read
from testing.simulation.test_clients import with_aiobotocore
from trinamo.client import Add, connect
from trinamo.testing import simulate

impatient = boto3.Session().resource("dynamodb", config=Config(read_timeout=2), **NOWHERE).Table("items")


def in_threads(beats):
    done = threading.Event()

    def beat():
        while not done.wait(1):
            beats.append(time.time())

    threading.Thread(target=beat).start()
    add(to=impatient)
    time.sleep(2)
    done.set()


async def with_our_client():
    async with connect(NOWHERE["endpoint_url"], timeout_s=2) as db:
        await db.table("items").update({"id": "counter"}, Add("n", 1))


def in_tasks(run, work, beats):
    async def beat():
        while True:
            await anyio.sleep(1)
            beats.append(time.time())

    async def main():
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(beat)
            await work()
            await anyio.sleep(2)
            tasks.cancel_scope.cancel()

    run(main)


def on_asyncio(main):
    asyncio.run(main())


@pytest.mark.slow
@pytest.mark.parametrize(("token", "seen"), [("A1:pause", None), ("A1:pause_after", 1)])
@pytest.mark.parametrize(
    "caller",
    [
        in_threads,
        partial(in_tasks, on_asyncio, partial(with_aiobotocore, read_timeout=2)),
        partial(in_tasks, on_asyncio, with_our_client),
        partial(in_tasks, trio.run, with_our_client),
    ],
    ids=["boto3", "aiobotocore", "asyncio", "trio"],
)
def test_no_thread_task_or_timeout_of_a_paused_caller_runs(caller, token, seen):
    def watch():
        time.sleep(20)
        return (read("counter") or {}).get("n")

    def test(sim):
        beats, began = [], time.time()
        paused, watcher = sim.together(partial(caller, beats), watch)
        assert (paused.error, watcher.result) == (None, seen)
        assert 40 <= beats[0] - began < 42
        assert read("counter")["n"] == 1  # a timeout would have caused a retry

    assert "no request fits" not in passes(test, Runner(token))


def test_the_writes_of_other_callers_end_a_pause():
    def test(sim):
        began = time.time()
        paused, _ = sim.together(
            lambda: add() or time.time(), lambda: [time.sleep(5) or add() for _ in range(3)]
        )
        assert 10 <= paused.result - began < 11

    passes(test, Runner("A1:pause2"))


def test_a_timeout_of_the_program_fires_after_the_pause():
    async def work():
        with trio.move_on_after(5) as scope:
            async with connect(NOWHERE["endpoint_url"]) as db:
                await db.table("items").put({"id": "first"})
                await db.table("items").put({"id": "second"})
        return scope.cancelled_caught

    def test(sim):
        assert sim.together(work)[0].result
        assert read("first")

    passes(test, Runner("A1:pause"))


def watched(sim):
    """A watchdog goes off in time unless its process stands still."""
    alarms, reads = [], []

    def work():
        watchdog = threading.Timer(5, alarms.append, ["late"])
        watchdog.start()
        reads.append(time.time())
        read("work")
        watchdog.join()

    def watch():
        time.sleep(30)
        return not reads or time.time() - reads[0] < 10 or bool(alarms)

    worker, watcher = sim.together(work, watch)
    assert worker.killed or watcher.result


def runs_in(summary):
    return int(re.match(r"passed (\d+)", summary)[1])


def claim(name):
    """Take the job if its lease has ended."""
    now = int(time.time())
    try:
        impatient.put_item(
            Item={"id": "job", "holder": name, "until": now + 20},
            ConditionExpression=Attr("id").not_exists() | Attr("until").lt(now),
        )
    except impatient.meta.client.exceptions.ConditionalCheckFailedException:
        return False
    return True


def unfenced(sim):
    """A worker still acts after another has taken over its job."""
    acts = []

    def work(name, start_s):
        time.sleep(start_s)
        if claim(name):
            acts.append(name)

    sim.together(partial(work, "a", 0), partial(work, "b", 30))
    assert acts != ["b", "a"] or read("job")["holder"] == "a"


def table_without_retries():
    """Return a table whose requests take at most one second."""
    config = Config(read_timeout=1, retries={"total_max_attempts": 1})
    return boto3.Session().resource("dynamodb", config=config, **NOWHERE).Table("items")


def quick_claims(sim):
    """The read timeout limits how long a claim takes. Only a pause can exceed that limit."""
    table = table_without_retries()

    def work(start_s):
        time.sleep(start_s)
        began = time.time()
        with suppress(BotoCoreError, ClientError):
            table.put_item(Item={"id": "job", "at": start_s}, ConditionExpression=Attr("done").not_exists())
        assert time.time() - began < 2

    sim.together(partial(work, 0), partial(work, 5))


def quick_read_after_a_limit(sim):
    """Both callers pass a rate limiter, whose item looks like a lease."""
    table = table_without_retries()

    def work(start_s):
        time.sleep(start_s)
        with suppress(BotoCoreError, ClientError):
            table.put_item(Item={"id": "rate"}, ConditionExpression=Attr("full").not_exists())
        began = time.time()
        with suppress(BotoCoreError, ClientError):
            table.get_item(Key={"id": "flag"}, ConsistentRead=True)
        assert time.time() - began < 2

    sim.together(partial(work, 0), partial(work, 5))


def quick_in_total_and_in_each_read(sim):
    """A late start breaks the first limit, and so hides whether it would break the second one."""
    began = time.time()
    seconds = []
    hasty = Config(read_timeout=1, retries={"total_max_attempts": 1})
    table = boto3.Session().resource("dynamodb", config=hasty, **NOWHERE).Table("items")

    def work(start_s):
        time.sleep(start_s)
        with suppress(BotoCoreError, ClientError):
            table.put_item(Item={"id": "rate"}, ConditionExpression=Attr("full").not_exists())
        sent = time.time()
        with suppress(BotoCoreError, ClientError):
            table.get_item(Key={"id": "flag"}, ConsistentRead=True)
        seconds.append(time.time() - sent)

    sim.together(partial(work, 0), partial(work, 5))
    assert time.time() - began < 60
    assert max(seconds, default=0) < 2


def quick_duplicates(sim):
    """Only a later caller reads, so that request is missing if the others start late."""
    table = table_without_retries()

    def work(start_s):
        time.sleep(start_s)
        began = time.time()
        with suppress(BotoCoreError, ClientError):
            table.put_item(Item={"id": "rate"}, ConditionExpression=Attr("full").not_exists())
            try:
                table.put_item(Item={"id": "order"}, ConditionExpression=Attr("id").not_exists())
            except table.meta.client.exceptions.ConditionalCheckFailedException:
                table.get_item(Key={"id": "order"}, ConsistentRead=True)
        assert time.time() - began < 4

    sim.together(*(partial(work, start_s) for start_s in (0, 5, 10)))


@pytest.mark.soak_cases("quick_duplicates-None", "quick_in_total_and_in_each_read-80")
@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "runs"),
    [(quick_read_after_a_limit, 80), (quick_duplicates, None), (quick_in_total_and_in_each_read, 80)],
)
def test_a_takeover_that_the_failure_does_not_need_is_advice(test, runs):
    assert "advice: the test would fail with A" in passes(test, runs=runs)


@pytest.mark.soak_cases("quick_claims-None")
@pytest.mark.slow
@pytest.mark.parametrize(("test", "runs"), [(watched, None), (watched, 8), (quick_claims, None)])
def test_by_default_a_pause_that_only_takes_time_is_advice(test, runs):
    summary = passes(test, runs=runs)
    assert summary.count("advice: the test would fail with A1:pause,") == 1
    assert 'add "pause" to faults=' in summary


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "options", "plan", "moment"),
    [
        (unfenced, {}, "A1:pause_after", "it gets the response"),
        (watched, {"faults": ["pause"]}, "A1:pause", "sending it"),
    ],
)
def test_the_search_finds_a_pause_and_says_how_to_leave_it_out(test, options, plan, moment):
    report = fails(test, **options)
    assert plan_in(report) == plan
    assert f"THE CALLER IS PAUSED before {moment}" in report
    assert "needs a pause of A" in report
    assert "pauses=False" in report


@pytest.mark.slow
def test_a_pass_without_pauses_says_so():
    assert "stalls of up to 50 s (hold_s), but no pause;" in passes(watched, pauses=False, hold_s=50, runs=8)


@pytest.mark.slow
def test_a_failure_that_a_held_request_explains_blames_no_pause():
    def test(sim):
        began = time.time()
        sim.together(add)
        assert time.time() - began < 10

    assert "pause" not in fails(test, faults=["pause", "hold"]).replace("test_pause", "")


@pytest.mark.slow
def test_pauses_follow_the_runs_that_a_test_had_without_them():
    def history(**options):
        seen = []

        def test(sim):
            began = time.time()
            sim.together(partial(impatient.get_item, Key={"id": "a"}))
            seen.append(round(time.time() - began, 3))

        passes(test, runs=24, **options)
        return seen

    without, default = history(pauses=False), history()
    assert default[:24] == without
    assert 24 < len(default) <= 30


@pytest.mark.slow
def test_a_caller_that_only_waits_costs_no_pause():
    summary = passes(lambda sim: sim.together(partial(read, "a")), runs=20)
    assert runs_in(summary) == 20
    assert "one fault at each request" in summary
    assert "pause" not in summary
    assert "not tried" not in summary


def test_pauses_must_be_a_boolean():
    with pytest.raises(ValueError, match="pauses of simulate must be True or False"):
        simulate(pauses="no")


def in_order_and_in_time(sim):
    """The control run passes the first assertion, and fails only the second one."""
    hasty = Config(read_timeout=1, retries={"total_max_attempts": 1})
    table = boto3.Session().resource("dynamodb", config=hasty, **NOWHERE).Table("items")
    began, acts = time.time(), []

    def work(name, start_s):
        time.sleep(start_s)
        now = int(time.time())
        is_free = Attr("id").not_exists() | Attr("until").lt(now)
        with suppress(BotoCoreError, ClientError):
            table.put_item(Item={"id": "lease", "until": now + 20}, ConditionExpression=is_free)
            acts.append(name)

    sim.together(partial(work, "first", 0), partial(work, "second", 30))
    assert acts != ["second", "first"]
    assert time.time() - began < 60


@pytest.mark.slow
def test_a_limit_on_time_hides_no_earlier_assertion_that_needs_a_takeover():
    assert "A1:pause_after" in fails(in_order_and_in_time)
