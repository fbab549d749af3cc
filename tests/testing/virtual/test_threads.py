"""Threads, locks, queues and pools wait in virtual time, also those that existed before the world."""

import asyncio
import importlib
import io
import logging
import queue
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import suppress
from multiprocessing.pool import ThreadPool
from threading import Lock

import anyio
import pytest
import trio

from testing.virtual.driver import WALL, alone, drive, together
from trinamo.testing.simulation.virtual import Promise, VirtualWorld, current_owner


def elapsed():
    return round(time.time() - WALL, 3)


@pytest.mark.parametrize(
    "make",
    [Lock, threading.RLock, threading.Condition, threading.Semaphore, lambda: threading.Condition(Lock())],
)
@pytest.mark.parametrize("with_statement", [True, False])
def test_an_earlier_lock_blocks_the_other_caller(make, with_statement):
    lock = make()

    def hold():
        if with_statement:
            with lock:
                time.sleep(60)
        else:
            lock.acquire()
            time.sleep(60)
            lock.release()
        return elapsed()

    assert sorted(together(hold, hold, hold)) == [60, 120, 180]


def held(lock):
    lock.acquire()
    return lock


def full():
    items = queue.Queue(1)
    items.put(0)
    return items


@pytest.mark.parametrize(
    ("make", "wait"),
    [
        (lambda: held(Lock()), lambda lock: lock.acquire(timeout=90)),
        (threading.Event, lambda event: event.wait(90)),
        (lambda: threading.Semaphore(0), lambda semaphore: semaphore.acquire(timeout=90)),
        (lambda: held(threading.Condition()), lambda condition: condition.wait_for(lambda: False, 90)),
        (lambda: threading.Barrier(2), lambda barrier: barrier.wait(90)),
        (queue.Queue, lambda items: items.get(timeout=90)),
        (full, lambda items: items.put(1, timeout=90)),
        (queue.SimpleQueue, lambda items: items.get(timeout=90)),
        (lambda: ThreadPoolExecutor().submit(time.sleep, 500), lambda future: future.result(90)),
        (
            lambda: threading.Timer(500, print),
            lambda timer: (timer.start(), timer.join(90), timer.cancel())[1],
        ),
    ],
)
def test_a_timeout_is_virtual(make, wait):
    def call():
        with suppress(queue.Empty, queue.Full, threading.BrokenBarrierError, TimeoutError):
            assert not wait(make())
        return elapsed()

    assert alone(call) == 90


@pytest.mark.parametrize("make", [queue.Queue, queue.SimpleQueue])
def test_an_earlier_queue_passes_items_between_callers(make):
    items = make()

    def produce():
        for number in range(3):
            time.sleep(10)
            items.put(number)

    assert together(produce, lambda: [(items.get(), elapsed()) for _ in range(3)])[1] == [
        (0, 10),
        (1, 20),
        (2, 30),
    ]


def test_a_heartbeat_belongs_to_its_caller_and_ends_with_the_world():
    beats, before = [], threading.enumerate()

    def beat():
        while True:
            time.sleep(10)
            beats.append((current_owner(), elapsed()))

    with VirtualWorld(1, WALL) as world:
        world.spawn("leader", threading.Thread(target=beat, daemon=True).start)
        drive(world, until=25)
    assert beats == [("leader", 10), ("leader", 20)]
    assert threading.enumerate() == before


def test_a_pool_with_real_threads_works_in_each_run_and_afterward():
    def work(seconds):
        time.sleep(seconds)
        return current_owner(), elapsed()

    def call():
        return [each.result() for each in as_completed([pool.submit(work, 30), pool.submit(work, 20)])]

    with ThreadPoolExecutor(4) as pool:
        real = pool.submit(threading.current_thread).result()
        for _ in range(2):
            assert together(call, call) == [[("A", 20), ("A", 30)], [("B", 20), ("B", 30)]]
        assert pool.submit(current_owner).result() is None
    assert not real.is_alive()


def test_the_thread_pool_of_multiprocessing_takes_part():
    def call():
        with ThreadPool(2) as pool:
            pool.map(time.sleep, [10] * 4, chunksize=1)
        return elapsed()

    assert 20 <= alone(call) < 20.1  # one of its threads polls


async def on_asyncio():
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(asyncio.sleep(100), 5)
    await asyncio.to_thread(time.sleep, 10)
    await asyncio.get_running_loop().run_in_executor(None, time.sleep, 50_000)
    return elapsed()


async def on_trio():
    with trio.move_on_after(5):
        await trio.sleep_forever()
    await trio.to_thread.run_sync(time.sleep, 10)
    await trio.to_thread.run_sync(trio.from_thread.run, trio.sleep, 50_000)
    return elapsed()


async def on_anyio():
    await anyio.sleep(15)
    await anyio.to_thread.run_sync(time.sleep, 50_000)
    return elapsed()


@pytest.mark.slow
def test_event_loops_and_their_threads_share_the_clock():
    async def indirect():
        return await on_trio()

    callers = (
        on_asyncio,
        on_trio,
        on_anyio,
        indirect,
        lambda: asyncio.run(on_asyncio()),
        lambda: trio.run(on_anyio),
    )
    assert together(*callers) == [50_015] * 6


@pytest.mark.slow
@pytest.mark.parametrize("run", [lambda wait: asyncio.run(wait()), trio.run])
def test_a_task_waits_for_a_promise_and_may_be_canceled(run):
    early, late = Promise(), Promise()

    async def wait():
        with anyio.move_on_after(3):
            await late.wait_async()
        return await early.wait_async(), elapsed()

    with VirtualWorld(1, WALL) as world:
        strand = world.spawn("A", lambda: run(wait))
        drive(world)
        world.advance_to(8)
        early.resolve("yes")
        drive(world)
        late.resolve("no")
    assert strand.result == ("yes", 8)


@pytest.mark.slow
def test_callers_wait_for_an_import_and_for_a_logger(tmp_path, monkeypatch):
    class Slow(io.StringIO):
        def write(self, text):
            time.sleep(1)

    (tmp_path / "slow_module.py").write_text("import time\ntime.sleep(30)\nREADY = True")
    monkeypatch.syspath_prepend(tmp_path)
    logger = logging.Logger("slow")
    logger.addHandler(logging.StreamHandler(Slow()))

    def call():
        assert importlib.import_module("slow_module").READY
        logger.error("imported")
        return elapsed()

    assert sorted(together(call, call)) == [31, 32]
    del sys.modules["slow_module"]


@pytest.mark.slow
def test_errors_that_nobody_receives_are_kept():
    def check():
        raise AssertionError("in a pool")

    async def fail():
        raise KeyError("in a task")

    async def call():
        threading.Thread(target=int, args=["in a thread"]).start()
        ThreadPoolExecutor().submit(check)
        asyncio.get_running_loop().create_task(fail())
        await asyncio.sleep(1)

    with VirtualWorld(1, WALL) as world:
        world.spawn("A", call)
        drive(world)
    found = {(each.owner, type(each.error)) for each in world.thread_errors}
    assert found == {("A", ValueError), ("A", AssertionError), ("A", KeyError)}
