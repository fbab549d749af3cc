"""A coroutine gets the same verdicts on Trio as on asyncio, and its repeats leave the loop of its test intact."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import time, uuid

async def reserve(seats, name):
    if await seats.get({"id": name}, consistent=True):
        raise ValueError("taken")
    await seats.put({"id": name, "ticket": str(uuid.uuid4())})

async def reserve_safely(seats, name):
    if await seats.get({"id": name}, consistent=True):
        raise ValueError("taken")
    await seats.put({"id": name, "ticket": str(uuid.uuid4())}, condition="attribute_not_exists(id)")

async def reserve_in_turn(seats, name, lock):
    async with lock:
        if await seats.get({"id": name}, consistent=True):
            raise ValueError("taken")
        await seats.put({"id": name, "ticket": str(uuid.uuid4())})

async def reserve_shielded(seats, name, lock):
    import trio

    with trio.CancelScope(shield=True):
        await reserve_in_turn(seats, name, lock)
"""
BEFORE_DEADLINE = """
async def NAME(seats, name, now, deadline):
    if not 0 < deadline - now() <= 900 or await seats.get({"id": name}, consistent=True):
        raise ValueError("too late")
    await seats.put({"id": name, "ticket": str(uuid.uuid4())})
"""
USES = """
async def NAME(seats, use):
    await seats.put({"id": "NAME"})
    if (waiting := use()) is not None:
        await waiting
"""
USERS = "nursery", "channel", "stream", "event", "semaphore", "library", "clock", "held"
HEAD = """
import asyncio, contextlib, sys, time
from functools import partial
import anyio, pytest, trio
import app, tables

pytestmark = [pytest.mark.dynamodb(tables=[tables.table("seats")]), MARK]

@pytest.fixture
def anyio_backend():
    return BACKEND

@pytest.fixture
def seats(dynamodb):
    return dynamodb.table("seats")

async def test_race(seats):
    await app.reserve(seats, "4c")

async def test_correct(seats):
    await app.reserve_safely(seats, "4c")

async def test_lock(seats):
    lock = (asyncio if BACKEND == "asyncio" else trio).Lock()
    await app.reserve_in_turn(seats, "4c", lock)
    async with lock:
        pass
"""
OF_TRIO = """
async def test_shielded_lock(seats):
    await app.reserve_shielded(seats, "4c", trio.Lock())

async def test_deadline(seats):
    await app.by_trio(seats, "4c", trio.current_time, trio.current_time() + 900)

async def test_nursery(seats):
    async with trio.open_nursery() as nursery:
        await app.nursery(seats, partial(nursery.start_soon, trio.sleep, 0))

async def heard(wait, call):
    async with trio.open_nursery() as nursery:
        nursery.start_soon(wait)
        await trio.testing.wait_all_tasks_blocked()
        await call

async def test_channel(seats):
    send, receive = trio.open_memory_channel(0)
    await heard(receive.receive, app.channel(seats, partial(send.send, 1)))

async def test_stream(seats):
    send, receive = anyio.create_memory_object_stream()
    with send, receive:
        await heard(receive.receive, app.stream(seats, partial(send.send, 1)))

async def test_event(seats):
    event = trio.Event()
    await heard(event.wait, app.event(seats, event.set))

async def test_semaphore(seats):
    semaphore = trio.Semaphore(0)
    await heard(semaphore.acquire, app.semaphore(seats, semaphore.release))

async def test_library(seats):
    async with anyio.create_task_group() as group:
        stack = contextlib.ExitStack()
        await app.library(seats, lambda: stack.callback(group.start_soon, trio.sleep, 0) and stack.close())

async def test_clock(seats, mock_clock):
    await app.clock(seats, partial(mock_clock.jump, 5))
    assert trio.current_time() == 5

async def test_own_cluster():
    from trinamo.client import connect
    from trinamo.testing import cluster

    async with cluster(nodes=1) as own, connect(own) as db:
        await db.call("CreateTable", tables.table("seats"))
        await app.reserve(db.table("seats"), "4c")
"""
OF_ASYNCIO = """
async def test_held(seats):
    lock = asyncio.Lock()
    await lock.acquire()
    asyncio.get_running_loop().call_later(0.05, lock.release)
    await app.held(seats, lock.acquire)
"""
FROZEN = """
import time, uuid
import boto3

def reserve_on_sale(name, ends):
    seats = boto3.resource("dynamodb").Table("seats")
    if not 0 < ends - time.time() <= 900 or "Item" in seats.get_item(Key={"id": name}, ConsistentRead=True):
        raise ValueError("too late")
    seats.put_item(Item={"id": name, "ticket": str(uuid.uuid4())})
"""
FROZEN_TEST = """
import time
import freezegun, pytest
import app, tables

@pytest.mark.dynamodb(tables=[tables.table("seats")])
@freezegun.freeze_time("2021-03-04")
def test_sale():
    app.reserve_on_sale("4c", time.time() + 900)
"""
MOCKED = """
async def names(client):
    return (await client.scan(TableName="seats"))["Items"]
"""
MOCKED_TEST = """
from unittest.mock import AsyncMock
import pytest
import app

@pytest.mark.trio
async def test_names():
    client = AsyncMock()
    client.scan.return_value = {"Items": [{"id": {"S": "1a"}}, {"id": {"S": "1b"}}]}
    assert len(await app.names(client)) == 2
"""
RACES = "--dynamodb-chaos-only=race"


