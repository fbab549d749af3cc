"""A world has one clock, and a seed decides everything random in it."""

import asyncio
import dataclasses
import datetime
import gc
import os
import random
import secrets
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path
from time import monotonic, sleep
from time import time as early_time

import freezegun
import pytest
import time_machine
import trio

from testing.virtual.driver import WALL, alone, drive, together
from trinamo.testing.simulation.virtual import SimulationStopped, VirtualWorld

DAY = 86_400


@dataclasses.dataclass
class Stamped:
    at: datetime.datetime = dataclasses.field(default_factory=datetime.datetime.now)


def test_all_clocks_move_together():
    def read():
        walls = [time.time(), early_time(), time.time_ns() / 1e9, time.mktime(time.localtime())]
        walls += [datetime.datetime.now(datetime.UTC).timestamp(), Stamped().at.timestamp()]
        walls += [datetime.datetime.today().timestamp(), time.clock_gettime(time.CLOCK_REALTIME)]
        return walls, [
            monotonic(),
            time.monotonic_ns() / 1e9,
            time.perf_counter(),
            time.perf_counter_ns() / 1e9,
        ]

    def call():
        before = read()
        sleep(DAY)
        return before, read(), time.strftime("%Y"), datetime.date.today().year

    (walls, others), (later_walls, later_others), *years = alone(call)
    assert [round(each - WALL) for each in walls + later_walls] == [0] * 8 + [DAY] * 8
    assert [round(later - each) for each, later in zip(others, later_others, strict=True)] == [DAY] * 4
    assert years == ["2033", 2033]


def test_other_threads_keep_the_real_time():
    before = time.time()
    with VirtualWorld(1, wall=0) as world:
        world.spawn("A", lambda: sleep(DAY))
        drive(world)
        assert min(early_time(), Stamped().at.timestamp() + 1) >= before


def test_two_readings_differ():
    assert len(set(together(*[lambda: str(time.time_ns())] * 3))) == 3


def on_the_clock(_):
    end = time.monotonic() + 300
    while time.monotonic() < end:
        pass


def on_an_event(event):
    while not event.is_set():
        pass


def with_empty_sleeps(event):
    while not vars(event)["_flag"]:
        sleep(0)


async def in_a_task(event):
    while not vars(event)["_flag"]:  # noqa: ASYNC110  # the case under test
        await asyncio.sleep(0)


@pytest.mark.slow
@pytest.mark.parametrize(
    "loop", [on_the_clock, on_an_event, with_empty_sleeps, lambda each: asyncio.run(in_a_task(each))]
)
def test_a_busy_loop_lets_time_pass(loop):
    def call():
        event = threading.Event()
        threading.Timer(300, event.set).start()
        loop(event)
        return time.time() - WALL

    assert 300 <= alone(call) < 304


def history(seed):
    events = []

    def draw(name):
        values = random.random(), random.Random().random(), uuid.uuid4(), secrets.token_hex(4), os.urandom(4)
        events.append((name, *values, uuid.uuid1().time, time.time()))

    def in_threads():
        for name in "abcd":
            threading.Thread(target=draw, args=[name]).start()

    async def in_tasks():
        async def task(name):
            await trio.lowlevel.checkpoint()
            draw(name)

        async with trio.open_nursery() as nursery:
            for name in "efgh":
                nursery.start_soon(task, name)

    together(in_threads, in_tasks, seed=seed)
    return events


@pytest.mark.slow
def test_a_seed_decides_the_run():
    first, other = history(5), history(6)
    assert first == history(5)
    assert all(len({each[column] for each in first + other}) == 16 for column in range(1, 6))
    for names in ("abcd", "efgh"):
        assert len({tuple(each[0] for each in history(seed) if each[0] in names) for seed in range(6)}) > 2


@pytest.mark.slow
def test_a_new_process_has_the_same_run():
    program = f"from testing.virtual.{Path(__file__).stem} import history; print(history(5))"
    environment = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path), "PYTHONHASHSEED": "random"}
    printed = subprocess.check_output([sys.executable, "-c", program], env=environment, text=True)
    assert printed.strip() == str(history(5))


def test_the_generator_of_the_process_is_restored():
    state = random.getstate()
    alone(random.random)
    assert random.getstate() == state


@pytest.mark.slow
@pytest.mark.parametrize("freeze", [freezegun.freeze_time, time_machine.travel])
def test_the_clock_replaces_an_earlier_freeze(freeze):
    def call():
        time.sleep(DAY)
        return round(time.time() - WALL), datetime.datetime.now(datetime.UTC).year

    with freeze("2001-02-03"):
        assert alone(call) == (DAY, 2033)
        assert datetime.datetime.now(datetime.UTC).year == 2001


def test_time_machine_works_beside_a_world_and_is_refused_within_it():
    with VirtualWorld(1, WALL) as world:
        with time_machine.travel(1000, tick=False):
            strand = world.spawn("A", time.time)
            world.run_ready()
            assert (time.time(), round(strand.result)) == (1000, WALL)
        world.spawn("B", lambda: time_machine.travel(0).start())
        with pytest.raises(SimulationStopped, match=r"B uses time-machine at \S*test_time_and_seeds.py"):
            world.run_ready()


def test_a_callback_of_the_garbage_collector_does_not_move_the_clock():
    """Hypothesis has one, and collections happen at other moments in each run."""

    def on_collection(phase, info):
        time.perf_counter()

    def call(collections):
        for _ in range(collections):
            gc.collect(0)
        return time.time()

    gc.callbacks.append(on_collection)
    try:
        assert alone(lambda: call(0)) == alone(lambda: call(3))
    finally:
        gc.callbacks.remove(on_collection)
