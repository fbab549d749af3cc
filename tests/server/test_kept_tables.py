"""A restore keeps the tables that still equal their copies, and is still one step."""

from contextlib import asynccontextmanager

import pytest
import trio

from cluster.clusters import node, running
from server.test_processes import TABLE

NAMES = ("one", "two", "three")
[KEY] = [each["AttributeName"] for each in TABLE["KeySchema"]]


async def put(cluster, name, key, **more):
    await cluster.ask("PutItem", {"TableName": name, "Item": {KEY: {"S": key}, **more}})


async def contents(cluster):
    names = (await cluster.ask("ListTables", {}))["TableNames"]
    scans = {name: await cluster.ask("Scan", {"TableName": name, "ConsistentRead": True}) for name in names}
    return {name: {item[KEY]["S"] for item in scan["Items"]} for name, scan in scans.items()}


async def ids(cluster):
    return {
        name: (await cluster.ask("DescribeTable", {"TableName": name}))["Table"]["TableId"] for name in NAMES
    }


async def replaced_by_restore(cluster, id_):
    """Restore a snapshot, check the items, and return the names of the tables that are new."""
    before = await ids(cluster)
    await cluster.snapshots.restore(id_)
    assert await contents(cluster) == {name: {"seed"} for name in NAMES}
    return {name for name, new in (await ids(cluster)).items() if new != before[name]}


@asynccontextmanager
async def seeded(**of_three):
    async with running() as cluster:
        for name in NAMES:
            await cluster.ask(
                "CreateTable", TABLE | {"TableName": name} | (of_three if name == "three" else {})
            )
            await put(cluster, name, "seed")
        yield cluster, await cluster.snapshots.take()


async def test_a_restore_replaces_only_the_tables_that_have_changed(autojump_clock):
    async with seeded() as (cluster, id_):
        await cluster.ask("CreateTable", TABLE | {"TableName": "later"})
        for name in "one", "two", "one":
            await put(cluster, name, "new")
            assert await replaced_by_restore(cluster, id_) == {name}
        await cluster.ask("UpdateTable", {"TableName": "three", "DeletionProtectionEnabled": True})
        assert await replaced_by_restore(cluster, id_) == {"three"}
        assert len(await replaced_by_restore(cluster, id_)) == 1


@pytest.mark.slow
async def test_a_table_that_equals_another_snapshot_is_replaced(autojump_clock):
    async with seeded() as (cluster, first):
        await put(cluster, "two", "new")
        second = await cluster.snapshots.take()
        for _ in range(2):
            assert await replaced_by_restore(cluster, first) == {"two"}
            await cluster.snapshots.restore(second)
            assert (await contents(cluster))["two"] == {"seed", "new"}


@pytest.mark.slow
async def test_an_unchanged_table_still_gets_a_new_stream(autojump_clock):
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    async with seeded(StreamSpecification=stream) as (cluster, id_):
        for _ in range(2):
            assert await replaced_by_restore(cluster, id_) == {"three"}


@pytest.mark.slow
async def test_a_kept_table_keeps_its_auto_scaling(autojump_clock):
    units = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
    async with seeded(BillingMode="PROVISIONED", ProvisionedThroughput=units) as (cluster, _):
        target = {"ResourceId": "table/three", "ScalableDimension": "dynamodb:table:ReadCapacityUnits"}
        limits = {"ServiceNamespace": "dynamodb", "MinCapacity": 1, "MaxCapacity": 9}
        await cluster.ask("application-autoscaling:RegisterScalableTarget", target | limits)
        id_ = await cluster.snapshots.take()
        await put(cluster, "one", "new")
        assert await replaced_by_restore(cluster, id_) == {"one"}
        [kept] = node(cluster, "n1").view.targets.values()
        assert kept.table_id == (await ids(cluster))["three"]


def has_hidden_table(cluster):
    return any(each.is_restoring for each in node(cluster, "n1").view.tables.values())


@pytest.mark.slow
@pytest.mark.parametrize("change", ["write", "removal"])
async def test_a_change_of_a_kept_table_during_the_restore_is_undone(autojump_clock, change):
    async with seeded() as (cluster, id_):
        for number in range(8):  # so that its copy takes longer than the change
            await put(cluster, "one", str(number), text={"S": "x" * 300_000})
        id_, expected = await cluster.snapshots.take(), await contents(cluster)
        await put(cluster, "one", "new")
        async with trio.open_nursery() as nursery:
            nursery.start_soon(cluster.snapshots.restore, id_)
            while not has_hidden_table(cluster):
                await trio.lowlevel.checkpoint()
            if change == "write":
                await put(cluster, "two", "new")
            else:
                await node(cluster, "n1").catalog.reset(lambda table: table.spec.name == "two")
            assert has_hidden_table(cluster)
        assert await contents(cluster) == expected


@pytest.mark.slow
async def test_a_write_in_doubt_cannot_reach_a_restored_table(autojump_clock):
    async with seeded() as (cluster, id_):
        with trio.CancelScope() as scope:
            scope.cancel()
            await put(cluster, "two", "new")
        assert await replaced_by_restore(cluster, id_) == set(NAMES)
        await put(cluster, "one", "new")
        assert await replaced_by_restore(cluster, id_) == {"one"}


@pytest.mark.slow
async def test_a_restore_undoes_exactly_the_writes_before_one_moment(autojump_clock):
    async def write_in_turns(written):
        for number, name in enumerate(["two", "one", "three", "one"]):
            await put(cluster, name, str(number))
            written.append(str(number))

    async with seeded() as (cluster, id_):
        outcomes = set()
        for turns in range(0, 500, 4):
            await cluster.snapshots.restore(id_)
            await put(cluster, "one", "old")
            written = []
            async with trio.open_nursery() as nursery:
                nursery.start_soon(cluster.snapshots.restore, id_)
                for _ in range(turns):
                    autojump_clock.jump(0.002)  # it does not jump while this task is busy
                    await trio.lowlevel.checkpoint()
                await write_in_turns(written)
            left = sorted(set().union(*(await contents(cluster)).values()) - {"seed"})
            assert left == written[len(written) - len(left) :]
            outcomes.add(len(left))
            if len(left) == 4:  # the restore has ended before the first write
                break
        assert {0, 4} <= outcomes
