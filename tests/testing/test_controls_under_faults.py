"""Each control of a test cluster, under each fault of a node or the network.

A control is a generator. It makes its call under the fault, and checks its effect after the `yield`, when the fault is repaired.
"""

import inspect
import json
import tempfile
import time
from pathlib import Path

import pytest
import trio

from trinamo.client import connect
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.testing import cluster
from trinamo.testing.in_process import BadControlRequest

pytestmark = pytest.mark.slow

BOOKS = 6
SHELVES = {
    "TableName": "shelves",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
    "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "due"},
    "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True},
}


async def restart_beside_a_cut(faults):
    faults.isolate("n3")
    await faults.crash("n1")
    await faults.restart("n1")


FAULTS = {
    "crash": lambda faults: faults.crash("n1"),
    "isolate": lambda faults: faults.isolate("n1"),
    "pause": lambda faults: faults.pause("n1"),
    "drop to the leader": lambda faults: faults.drop(to="n1"),
    "drop from the leader": lambda faults: faults.drop(from_="n1"),
    "drop to a follower": lambda faults: faults.drop(to="n3"),
    "pause a follower": lambda faults: faults.pause("n3"),
    "cut one link": lambda faults: faults.partition(["n1"], ["n3"]),
    "delay": lambda faults: faults.delay_frames(ms=20),
    "restart": restart_beside_a_cut,
}


async def partitions(running):
    return [each for each in (await running.describe())["partitions"] if each["table"] == "books"]


async def node_names(running):
    return [each["id"] for each in (await running.describe())["nodes"]]


async def split(running, books, saved):
    parts = await running.split("books")
    assert [each["id"] for each in await partitions(running)] == parts
    yield
    assert [each["id"] for each in await partitions(running)] == parts
    assert len(parts) == 2
    assert await books.scan().count() == BOOKS + 1


async def transfer(running, books, saved):
    await running.faults.transfer("books", "n2")
    assert [each["leader"] for each in await partitions(running)] == ["n2"]
    yield


async def describe(running, books, saved):
    assert len(await partitions(running)) == 1
    assert (await running.regions())["tables"] == []
    assert (await running.transactions())["count"] == 0
    yield


async def add_node(running, books, saved):
    assert await running.add_node() == "n4"
    yield
    assert await running.add_node() == "n5", "the catalog has only one new node"


async def remove_node(running, books, saved):
    await running.remove_node("n2")
    yield
    assert await node_names(running) == ["n1", "n3", "n4", "n5"]
    assert await books.scan().count() == BOOKS + 1


async def load(running, books, saved):
    with tempfile.TemporaryDirectory() as folder:
        (seed := Path(folder, "shelves.csv")).write_text("id\ntop\n")
        table = {"Type": "AWS::DynamoDB::Table", "Properties": SHELVES}
        (template := Path(folder, "template.json")).write_text(json.dumps({"Resources": {"Shelves": table}}))
        await running.load(template, f"shelves={seed}")
    yield
    for setting, member in (
        ("TimeToLive", "TimeToLiveStatus"),
        ("ContinuousBackups", "PointInTimeRecoveryStatus"),
    ):
        assert f"'{member}': 'ENABLED'" in str(
            await running.request(f"Describe{setting}", {"TableName": "shelves"})
        )
    assert (await running.request("Scan", {"TableName": "shelves"}))["Count"] == 1


async def snapshot(running, books, saved):
    later = await running.snapshot()
    yield
    await books.delete({"id": "loan"})
    await running.restore(later)
    assert await books.scan().count() == BOOKS + 1


async def restore(running, books, saved):
    await running.restore(saved)
    yield
    assert await books.scan().count() == BOOKS


async def reset(running, books, saved):
    await running.reset()
    yield
    assert (await running.request("ListTables", {}))["TableNames"] == []


async def reset_region(running, books, saved):
    """Unlike a whole reset, this one does not begin with a repair."""
    await running._control_request("POST", "reset", {"region": "us-east-1"})
    yield
    assert (await running.request("ListTables", {}))["TableNames"] == []


async def advance(running, books, saved):
    assert await running.clock.advance("2h") == 7200
    assert await books.get({"id": "loan"}) is None
    yield
    assert await running.clock.advance(1) == 7201


