"""With `--processes`, a burst of connections spreads over the processes."""

import os
import signal
import sys
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection
from pathlib import Path

import pytest

from dynamodb.support.server import serving, wait_until
from recovery.test_processes import RETURN_SECONDS_MAX, pids

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")]


def open_files(pid):
    for descriptor in Path(f"/proc/{pid}/fd").iterdir():
        with suppress(FileNotFoundError):
            yield str(descriptor.readlink())


def burst(server, processes, count):
    """Open connections at once, and return how many of them each process has accepted."""
    with ExitStack() as stack:
        address = server.url.removeprefix("http://")
        clients = [stack.enter_context(closing(HTTPConnection(address))) for _ in range(count)]
        for client in clients:
            client.connect()
        ports = {(client.port, client.sock.getsockname()[1]) for client in clients}

        def accepted():
            rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
            ours = {
                f"socket:[{row[9]}]" for row in rows if (int(row[1][-4:], 16), int(row[2][-4:], 16)) in ports
            }
            return [len(ours.intersection(open_files(pid))) for pid in processes]

        wait_until(lambda: sum(accepted()) == count, "all connections are accepted", RETURN_SECONDS_MAX)
        return accepted()


def test_a_burst_reaches_all_processes_and_does_not_need_a_stopped_one():
    with serving("--processes") as server:
        first, *others = processes = list(pids(server).values())
        os.kill(first, signal.SIGSTOP)
        try:
            assert sum(burst(server, others, 12)) == 12
        finally:
            os.kill(first, signal.SIGCONT)
        # On a busy machine, the others may pass over a process that gets no core.
        assert any(min(burst(server, processes, 300)) >= 98 for _ in range(20))
