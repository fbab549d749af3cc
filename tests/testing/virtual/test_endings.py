"""Killed callers, runs that cannot go on, and what is left after a world."""

import asyncio
import datetime
import os
import queue
import select
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import anyio
import pytest
import trio

from testing.virtual.driver import WALL, alone, drive, together
from trinamo.testing.side_effects.sensors import install_sensors
from trinamo.testing.simulation.virtual import Promise, SimulationStopped, VirtualWorld, outside

HERE = r"at \S*test_endings.py:\d+"


@pytest.fixture(autouse=True)
def nothing_is_left():
    def state():
        owners = (
            type(threading.Lock()),
            threading.Thread,
            threading.Condition,
            queue.SimpleQueue,
            socket.socket,
        )
        members = [dict(vars(each)) for each in (*owners, datetime.datetime)]
        return members, repr(time.sleep), repr(os.urandom)

    install_sensors()  # they are shared with chaos, and stay for the life of the process
    before, threads = state(), set(threading.enumerate())
    yield
    assert state() == before
    assert set(threading.enumerate()) <= threads  # an idle worker of an earlier test may have ended


def plain(log):
    try:
        Promise().wait()
    finally:
        log.append("unwound")
        Promise()
        log.append("sent")


async def in_tasks(log):
    async def hold():
        try:
            await anyio.sleep(100)
        finally:
            with anyio.CancelScope(shield=True):
                try:
                    await anyio.sleep(100)
                finally:
                    log.append("unwound")
                    Promise()
                    log.append("sent")

    async with anyio.create_task_group() as group:
        group.start_soon(hold)
        await anyio.to_thread.run_sync(time.sleep, 100)


def in_a_thread(log):
    thread = threading.Thread(target=plain, args=[log])
    thread.start()
    thread.join()


def in_a_pool(log):
    with ThreadPoolExecutor(1) as pool:
        pool.submit(plain, log)
        pool.submit(log.append, "queued")


def with_bare_except(log):
    try:
        while True:
            try:
                time.sleep(100)
            except:  # noqa: E722  # the case under test
                continue
    finally:
        log.append("unwound")


CALLS = {
    "plain": plain,
    "thread": in_a_thread,
    "pool": in_a_pool,
    "asyncio": lambda log: asyncio.run(in_tasks(log)),
    "to_thread": lambda log: asyncio.to_thread(plain, log),
    "trio": lambda log: trio.run(in_tasks, log),
    "bare except": with_bare_except,
}


@pytest.mark.slow
@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
@pytest.mark.parametrize("is_killed", [True, False], ids=["killed", "left"])
def test_a_caller_unwinds_at_once_and_sends_nothing(call, is_killed, caplog):
    log = []
    with VirtualWorld(1, WALL) as world:
        strand = world.spawn("A", lambda: call(log))
        world.run_ready()
        if is_killed:
            world.kill("A")
            world.run_ready()
            assert (log, world.describe_blocked()) == (["unwound"], "")
    assert (log, strand.killed, strand.error, world.thread_errors) == (["unwound"], is_killed, None, [])
    assert caplog.text == ""


@pytest.mark.parametrize("make", [threading.Lock, threading.RLock])
def test_a_killed_caller_frees_its_locks_and_the_shared_pool(make):
    lock, pool = make(), ThreadPoolExecutor(1)

    def hold():
        lock.acquire()
        pool.submit(time.sleep, 100).result()
        lock.release()

    with VirtualWorld(1, WALL) as world:
        world.spawn("A", hold)
        world.run_ready()
        other = world.spawn("B", hold)
        world.run_ready()
        world.kill("A")
        drive(world)
        assert (other.is_done, other.error, round(world.now)) == (True, None, 100)


def test_a_killed_waiter_does_not_release_the_lock_of_another_caller():
    condition = threading.Condition(threading.Lock())

    def wait():
        with condition:
            condition.wait()

    def hold():
        time.sleep(1)
        with condition:
            time.sleep(10)

    with VirtualWorld(1, WALL) as world:
        world.spawn("A", wait)
        holder = world.spawn("B", hold)
        drive(world, until=5)
        world.kill("A")
        drive(world)
        assert (holder.is_done, holder.error, world.describe_blocked()) == (True, None, "")