CONTROLS = [split, transfer, describe, add_node, remove_node, load, snapshot, restore, reset, reset_region, advance]  # fmt: skip


async def prepare(running, db):
    """Return a table, and a snapshot that lacks its one item with a TTL."""
    books = db.table("books")
    await books.create({"id": "S"})
    ttl = {"Enabled": True, "AttributeName": "due"}
    await running.request("UpdateTimeToLive", {"TableName": "books", "TimeToLiveSpecification": ttl})
    await books.batch_put({"id": f"book{number}"} for number in range(BOOKS))
    saved = await running.snapshot()
    await books.put({"id": "loan", "due": int(time.time()) + 3600})
    return books, saved


async def inject(running, fault, after_s=0):
    if after_s:
        await trio.sleep(after_s)
    if inspect.isawaitable(started := FAULTS[fault](running.faults)):
        await started


def cluster_for(control, seed=1):
    return cluster(nodes=5 if control is remove_node else 3, seed=seed)


async def perform(running, steps):
    with trio.fail_after(90):
        async for _ in steps:
            running.faults.repair()
            await trio.sleep(2)


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("control", CONTROLS)
async def test_a_control_works_right_after_a_fault(autojump_clock, control, fault):
    async with cluster_for(control) as running, connect(running) as db:
        steps = control(running, *await prepare(running, db))
        await inject(running, fault)
        await perform(running, steps)


@pytest.mark.parametrize("after_ms", [5, 25, 45])
@pytest.mark.parametrize("fault", ["crash", "pause", "drop to the leader"])
@pytest.mark.parametrize("control", [split, add_node, load, restore, reset_region, advance])
async def test_a_control_that_a_fault_interrupts_has_its_effect_once(
    autojump_clock, control, fault, after_ms
):
    """A round trip takes 20 ms, so each moment loses the response to another step."""
    async with cluster_for(control) as running, connect(running) as db, trio.open_nursery() as nursery:
        steps = control(running, *await prepare(running, db))
        running.faults.delay_frames(ms=10)
        nursery.start_soon(inject, running, fault, after_ms / 1000)
        await perform(running, steps)


@pytest.mark.parametrize("control", [each for each in CONTROLS if each is not reset])
async def test_without_a_majority_a_control_fails_within_30_seconds(autojump_clock, control):
    async with cluster_for(control) as running, connect(running) as db:
        steps = control(running, *await prepare(running, db))
        running.faults.partition(*([name] for name in await node_names(running)))
        await running.faults.crash("n1")
        await running.faults.restart("n1")
        with trio.fail_after(30), pytest.raises(Exception, match=r"majority|ServiceUnavailable") as raised:
            await anext(steps)
        assert "may or may not" not in str(raised.value)


@pytest.mark.soak_cases("105", "145", "25", "65")
@pytest.mark.parametrize("after_ms", range(5, 160, 20))
async def test_a_repeated_restore_replaces_its_table_once(autojump_clock, after_ms):
    async with cluster(seed=1) as running, connect(running.via("n2")) as db:
        books, saved = await prepare(running, db)
        running.faults.delay_frames(ms=10)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(inject, running, "drop to the leader", after_ms / 1000)
            nursery.start_soon(running.restore, saved)
            tables = set()
            while nursery.child_tasks:
                await trio.sleep(0.005)
                tables |= {each["id"] for each in (await running.describe())["tables"]}
        assert len(tables) == 2, "the old table, and one restored table"
        assert await books.scan().count() == BOOKS


@pytest.mark.parametrize("after_ms", range(70, 200, 20))
async def test_an_interrupted_load_sets_every_setting(autojump_clock, after_ms):
    await test_a_control_that_a_fault_interrupts_has_its_effect_once(
        autojump_clock, load, "drop to the leader", after_ms
    )


@pytest.mark.parametrize("fault", ["isolate", "pause", "drop to the leader"])
async def test_a_test_run_returns_to_its_checkpoint(autojump_clock, fault):
    async with cluster(seed=1) as running, connect(running) as db, trio.open_nursery() as nursery:
        books, _ = await prepare(running, db)
        path = f"runs/{(await running._control_request('POST', 'runs', {}))['id']}/return"
        await running.request("DeleteTable", {"TableName": "books"})
        running.faults.delay_frames(ms=10)
        nursery.start_soon(inject, running, fault, 0.045)
        with trio.fail_after(60):
            await running._control_request("POST", path, {"checkpoint": 0})
        assert await books.scan().count() == BOOKS + 1
        await books.delete({"id": "loan"})
        running.faults.partition(["n1"], ["n2"], ["n3"])  # the end of a test removes it
        await running._control_request("POST", path, {"checkpoint": 0, "reset": True})
        assert await books.scan().count() == BOOKS + 1


