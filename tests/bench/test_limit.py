"""`trinamo bench limit`, and its bare server."""

import json
import select
import socket
import subprocess
import sys
from contextlib import ExitStack, closing

import pytest
from click.testing import CliRunner

from figures.tables import BENCHMARKS
from trinamo.lsm import rocks
from trinamo.selfcheck.bench.cli import bench
from trinamo.selfcheck.bench.harness import payload
from trinamo.selfcheck.bench.harness.bare_server import BareServer
from trinamo.world.storage import DATA

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(
        rocks.is_missing() or not hasattr(select, "epoll"), reason="needs rocksdict and epoll"
    ),
]

SHORT = ["limit", "--seconds", "0.1"]


def test_the_bare_server_writes_three_rows_of_each_trade_to_each_store():
    with ExitStack() as stack:
        stores = [stack.enter_context(closing(rocks.RocksEngine(None))) for _ in range(3)]
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        server = stack.enter_context(closing(BareServer(listener, stores)))
        client = stack.enter_context(socket.create_connection(listener.getsockname()))
        server.run_pass()
        statuses = []
        for body in ({"Item": payload.trade(1)}, {"TableName": "no item"}, {"Item": payload.trade(2)}):
            request = payload.render("PutItem", body, "localhost")
            for part in request[:-5], request[-5:]:
                client.sendall(part)
                server.run_pass()
            statuses.append(client.recv(4096).split()[1])
        assert statuses == [b"200", b"400", b"200"]
        first, *others = (dict(store.scan(DATA, b"a", b"z")) for store in stores)
    assert others == [first, first]
    assert [key[:1] for key in first] == [b"f", b"f", b"i", b"i", b"x", b"x"]
    items = [json.loads(value) for key, value in first.items() if key.startswith(b"i")]
    assert sorted(items, key=lambda item: item["order"]["S"]) == [payload.trade(1), payload.trade(2)]


@pytest.mark.usefixtures("without_wrk")
@pytest.mark.soak
def test_each_round_has_its_share_of_the_limit():
    result = CliRunner().invoke(bench, [*SHORT, "--connections", "2", "--rounds", "2", "--json"])
    assert result.exit_code == 0, result.output
    found = json.loads(result.stdout)
    [row] = found["rows"]
    own, bare = row["trinamo"], row["bare"]
    assert (own["system"], bare["system"]) == ("trinamo", "bare server")
    assert row["shares"] == [own["rates"][number] / bare["rates"][number] for number in range(2)]
    assert "| 2 connections |" in BENCHMARKS["limit"].render(found)


@pytest.mark.parametrize(
    ("removal", "missing"),
    [("sys.modules['rocksdict'] = None", "rocksdict"), ("import select; del select.epoll", "epoll")],
    ids=["rocksdict", "epoll"],
)
@pytest.mark.soak
def test_a_missing_requirement_is_named_in_one_line(removal, missing):
    # Trio is imported first, because it needs epoll on Linux.
    program = f"import sys, trio; {removal}; from trinamo.selfcheck.bench.cli import bench; bench({SHORT})"
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    [line] = ended.stderr.strip().splitlines()
    assert (ended.returncode, "the bare server needs" in line, missing in line) == (1, True, True)
