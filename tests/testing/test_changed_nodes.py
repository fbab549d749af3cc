"""The nodes that a test adds or removes do not reach the next test. What wider fixtures have prepared does."""

from unittest.mock import patch

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import DEFAULT_ACCOUNT, pytest_run, write
from trinamo.testing import cluster_in_thread

pytestmark = pytest.mark.slow

IMPORTS = """
import boto3, pytest
from tables import *

twice = pytest.mark.parametrize("turn", [1, 2])

def nodes(cluster):
    return [each["id"] for each in cluster.describe()["nodes"]]
"""
ALONE = """
@twice
def test_replace(dynamodb_cluster, turn):
    assert nodes(dynamodb_cluster) == ["n1", "n2", "n3"]
    assert dynamodb_cluster.add_node() == "n4"
    dynamodb_cluster.remove_node("n2")
"""
WITH_DATA = """
@pytest.fixture(scope="module")
def db(dynamodb_module):
    db = boto3.client("dynamodb")
    db.create_table(**table("orders"))
    put(db, "orders")
    return db

@pytest.fixture
def fourth(dynamodb_cluster):
    dynamodb_cluster.add_node()

@twice
def test_replace(db, fourth, dynamodb_cluster, turn):
    assert (nodes(dynamodb_cluster), ids(db, "orders")) == (["n1", "n2", "n3", "n4"], ["a"])
    dynamodb_cluster.remove_node("n1")
"""
WITH_SNAPSHOT = """
@pytest.fixture(scope="module")
def saved(dynamodb_module):
    boto3.client("dynamodb").create_table(**table("orders"))
    return dynamodb_module.snapshot()

@twice
def test_replace(saved, dynamodb_cluster, turn):
    dynamodb_cluster.restore(saved)
    first, _, _ = nodes(dynamodb_cluster)
    dynamodb_cluster.add_node()
    dynamodb_cluster.add_node()
    dynamodb_cluster.remove_node(first)
"""
WITH_NODE = """
@pytest.fixture(scope="module")
def extra(dynamodb_module):
    return dynamodb_module.add_node()

@twice
def test_add(extra, dynamodb_cluster, turn):
    assert nodes(dynamodb_cluster) == ["n1", "n2", "n3", extra]
    dynamodb_cluster.faults.crash(dynamodb_cluster.add_node())

@twice
def test_remove(extra, dynamodb_cluster, turn):
    first, _, _, _ = nodes(dynamodb_cluster)
    dynamodb_cluster.remove_node(first)
"""
WITH_PORT = """
@pytest.fixture(scope="module")
def tcp_url(dynamodb_module):
    return dynamodb_module.tcp_url

@twice
def test_port(tcp_url, dynamodb_cluster, turn):
    assert dynamodb_cluster.tcp_url == tcp_url
    assert nodes(dynamodb_cluster) == ["n1", "n2", "n3"]
    dynamodb_cluster.add_node()
    dynamodb_cluster.remove_node(nodes(dynamodb_cluster)[0])
"""
WITH_CACHED_PORT = """
import asyncio
from trinamo.client import connect

cached = {}

@twice
def test_port(dynamodb_cluster, turn):
    async def list_tables():
        async with connect(cached.setdefault("url", dynamodb_cluster.tcp_url)) as db:
            return await db.list_tables()

    assert asyncio.run(list_tables()) == {"TableNames": []}
    assert dynamodb_cluster.add_node() == "n4"
"""
WITH_CONNECTION = """
import asyncio
from anyio.from_thread import start_blocking_portal
from trinamo.client import Add, connect

@pytest.fixture(scope="module", params=["running loop", "idle loop"])
def visit(dynamodb_module, request):
    dynamodb_module.load(table("pages"))
    client = connect(dynamodb_module.tcp_url)

    async def add():  # the client cannot retry this write after a lost connection
        await db.table("pages").update({"id": "home"}, Add("visits", 1))

    if request.param == "running loop":
        with start_blocking_portal() as portal, portal.wrap_async_context_manager(client) as db:
            yield lambda: portal.call(add)
    else:
        with asyncio.Runner() as runner:
            db = runner.run(client.__aenter__())
            yield lambda: runner.run(add())
            runner.run(client.__aexit__(None, None, None))

@twice
def test_write(visit, dynamodb_cluster, turn):
    visit()
    dynamodb_cluster.add_node()
    dynamodb_cluster.remove_node(nodes(dynamodb_cluster)[1])
"""
WITH_LATE_NODE = """
@pytest.fixture(scope="module")
def extra(dynamodb_module):
    return dynamodb_module.add_node()

@twice
def test_request(dynamodb_module, dynamodb_cluster, request, turn):
    assert request.getfixturevalue("extra") in nodes(dynamodb_cluster)

def test_clean_up(extra, dynamodb_cluster):
    dynamodb_cluster.remove_node(extra)

def test_afterward(dynamodb_cluster):
    assert nodes(dynamodb_cluster) == ["n1", "n2", "n3"]
"""
AT_SERVER = """
@twice
def test_add(dynamodb_cluster, turn):
    assert nodes(dynamodb_cluster) == ["n1", "n2", "n3"]
    dynamodb_cluster.add_node()
"""


def test_each_test_begins_with_the_nodes_of_its_fixtures(tmp_path):
    modules = ALONE, WITH_DATA, WITH_SNAPSHOT, ALONE, WITH_NODE, ALONE
    write(tmp_path, {f"test_{number}.py": IMPORTS + each for number, each in enumerate(modules)})
    output = pytest_run(tmp_path)
    assert "\n14 passed in" in output, output


def test_a_fixture_keeps_its_port_and_the_node_that_it_adds_during_a_test(tmp_path):
    write(tmp_path, {"test_1.py": IMPORTS + WITH_PORT, "test_2.py": IMPORTS + WITH_LATE_NODE})
    output = pytest_run(tmp_path)
    assert "\n6 passed in" in output, output


def test_a_cached_tcp_url_and_an_open_client_outlast_a_change_of_nodes(tmp_path):
    write(tmp_path, {"test_1.py": IMPORTS + WITH_CACHED_PORT, "test_2.py": IMPORTS + WITH_CONNECTION})
    output = pytest_run(tmp_path, "--tb=short")
    assert "\n6 passed in" in output, output


def test_a_running_server_loses_the_nodes_that_a_test_has_added(tmp_path):
    write(tmp_path, {"test_nodes.py": IMPORTS + AT_SERVER})
    with serving() as server:
        output = pytest_run(tmp_path, "-o", f"dynamodb_endpoint={server.url}", DEFAULT_ACCOUNT)
        assert "\n2 passed in" in output, output
        assert len(server.view("cluster")["nodes"]) == 3


def test_a_test_can_still_replace_the_tcp_url(monkeypatch):
    with cluster_in_thread(nodes=1) as cluster:
        with patch.object(cluster, "tcp_url", "patched"):
            assert cluster.tcp_url == "patched"
        monkeypatch.setattr(cluster, "tcp_url", "tcp://127.0.0.1:0")
        assert cluster.tcp_url == "tcp://127.0.0.1:0"
