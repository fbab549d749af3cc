"""Performs requests in one process, over loopback sockets, and tells Callgrind which of them to count.

`benchmarks/instructions.py` runs this file with the source of any checkout, and passes JSON on stdin: `setup`, the requests that
come first, and `counted`, the requests of each operation.

The requests of an operation take one second of a virtual clock, which is the wall clock too. So the count has the heartbeats and
the other periodic work of exactly one second. Tasks run in the same order in every run.
"""

import gc
import json
import math
import os
import re
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from typing import Final

import trio
from trio._core import _run
from trio.testing import wait_all_tasks_blocked

from trinamo.gateway.http.protocol import Admission
from trinamo.gateway.http.request_log import RequestLog
from trinamo.gateway.http.server import HttpServer
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.world.listener import TcpStream  # type: ignore[attr-defined]  # older checkouts define it there

START_TIME: Final = 1_800_000_000.0
WARMUP_REQUESTS: Final = 64  # caches are filled, and Python has specialized its bytecode
RECEIVE_SIZE: Final = 65_536
_HEAD: Final = re.compile(rb"Content-Length: (\d+)\r\n(?:[^\r]+\r\n)*\r\n")

Control = Callable[..., object]
"""Passes arguments to `callgrind_control`."""


class SteppedClock(trio.abc.Clock):
    """A clock that moves only by `jump`, so that timers fire equally often however slow Valgrind is.

    To read it costs as little as to read the real one, unlike Trio's `MockClock`.
    """

    def start_clock(self) -> None:
        self._now = START_TIME

    def current_time(self) -> float:
        return self._now

    def deadline_to_sleep_time(self, deadline: float) -> float:
        return 0.0 if deadline <= self._now else math.inf

    def jump(self, seconds: float) -> None:
        self._now += seconds

    async def jump_when_idle(self) -> None:
        """Jump to the next deadline whenever all tasks wait."""
        while True:
            await wait_all_tasks_blocked()
            self.jump(max(0.0, trio.lowlevel.current_statistics().seconds_to_next_deadline))


class Client:
    """One connection. Its instructions are counted too, so it does as little as possible."""

    def __init__(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self._socket = socket.create_connection(listener.getsockname())
            self.accepted = TcpStream(listener.accept()[0])
            """The server's end."""
        self.stream = TcpStream(self._socket)

    async def receive(self) -> bytes:
        """Receive a response, and return its beginning."""
        first = await self._receive_some()
        head = _HEAD.search(first)
        assert head is not None, "a head is sent in one piece"
        missing = head.end() + int(head[1]) - len(first)
        while missing:
            missing -= len(await self._receive_some())
        return first

    async def _receive_some(self) -> bytes:
        while True:
            try:
                received = self._socket.recv(RECEIVE_SIZE)
            except BlockingIOError:
                await trio.lowlevel.wait_readable(self._socket)
                continue
            if not received:
                raise ConnectionError("the server has closed a connection")
            return received


def control(*arguments: str) -> None:
    """Send a command to the Callgrind that runs this process."""
    subprocess.run(
        ["callgrind_control", *arguments, str(os.getpid())],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        check=True,
    )


def _with_other_tokens(requests: Sequence[str], letter: str) -> list[str]:
    """Return requests that precede the counted ones. A transaction that repeats a token would write nothing."""
    return [each.replace('"ClientRequestToken": "0', f'"ClientRequestToken": "{letter}') for each in requests]


async def perform(
    setup: Sequence[str], counted: dict[str, list[str]], connections: int, control: Control = control
) -> str | None:
    """Perform the requests of `setup` in order, and then those of each operation over several connections.

    If the server refuses one, return its answer at the end. Trio's clock must be a `SteppedClock`.
    """
    clock = trio.lowlevel.current_clock()
    assert isinstance(clock, SteppedClock)
    failures: list[str] = []
    cluster = Cluster(Config(seed=1))
    server = HttpServer(
        cluster.clock,
        cluster.random,
        Admission(cluster.clock),
        cluster.handle,
        start_fast=cluster.start_fast,
        request_log=RequestLog(cluster.clock),
    )
    clients = [Client() for _ in range(connections)]

    async def send(requests: Sequence[str], connections: int, seconds: float = 0.0) -> None:
        """Send in rounds of one request for each connection, so that the server has the same batches in every run."""
        for first in range(0, len(requests), connections):
            batch = requests[first : first + connections]
            for client, request in zip(clients, batch, strict=False):
                await client.stream.send_all(request.encode())
            for client in clients[: len(batch)]:
                response = await client.receive()
                if not response.startswith(b"HTTP/1.1 200"):
                    failures.append(response.decode())
            clock.jump(seconds * len(batch) / len(requests))

    async with trio.open_nursery() as nursery:
        nursery.start_soon(clock.jump_when_idle)
        await nursery.start(cluster.run)
        for client in clients:
            nursery.start_soon(server.serve_connection, client.accepted)
        await send(setup, 1)
        for requests in counted.values():
            await send(_with_other_tokens(requests[:WARMUP_REQUESTS], "a"), connections)
        gc.disable()  # it would run during the requests of one operation, and not during those of another
        control("--instr=on")
        for operation, requests in counted.items():
            await trio.sleep(1 - clock.current_time() % 1)
            # What the last operation has left is done now.
            await send(_with_other_tokens(requests[-connections:], "b"), connections)
            control("--zero")
            await send(requests, connections, 1.0)
            control(f"--dump={operation}")
        nursery.cancel_scope.cancel()
    for client in clients:
        client.stream.close()
    return failures[0] if failures else None


def main() -> str | None:
    clock = SteppedClock()
    time.time = clock.current_time
    _run._ALLOW_DETERMINISTIC_SCHEDULING = True  # type: ignore[misc]  # Final, but made to be patched
    _run._r.seed(1)
    return trio.run(perform, *json.load(sys.stdin), clock=clock)


if __name__ == "__main__":
    sys.exit(main())