def test_a_deadlock_names_the_holders_and_frees_the_locks_for_the_next_run():
    one, two, forgotten = threading.Lock(), threading.RLock(), threading.RLock()

    def take(first, second):
        first.acquire()
        time.sleep(1)
        second.acquire()

    async def wait():
        await trio.Event().wait()

    with VirtualWorld(1, WALL) as world:
        world.spawn("A", lambda: take(one, two))
        world.spawn("B", lambda: take(two, one))
        world.spawn("C", lambda: queue.Queue().get())
        world.spawn("D", wait)
        world.spawn("E", forgotten.acquire)
        drive(world)
        assert world.next_deadline() is None
        pytest.LineMatcher(world.describe_blocked().splitlines()).re_match_lines(
            [
                rf"  A {HERE} waits for a lock that B holds",
                rf"  B {HERE} waits for a lock that A holds",
                rf"  C {HERE} waits for an item of a queue",
                rf"  D {HERE} waits in its event loop",
            ]
        )
    assert [each.acquire(blocking=False) for each in (one, two, forgotten)] == [True] * 3


def test_an_endless_run_is_stopped():
    def poll():
        while True:
            time.sleep(1)

    with pytest.raises(SimulationStopped, match=rf"the run does not end: .* 50 times .*\n  A {HERE} sleeps"):
        alone(poll, turns_max=50)


def spin():
    while True:
        try:
            sum(range(10))
        except Exception:  # noqa: BLE001  # it must not hide the stop
            continue


@pytest.mark.slow
def test_a_thread_that_spins_is_stopped():
    with pytest.raises(SimulationStopped, match=f"A has not waited for 0.1 s of real time {HERE}"):
        alone(spin, turn_max_s=0.1)


@pytest.mark.slow
def test_a_thread_that_blocks_for_real_is_stopped_and_ends_when_it_can():
    reading, writing = os.pipe()
    threads = []

    def block():
        threads.append(threading.current_thread())
        select.select([reading], [], [])
        threads.append("went on")

    with pytest.raises(SimulationStopped, match=f"A has not waited for 0.1 s of real time {HERE}"):
        alone(block, turn_max_s=0.1)
    os.close(writing)
    threads[0].join()
    os.close(reading)
    assert threads[1:] == []


@pytest.fixture
def listener():
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server


@pytest.mark.slow
@pytest.mark.parametrize(
    ("reach", "text"),
    [
        (lambda address, _: socket.create_connection(address), "connects to 127.0.0.1:"),
        (lambda address, _: socket.socket().connect(address), "connects to 127.0.0.1:"),
        (lambda _, connected: connected.sendall(b"x"), "uses a socket"),
        (lambda *_: os.system("true"), "starts a process"),
        (lambda *_: subprocess.run([sys.executable, "-V"], check=True), "starts a process"),
    ],
)
def test_real_io_stops_the_run_even_if_the_code_catches_errors(listener, reach, text):
    def call():
        try:
            reach(listener.getsockname(), connected)
        except Exception:  # noqa: BLE001  # it must not hide the stop
            return

    with (
        socket.create_connection(listener.getsockname()) as connected,
        pytest.raises(SimulationStopped, match=rf"A {text}\d* {HERE}"),
    ):
        alone(call)


@pytest.mark.parametrize("backend", ["asyncio", "trio"])
def test_a_connection_from_a_task_names_the_line_of_the_user(listener, backend):
    async def call():
        await anyio.connect_tcp(*listener.getsockname())

    async def on_trio():
        await trio.open_tcp_stream(*listener.getsockname())

    with pytest.raises(SimulationStopped, match=rf"connects to 127.0.0.1:\d+ {HERE}"):
        alone(on_trio if backend == "trio" else call)


def test_ctrl_c_ends_all_threads():
    main = threading.get_ident()
    if threading.current_thread() is not threading.main_thread():
        pytest.skip("only the main thread gets signals")

    def interrupt():
        time.sleep(1)
        with outside():
            signal.pthread_kill(main, signal.SIGINT)
        spin()

    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            together(interrupt, lambda: time.sleep(100))
    finally:
        signal.signal(signal.SIGINT, before)
