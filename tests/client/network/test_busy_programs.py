"""The client in a program whose threads are all taken, or that gets Ctrl-C."""

import asyncio
import signal
import socket
from concurrent.futures import ThreadPoolExecutor
from threading import current_thread
from unittest.mock import patch

import anyio
import pytest
import trio

from client.aws.test_credential_outages import Cloud
from trinamo.client import Credentials, SystemEnvironment, connect
from trinamo.client.network import frames, http_client
from trinamo.testing import cluster_in_thread

URL = "http://127.0.0.1:1"  # `Cloud` responds from memory
in_both_loops = pytest.mark.parametrize("backend", ["trio", "asyncio"])


@pytest.fixture
def port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener.getsockname()[1]


@pytest.fixture
def ctrl_c():
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield lambda: signal.raise_signal(signal.SIGINT)
    signal.signal(signal.SIGINT, before)


def run_without_threads(function, backend):
    async def main():
        limiter = anyio.to_thread.current_default_thread_limiter()
        limiter.total_tokens = 1
        await limiter.acquire_on_behalf_of("a route")
        if backend == "asyncio":
            with ThreadPoolExecutor() as closed:
                asyncio.get_running_loop().set_default_executor(closed)
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(function)
            await anyio.wait_all_tasks_blocked()
            assert not limiter.statistics().tasks_waiting

    anyio.run(main, backend=backend)


def found(*addresses):
    return [
        (socket.AF_INET6, 1, 6, "", (each, 0, 0, 0)) if ":" in each else (socket.AF_INET, 1, 6, "", (each, 0))
        for each in addresses
    ]


async def visit(port):
    await (await SystemEnvironment().connect("localhost", port)).aclose()


@in_both_loops
def test_credentials_need_no_thread_of_the_program(backend):
    async def call():
        async with connect(URL, environment=Cloud(), credentials=lambda: Credentials("KEY", "s")) as db:
            await db.list_tables()

    run_without_threads(call, backend)


@in_both_loops
def test_name_resolution_needs_no_thread_of_the_program(backend, port):
    run_without_threads(lambda: visit(port), backend)


def test_name_resolution_leaves_no_thread_after_asyncio_run(port, monkeypatch):
    used = []
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_: used.append(current_thread()) or found("127.0.0.1"))
    asyncio.run(visit(port))
    assert [each.is_alive() for each in used] == [False]


def test_name_resolution_joins_no_thread_in_the_event_loop(port):
    with patch("threading.Thread.join") as join:
        asyncio.run(visit(port))
    join.assert_not_called()


def test_name_resolution_does_not_call_a_mock_of_asyncio_sleep(port):
    asyncio.run(visit(port))  # anyio imports the real function
    ends_late = patch("threading.Thread.is_alive", side_effect=[True, True, False])
    with ends_late as is_alive, patch("asyncio.sleep") as sleep:
        asyncio.run(visit(port))
    assert (is_alive.call_count, sleep.call_count) == (3, 0)


async def test_ipv4_is_tried_while_ipv6_is_silent(port, monkeypatch, autojump_clock):
    real, tried = anyio.connect_tcp, []

    async def connect_tcp(host, port):
        tried.append(host)
        if host == "::1":
            await anyio.sleep_forever()
        autojump_clock.autojump_threshold = float("inf")
        return await real(host, port)

    monkeypatch.setattr(socket, "getaddrinfo", lambda *_: found("127.0.0.1", "::1", "::1"))
    monkeypatch.setattr(anyio, "connect_tcp", connect_tcp)
    await visit(port)
    assert tried == ["::1", "127.0.0.1"]


async def test_a_custom_resolver_of_trio_is_asked(port):
    asked = []

    class Resolver:
        async def getaddrinfo(self, host, *_):
            asked.append(host)
            return found("127.0.0.1")

    trio.socket.set_custom_hostname_resolver(Resolver())
    await visit(port)
    assert asked == [b"localhost"]


@pytest.mark.parametrize(
    ("backend", "owner"),
    [
        ("asyncio", asyncio.get_running_loop),
        ("asyncio", lambda: asyncio.BaseEventLoop),
        ("trio", lambda: trio.socket),
    ],
)
def test_a_replaced_resolver_of_the_event_loop_is_asked(backend, owner, port):
    async def main():
        with patch.object(owner(), "getaddrinfo", autospec=True, return_value=found("127.0.0.1")) as resolver:
            await visit(port)
        resolver.assert_called()

    anyio.run(main, backend=backend)


@pytest.mark.slow
def test_ctrl_c_during_a_send_raises_keyboard_interrupt(ctrl_c, monkeypatch):
    encode = frames.encode_messages

    async def main(url):
        async with connect(url) as db:
            await db.list_tables()
            monkeypatch.setattr(frames, "encode_messages", lambda calls: ctrl_c() or encode(calls))
            await db.list_tables()

    with cluster_in_thread(nodes=1) as cluster, pytest.raises(KeyboardInterrupt):
        trio.run(main, cluster.tcp_url)


def test_ctrl_c_in_a_child_task_of_a_fetch_raises_keyboard_interrupt(ctrl_c):
    async def child():
        ctrl_c()

    async def fetch():
        async with trio.open_nursery() as nursery:  # as when it opens a connection
            nursery.start_soon(child)

    async def main():
        async with connect(URL, environment=Cloud(), credentials=fetch) as db:
            with pytest.raises(KeyboardInterrupt):
                await db.list_tables()

    trio.run(main)


def test_ctrl_c_while_a_response_is_parsed_raises_keyboard_interrupt(ctrl_c, monkeypatch):
    async def main():
        async with connect(URL, environment=Cloud(), credentials=Credentials("KEY", "s")) as db:
            await db.list_tables()

    monkeypatch.setattr(http_client._ResponseReader, "on_body", lambda *_: ctrl_c())
    with pytest.raises(KeyboardInterrupt):
        trio.run(main)
