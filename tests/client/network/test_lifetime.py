"""Clients that outlive a block, a task, an event loop or a fork."""

import asyncio
import contextlib
import gc
import inspect
import subprocess
import sys
import traceback

import anyio
import pytest
from anyio.abc import SocketAttribute

from client.stage import everywhere
from trinamo.client import SystemEnvironment, connect, open_client


class Sockets(SystemEnvironment):
    def __init__(self):
        super().__init__()
        self.sockets = []

    async def connect(self, *address):
        stream = await super().connect(*address)
        self.sockets.append(stream.extra(SocketAttribute.raw_socket))
        return stream

    def are_closed(self):
        return all(each.fileno() == -1 for each in self.sockets)


@pytest.fixture(params=["tcp_url", "url"])
def url(request, thread_cluster):
    thread_cluster.reset()
    return getattr(thread_cluster, request.param)


def test_open_client_takes_the_arguments_of_connect():
    assert inspect.signature(open_client).parameters == inspect.signature(connect).parameters


@pytest.mark.slow
@everywhere
async def test_any_task_closes_an_open_client_even_if_it_is_canceled(stage):
    machine = Sockets()
    db = await open_client(stage.target, environment=machine)
    assert not await db.table("rooms").exists()

    async def close():
        with anyio.CancelScope() as scope:
            scope.cancel()
            await db.aclose()
        assert machine.are_closed()

    async with anyio.create_task_group() as tasks:
        tasks.start_soon(close)
        tasks.start_soon(close)
    with pytest.raises(RuntimeError, match="closed: `aclose` was called"):
        await db.list_tables()


@pytest.mark.slow
@pytest.mark.parametrize("backend", ["asyncio", "trio"])
def test_an_open_client_outlives_its_event_loop(url, backend, caplog):
    async def begin():
        db = await open_client(url, environment=machine)
        await db.list_tables()
        return db

    machine = Sockets()
    db = anyio.run(begin, backend=backend)
    assert machine.are_closed()
    assert anyio.run(db.list_tables, backend=backend)["TableNames"] == []
    anyio.run(db.aclose, backend=backend)
    assert not caplog.text


@pytest.mark.parametrize(("own", "other"), [("asyncio", "trio"), ("trio", "asyncio")])
def test_a_task_of_another_event_loop_closes_the_connections(url, own, other):
    async def main():
        machine = Sockets()
        db = await open_client(url, environment=machine)
        await db.list_tables()
        await anyio.to_thread.run_sync(lambda: anyio.run(db.aclose, backend=other))
        for _ in range(100):
            await anyio.lowlevel.checkpoint()
        assert machine.are_closed()

    anyio.run(main, backend=own)


@pytest.mark.slow
def test_a_block_that_nobody_holds_lasts_as_long_as_its_event_loop(url, caplog):
    with asyncio.Runner() as runner:
        db = runner.run(connect(url).__aenter__())
        gc.collect(1)
        for _ in range(2):
            assert runner.run(db.list_tables())["TableNames"] == []
    with pytest.raises(RuntimeError) as caught:
        asyncio.run(db.list_tables())
    assert "open_client" in "".join(traceback.format_exception_only(caught.value))
    assert not caplog.text


def test_another_task_can_leave_a_block(url):
    with asyncio.Runner() as runner:
        stack = contextlib.AsyncExitStack()
        runner.run(runner.run(stack.enter_async_context(connect(url))).list_tables())
        runner.run(stack.aclose())
        assert not asyncio.all_tasks(runner.get_loop())


FORKS = """
import asyncio, contextlib, os, sys
from trinamo.client import Policy, SystemEnvironment, connect

openers = []

class Machine(SystemEnvironment):
    async def connect(self, *address):
        openers.append(os.getpid())
        return await super().connect(*address)

def read(n):
    for _ in range(20):
        assert runner.run(rooms.get({"n": n}, consistent=True)) == {"n": n}
    assert openers.count(os.getpid()) == 1

runner, stack = asyncio.Runner(), contextlib.AsyncExitStack()
block = connect(sys.argv[1], environment=Machine(), retries=Policy(tries_max=1))
rooms = runner.run(stack.enter_async_context(block)).table("rooms")
runner.run(rooms.create({"n": "N"}))
runner.run(rooms.batch_put({"n": n} for n in range(3)))
for n in 1, 2:
    if os.fork() == 0:
        read(n)
        runner.run(stack.aclose())
        os._exit(0)
read(0)
assert [os.wait()[1], os.wait()[1]] == [0, 0]
read(0)
runner.close()
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere, a child inherits no event loop")
def test_forked_children_neither_use_nor_break_the_connection_of_their_parent(url):
    ended = subprocess.run([sys.executable, "-c", FORKS, url], capture_output=True, timeout=90, check=False)
    assert (ended.returncode, ended.stderr) == (0, b"")
