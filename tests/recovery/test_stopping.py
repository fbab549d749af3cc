"""Every kind of server, when its terminal is closed or its directory is removed."""

import os
import shutil
import signal

import pytest

from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import DEV, serving, wait_until
from recovery.test_disks import running

pytestmark = pytest.mark.slow

NODE = ("node", "--id", "n1", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0")
SERVERS = pytest.mark.parametrize(
    "kind", [DEV, (*DEV, "--processes"), NODE], ids=["dev", "processes", "node"]
)
SECONDS_MAX = 60


@pytest.fixture(autouse=True)
def _not_under_nohup():
    before = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    yield
    signal.signal(signal.SIGHUP, before)


@pytest.mark.soak_cases("portable-node", "portable-processes")
@SERVERS
async def test_a_closed_terminal_leaves_stores_that_need_no_write_ahead_log(storage_engine, kind, tmp_path):
    item = {"pk": {"S": "last"}}
    with serving("--data", str(tmp_path), subcommand=kind, own_group=True) as server:
        client = connect(server.url)
        create_table(client, "tab", sort=None)
        client.put_item(TableName="tab", Item=item)
        for _ in ("shell", "kernel"):
            os.killpg(server.process.pid, signal.SIGHUP)
        assert (server.process.wait(SECONDS_MAX), server.complaints()) == (0, "")
    for file in [*tmp_path.rglob("*.log"), *tmp_path.rglob("*-wal")]:
        file.unlink()
    async with running(tmp_path) as cluster:
        assert (await cluster.ask("Scan", {"TableName": "tab", "ConsistentRead": True}))["Items"] == [item]
    assert not list(tmp_path.glob("*.damaged"))


def test_a_server_under_nohup_keeps_running():
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    with serving() as server:
        server.process.send_signal(signal.SIGHUP)
        create_table(connect(server.url), "tab", sort=None)
        assert connect(server.url).list_tables()["TableNames"] == ["tab"]


@pytest.mark.soak_cases("portable-node", "portable-processes")
@SERVERS
def test_a_server_whose_directory_is_removed_ends_with_one_line(storage_engine, kind, tmp_path):
    data = tmp_path / "data"
    with serving("--data", str(data), subcommand=kind) as server:
        shutil.rmtree(data)
        assert server.process.wait(SECONDS_MAX) == 1
        [line] = server.complaints().splitlines()
    assert f"{data} was removed" in line
    assert not data.exists()


def test_the_removed_directory_of_one_node_is_named_and_the_cluster_continues(tmp_path):
    with serving("--data", str(tmp_path)) as server:
        shutil.rmtree(tmp_path / "n1")
        assert server.try_change("health", method="GET")[1]["problems"] == [
            "the data directory of n1 was removed"
        ]
        wait_until(lambda: "was removed" in server.complaints(), "it is logged", SECONDS_MAX)
        client = connect(server.url)
        create_table(client, "tab", sort=None)
        client.put_item(TableName="tab", Item={"pk": {"S": "later"}})
        assert len(server.complaints().splitlines()) == 1
