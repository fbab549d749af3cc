"""A server starts again after it has stopped while nodes joined or left, or while a partition was split.

A stop comes at the moment at which the first node learns of a change of the catalog. So the change is committed, and no store has it yet.
"""

import itertools
import json
import tempfile
from contextlib import asynccontextmanager, suppress
from functools import partial
from pathlib import Path

import pytest
import trio
from trio.testing import MockClock

from cli.calls import run_in_process
from cluster.clusters import until
from dynamodb.support.server import serving
from server.test_processes import TABLE
from trinamo.base import OperatingError
from trinamo.cluster.records import NodeState
from trinamo.faults.verbs import read_verb
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.config import Config
from trinamo.server.launch.serve import single_cause
from trinamo.server.nodes import engine
from trinamo.server.service.cluster import Cluster

pytestmark = pytest.mark.slow

KEYS = ["apple", "birch", "cedar", "dogwood"]
START_S = 5.0  # of virtual time: a few elections


@asynccontextmanager
async def started(path, nodes=3, faults=()):
    cluster = Cluster(Config(nodes=nodes, partitions=1, data=path))
    for fault in faults:
        cluster.injector.add(*read_verb(fault))
    async with trio.open_nursery() as nursery:
        begin = trio.current_time()
        await nursery.start(cluster.run)
        assert trio.current_time() - begin < START_S
        yield cluster
        nursery.cancel_scope.cancel()


async def stop_during(path, change, is_moment, **size):
    """Fill a table, begin `change`, and stop all nodes as soon as `is_moment` is true for a node's copy of the catalog."""
    async with started(path, **size) as cluster, trio.open_nursery() as nursery:
        await cluster.ask("CreateTable", TABLE)
        for key in KEYS:
            await cluster.ask("PutItem", {"TableName": "tab", "Item": {"pk": {"S": key}}})
        stopped = trio.Event()

        def stop_if_due(view):
            if not stopped.is_set() and is_moment(view):
                stopped.set()
                for node in cluster.nodes:
                    node.crash()

        async def request():
            with suppress(BadControlRequest, OperatingError):  # its node has stopped
                await change(cluster)

        for node in cluster.nodes:
            node.view.subscribe(lambda _, view=node.view: stop_if_due(view))
        nursery.start_soon(request)
        await stopped.wait()
        nursery.cancel_scope.cancel()


def is_at_rest(view):
    nodes_change = any(record.state is not NodeState.ACTIVE for record in view.topology.nodes)
    return not (nodes_change or any(view.moving) or any(table.splits for table in view.tables.values()))


async def check_completed(cluster, path, names):
    """The change ends without another request, and the nodes and their directories are those that it asked for."""
    await until(cluster, lambda: all(is_at_rest(node.view) for node in cluster.nodes))
    await until(cluster, lambda: sorted(each.name for each in path.glob("n*")) == names)
    assert [node.id for node in cluster.nodes] == list(cluster.node_ids) == names
    items = (await cluster.ask("Scan", {"TableName": "tab", "ConsistentRead": True}))["Items"]
    assert sorted(item["pk"]["S"] for item in items) == KEYS


@pytest.mark.parametrize("removed", ["n1", pytest.param("n3", marks=pytest.mark.slow)])
async def test_a_start_ends_a_node_whose_removal_no_store_knows(removed, autojump_clock):
    others = [name for name in ("n1", "n2", "n3", "n4") if name != removed]
    with tempfile.TemporaryDirectory() as folder:  # a planted bug runs this test without fixtures
        path = Path(folder)
        await stop_during(
            path, lambda cluster: cluster.remove_node(removed), lambda view: view.topology.removed, nodes=4
        )
        async with started(path) as cluster:
            assert list(cluster.node_ids) == others
            await check_completed(cluster, path, others)


async def test_a_start_runs_a_node_whose_addition_no_store_knows(autojump_clock):
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder)
        await stop_during(path, Cluster.add_node, lambda view: view.topology.find("n4"))
        async with started(path) as cluster:
            assert [node.id for node in cluster.nodes] == ["n1", "n2", "n3", "n4"]
            await check_completed(cluster, path, ["n1", "n2", "n3", "n4"])


async def split(cluster):
    [table] = cluster.nodes[0].view.tables.values()
    await cluster.nodes[0].catalog.begin_split(table.table_id, b"\x80")


@pytest.mark.parametrize(
    ("change", "size", "names"),
    [
        (lambda cluster: cluster.remove_node("n1"), {"nodes": 4}, ["n2", "n3", "n4"]),
        (Cluster.add_node, {"nodes": 1}, ["n1", "n2"]),
        (Cluster.add_node, {}, ["n1", "n2", "n3", "n4"]),
        (split, {}, ["n1", "n2", "n3"]),
    ],
    ids=["removal", "addition of a second node", "addition", "split"],
)
async def test_a_change_is_completed_after_a_stop_at_each_of_its_steps(
    change, size, names, tmp_path, autojump_clock
):
    for step in itertools.count(1):
        path, versions = tmp_path / str(step), {}

        def is_moment(view, versions=versions, step=step):
            if view.version > max(versions, default=-1) and (versions or not is_at_rest(view)):
                versions[view.version] = is_at_rest(view)
            return len(versions) == step or any(versions.values())

        await stop_during(path, change, is_moment, **size)
        async with started(path, **size) as cluster:
            await check_completed(cluster, path, names)
        if any(versions.values()):
            break
    assert step > 1


async def test_a_start_that_gives_up_says_what_it_has_waited_for(autojump_clock, monkeypatch):
    monkeypatch.setattr(engine, "START_MAX_S", 2.0)
    with pytest.RaisesGroup(OSError, flatten_subgroups=True) as raised:
        async with started(
            None, nodes=4, faults=[{"verb": "partition", "groups": [["n1", "n4"], ["n2"], ["n3"]]}]
        ):
            pass
    assert str(single_cause(raised.value)) == (
        "no majority of the nodes responded within 2 seconds: n1 waits for the catalog, which is stored on n1, n2, n3; "
        "it gets no response from n2, n3"
    )


def is_leaving(view):
    return any(record.state is NodeState.LEAVING for record in view.topology.nodes)


@pytest.mark.soak_cases("begun")
@pytest.mark.parametrize(
    "is_moment", [is_leaving, lambda view: view.topology.removed], ids=["begun", "ended"]
)
def test_processes_create_the_tables_although_the_first_node_is_being_removed(is_moment, tmp_path):
    data, declared = tmp_path / "data", tmp_path / "tables.json"
    stop = partial(stop_during, data, lambda cluster: cluster.remove_node("n1"), is_moment, nodes=4)
    trio.run(stop, clock=MockClock(autojump_threshold=0))
    names = [f"new{number}" for number in range(30)]  # the removal ends before the last one is created
    declared.write_text(json.dumps([TABLE | {"TableName": name} for name in names]))
    with serving("--processes", "--data", str(data), "--init", str(declared)) as server:
        listed = run_in_process("table", "list", "--endpoint", server.url).stdout
        assert [name for name in names if f'"{name}"' not in listed] == []
        if is_moment is not is_leaving:
            assert "3 nodes" in server.ready_line
            assert "in 3 processes" in server.ready_line
