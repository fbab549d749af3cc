"""The three kinds of test clusters have the same control methods, and each raises its own errors."""

import inspect
import threading
from contextlib import ExitStack
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, HTTPServer

import freezegun
import pytest

import trinamo.testing
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.testing.clusters.running import ControlRefused, RunningCluster
from trinamo.usage.meter import RECORDINGS_MAX

TABLE = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.fixture(scope="module")
def threaded():
    with trinamo.testing.cluster_in_thread(nodes=1) as cluster:
        yield cluster


@pytest.fixture
def running(threaded):
    threaded.reset()
    return RunningCluster(threaded.url, None, "us-east-1")


async def done(result):
    return await result if inspect.isawaitable(result) else result


async def check_methods(cluster, refusal):
    empty = await done(cluster.snapshot())
    await done(cluster.request("CreateTable", TABLE))
    parts = await done(cluster.split("orders", {"id": {"S": "m"}}))
    shown = await done(cluster.describe())
    assert sorted(parts) == sorted(each["id"] for each in shown["partitions"] if each["table"] == "orders")
    assert await done(cluster.transactions()) == {"count": 0, "transactions": []}
    assert (await done(cluster.regions("a&lost=many")))["tables"] == []  # a name stays one parameter
    assert await done(cluster.clock.advance("2m")) == 120
    await done(cluster.restore(empty))
    assert (await done(cluster.describe()))["tables"] == []
    cluster.remove_snapshot(empty)
    for method, argument, text in [
        (cluster.restore, empty, "there is no snapshot"),
        (cluster.split, "orders", "orders"),
        (cluster.remove_node, "n9", "n9"),
        (cluster.clock.advance, "soon", "not a valid duration"),
    ]:
        with pytest.raises(refusal, match=text):
            await done(method(argument))
    with pytest.raises(ValueError, match="there is no global table orders"):
        await done(cluster.lost_writes("orders"))


async def test_a_cluster_in_the_event_loop_has_the_methods_and_a_short_repr():
    async with trinamo.testing.cluster(nodes=1) as cluster:
        await check_methods(cluster, BadControlRequest)
        assert repr(cluster) == f"<TrioCluster 1 node, in memory at {cluster.url}>"


async def test_a_cluster_in_a_thread_has_the_methods(threaded):
    threaded.reset()
    await check_methods(threaded, BadControlRequest)


async def test_a_running_server_has_the_methods(running):
    await check_methods(running, ControlRefused)


def test_too_many_blocks_of_usage_raise_a_runtime_error(threaded):
    with ExitStack() as blocks:
        first = threaded.usage().__enter__()
        for _ in range(RECORDINGS_MAX):
            blocks.enter_context(threaded.usage())
        with pytest.raises(RuntimeError, match=rf"at most {RECORDINGS_MAX} usage\(\) blocks"):
            first.__exit__()


@pytest.mark.slow
def test_frozen_time_that_jumps_does_not_end_a_request_to_a_running_server(running):
    with freezegun.freeze_time(datetime.now(UTC), auto_tick_seconds=3600):
        assert running.describe()["tables"] == []


def test_another_kind_of_server_and_a_closed_port_are_named():
    class Page(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_error(404)

    with HTTPServer(("127.0.0.1", 0), Page) as server:
        cluster = RunningCluster(f"http://127.0.0.1:{server.server_port}", None, "us-east-1")
        threading.Thread(target=server.handle_request, daemon=True).start()
        with pytest.raises(ControlRefused, match=f"at {cluster.url}: /_trinamo/cluster has status 404"):
            cluster.describe()
    with pytest.raises(ConnectionError, match=f"no cluster responds at {cluster.url}"):
        cluster.describe()