def project(folder, plugin, backend, more=""):
    app = APP + BEFORE_DEADLINE.replace("NAME", "by_trio") + "".join(USES.replace("NAME", n) for n in USERS)
    head = HEAD.replace("MARK", f"pytest.mark.{plugin}").replace("BACKEND", repr(backend))
    write(folder, {"app.py": app, "test_seats.py": head + more})
    return folder


@pytest.fixture(scope="module")
def on_trio(tmp_path_factory):
    return run(project(tmp_path_factory.mktemp("trio"), "trio", "trio", OF_TRIO), RACES)


def confirmed(result):
    return sorted(each.function for each in result.findings if each.confirmed)


def test_pytest_trio_confirms_only_the_races(on_trio):
    assert confirmed(on_trio) == ["by_trio", "reserve"], on_trio.output
    assert on_trio.failed == {"test_race", "test_deadline"}


def test_a_call_that_uses_an_object_of_its_test_is_rerun_with_that_reason(on_trio):
    assert "reran whole tests for 6 request sites: the call shares a nursery" in on_trio.output, (
        on_trio.output
    )
    assert "reran whole tests for 1 request site: the test gives Trio its own clock" in on_trio.output
    assert "hangs" not in on_trio.output
    assert "failed in the run for chaos" not in on_trio.output


def test_a_repeat_that_cannot_start_a_task_leaves_no_coroutine_behind(tmp_path):
    result = run(project(tmp_path, "trio", "trio", OF_TRIO), RACES, "-k", "test_library")
    assert "never awaited" not in result.output
    assert "reran whole tests for 1 request site: the call shares a nursery" in result.output, result.output


JOBS = """
async def audit():
    pass

async def run_job(job):
    await job

async def start(seats, nursery):
    await seats.put({"id": "start"})
    nursery.start_soon(run_job, audit())

async def queue(seats, send, job=None):
    await seats.put({"id": "queue"})
    await send.send(job or audit())

async def queue_named(seats, send):
    await seats.put({"id": "named"})
    await send.send(("audit", {"job": audit()}))
"""
JOBS_TEST = """
import anyio, pytest, trio
import app, tables

pytestmark = [pytest.mark.dynamodb(tables=[tables.table("seats")]), pytest.mark.trio]

async def test_nursery(dynamodb):
    async with trio.open_nursery() as nursery:
        await app.start(dynamodb.table("seats"), nursery)

async def test_channel(dynamodb):
    send, receive = trio.open_memory_channel(1)
    await app.queue(dynamodb.table("seats"), send)
    await (await receive.receive())

async def test_message(dynamodb):
    send, receive = trio.open_memory_channel(1)
    await app.queue_named(dynamodb.table("seats"), send)
    await (await receive.receive())[1]["job"]

async def test_own_job(dynamodb):
    send, receive = anyio.create_memory_object_stream(1)
    with send, receive:
        await app.queue(dynamodb.table("seats"), send, app.audit())
        await (await receive.receive())
    await app.reserve(dynamodb.table("seats"), "4c")
"""


@pytest.mark.parametrize("test", ["test_nursery", "test_channel", "test_message"])
def test_a_repeat_closes_a_coroutine_that_it_cannot_pass_on(tmp_path, test):
    write(tmp_path, {"app.py": JOBS, "test_seats.py": JOBS_TEST})
    result = run(tmp_path, RACES, "-k", test)
    assert "never awaited" not in result.output
    assert "the call shares a nursery" in result.output, result.output


def test_a_repeat_leaves_a_coroutine_of_its_test_open(tmp_path):
    write(tmp_path, {"app.py": APP + JOBS, "test_seats.py": JOBS_TEST})
    result = run(tmp_path, RACES, "-k", "test_own_job")
    assert confirmed(result) == ["reserve"], result.output
    assert "failed in the run for chaos" not in result.output


def test_a_test_with_its_own_cluster_is_told_of_the_fixture(on_trio):
    assert "skipped 1 test: the test's client uses another cluster" in on_trio.output, on_trio.output


def test_the_plugin_of_anyio_confirms_the_same_race_on_trio(tmp_path):
    result = run(
        project(tmp_path, "anyio", "trio"), RACES, "-pno:trio", "-Wignore::pytest.PytestConfigWarning"
    )
    assert (confirmed(result), result.failed) == (["reserve"], {"test_race"}), result.output


def test_a_lock_that_the_loop_of_an_asyncio_test_holds_is_named_and_stays_usable(tmp_path):
    result = run(project(tmp_path, "anyio", "asyncio", OF_ASYNCIO), RACES)
    assert (confirmed(result), result.failed) == (["reserve"], {"test_race"}), result.output
    assert "1 request site: the call shares a nursery, channel, lock" in result.output, result.output
    assert "failed in the run for chaos" not in result.output


def test_a_mocked_call_is_examined_on_trio(tmp_path):
    write(tmp_path, {"app.py": MOCKED, "test_names.py": MOCKED_TEST})
    result = run(tmp_path, "--dynamodb-chaos-only=short_pages")
    assert [each.function for each in result.findings] == ["names"], result.output
