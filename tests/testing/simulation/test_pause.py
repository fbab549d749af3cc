"""The fault `pause` stops a whole caller, and takes no run from the other faults."""

import asyncio
import re
import threading
import time
from functools import partial

import anyio
import boto3
import pytest
import trio
from botocore.config import Config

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


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"runs": 8}, {"faults": ["pause"]}])
def test_the_search_finds_a_pause_and_says_how_to_leave_it_out(options):
    report = fails(watched, **options)
    assert plan_in(report) == "A1:pause"
    assert "THE CALLER IS PAUSED before sending it" in report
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