@pytest.mark.parametrize("fault", ["isolate", "pause"])
async def test_a_global_table_is_reported_right_after_a_fault(autojump_clock, fault):
    async with cluster(seed=1) as running, connect(running) as db:
        books, _ = await prepare(running, db)
        replica = {"Create": {"RegionName": "eu-west-1"}}
        await running.request("UpdateTable", {"TableName": "books", "ReplicaUpdates": [replica]})
        await trio.sleep(5)
        await books.put({"id": "new"})
        await inject(running, fault)
        with trio.fail_after(30):
            if fault == "pause":
                assert "books" in str(await running._control_request("GET", "usage", {}))
            assert await running.lost_writes("books") == []


async def test_a_split_fails_in_time_if_only_its_partition_lacks_a_majority(autojump_clock):
    async with cluster(seed=1, nodes=5, partitions=6) as running, connect(running) as db:
        await prepare(running, db)
        for node in "n4", "n5":
            running.faults.drop(to=node)
        view = running._cluster.nodes[0].view
        [routes] = view.routes.values()
        keys = ({"id": {"S": str(number)}} for number in range(100))
        key = next(
            each
            for each in keys
            if {"n4", "n5"} <= set(routes.of(encode_key_parameter(routes.record.spec.keys, each)).replicas)
        )
        with trio.fail_after(30), pytest.raises(BadControlRequest, match="majority"):
            await running.split("books", key)


@pytest.mark.parametrize("after_s", [0, 0.1, 0.3, 2])
@pytest.mark.parametrize("control", [reset, reset_region, restore, split, advance])
async def test_a_control_just_after_two_crashes_changes_nothing(autojump_clock, control, after_s):
    """The leader still has its lease, and could commit the control's entry once the others are back."""
    async with cluster(seed=1) as running, connect(running) as db:
        books, saved = await prepare(running, db)
        await running.faults.crash("n2")
        await running.faults.crash("n3")
        await trio.sleep(after_s)
        with trio.fail_after(30), pytest.raises(BadControlRequest, match="majority") as raised:
            await anext(control(running, books, saved))
        await running.faults.restart("n2")
        await running.faults.restart("n3")
        await trio.sleep(10)
        assert await books.scan().count() == BOOKS + 1
        assert len(await partitions(running)) == 1
        assert "may or may not" not in str(raised.value)


async def test_a_change_without_a_response_is_called_unknown(autojump_clock):
    async def crash_both_after_the_probe():
        await trio.sleep(0.025)  # a round trip takes 20 ms
        await running.faults.crash("n2")
        await running.faults.crash("n3")

    async with cluster(seed=1) as running, connect(running) as db, trio.open_nursery() as nursery:
        await prepare(running, db)
        running.faults.delay_frames(ms=10)
        nursery.start_soon(crash_both_after_the_probe)
        with trio.fail_after(30), pytest.raises(BadControlRequest, match="may or may not have been split"):
            await running.split("books")


async def test_a_split_that_loses_the_majority_says_so_and_ends_later(autojump_clock):
    async with cluster(seed=1) as running, connect(running) as db:
        await prepare(running, db)
        await running.faults.crash("n3")
        running.faults.crash_at("split_copied")
        with trio.fail_after(30), pytest.raises(BadControlRequest, match="the split has begun"):
            await running.split("books")
        await running.faults.restart("n3")
        await trio.sleep(10)
        assert len(await partitions(running)) == 2


async def test_describe_says_that_no_node_knows_the_tables(autojump_clock):
    async with cluster(seed=1) as running, connect(running) as db:
        await prepare(running, db)
        assert "problems" not in await running.describe()
        for node in "n1", "n2", "n3":
            await running.faults.crash(node)
        await running.faults.restart("n1")
        assert "the tables are unknown" in (await running.describe())["problems"][0]
