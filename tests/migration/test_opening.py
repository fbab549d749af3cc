"""Directories that the releases wrote open whole, and what was in progress in them continues."""

import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import until
from dynamodb.support.kinesis import serving_kinesis
from migration.answers import (
    ABROAD,
    HOME,
    IN_DOUBT,
    UNFINISHED,
    Tree,
    read_everything,
    read_stream,
    scan,
    transaction,
)
from migration.directories import NAMES, Opened, assert_whole, opened, unpack
from trinamo.lsm.formats import MIGRATED, SUBSETS
from trinamo.migration.directory import MIGRATIONS
from trinamo.triggers import EventSourceMapping

pytestmark = pytest.mark.rocksdb

CONTINUED = ["format1-stopped", "format1-killed", "format4-killed"]
ORDERS = "/".join(HOME) + "/orders"


def test_every_format_that_opens_has_fixtures() -> None:
    assert MIGRATIONS.keys() == MIGRATED
    for number in MIGRATED | SUBSETS:
        assert {f"format{number}-stopped", f"format{number}-killed"} <= set(NAMES)


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
async def test_every_answer_is_the_one_that_the_release_gave(
    name: str, tmp_path: Path, autojump_clock: MockClock
) -> None:
    directory = unpack(name, tmp_path)
    nodes = sorted(directory.path.iterdir())
    assert len(directory.answers[f"{ORDERS} items"]) > 20
    await assert_whole(directory)
    assert sorted(directory.path.iterdir()) == nodes, "neither more nodes nor anything else"


async def _orders_records(db: Opened) -> list[Tree]:
    table = (await db.call(HOME, "DescribeTable", {"TableName": "orders"}))["Table"]
    shards = (await read_stream(db.call, HOME, table["LatestStreamArn"]))["Shards"]
    return [record["dynamodb"] for shard in shards for record in shard["Records"]]


@pytest.mark.slow
@pytest.mark.parametrize("name", CONTINUED)
async def test_old_items_can_be_deleted_without_a_rest(
    name: str, tmp_path: Path, autojump_clock: MockClock
) -> None:
    """Keys, sizes and sets must be exactly those that this version would have written."""
    directory = unpack(name, tmp_path)
    items = directory.answers[f"{ORDERS} items"]
    async with opened(directory) as db:
        before = await _orders_records(db)
        for item in items:
            await db.call(HOME, "PutItem", {"TableName": "orders", "Item": item})
        assert await _orders_records(db) == before, "an equal item is no change"
        for item in items:
            key = {each: item[each] for each in ("customer", "number")}
            await db.call(HOME, "DeleteItem", {"TableName": "orders", "Key": key})
    async with opened(directory) as db:
        for index in (None, "by-day", "by-token", "by-status", "tokens"):
            assert await scan(db.call, HOME, "orders", index) == []
        table = (await db.call(HOME, "DescribeTable", {"TableName": "orders"}))["Table"]
        for index in [table, *table["LocalSecondaryIndexes"], *table["GlobalSecondaryIndexes"]]:
            assert (index["ItemCount"], index.get("IndexSizeBytes", index.get("TableSizeBytes"))) == (0, 0)
        added = [record for record in await _orders_records(db) if record not in before]
    assert len(added) == len(items)
    for record in added:
        earlier = [int(each["SequenceNumber"]) for each in before if each["Keys"] == record["Keys"]]
        assert int(record["SequenceNumber"]) > max(earlier)


@pytest.mark.slow
@pytest.mark.parametrize("name", CONTINUED)
async def test_unfinished_indexes_are_finished_and_items_expire(
    name: str, tmp_path: Path, autojump_clock: MockClock
) -> None:
    async with opened(unpack(name, tmp_path)) as db:
        await trio.sleep(2)
        for table in (UNFINISHED + "lagging", UNFINISHED + "filling"):
            items, entries = await scan(db.call, HOME, table), await scan(db.call, HOME, table, "by-group")
            assert len(items) == 5
            assert sorted(entries, key=str) == sorted(items, key=str)
        assert len(await scan(db.call, HOME, "sessions")) == 4
        await db.cluster.wall_clock.advance(1000 * 3600)
        assert sorted(item["id"]["N"] for item in await scan(db.call, HOME, "sessions")) == ["20", "21"]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["format1-killed", "format4-killed"])
async def test_a_trigger_and_a_destination_continue_where_they_were(name: str, tmp_path: Path) -> None:
    events: list[Any] = []

    async def function(event: Tree) -> None:
        events.extend(record["dynamodb"]["Keys"]["id"]["N"] for record in event["Records"])

    with serving_kinesis("events") as kinesis:
        async with opened(unpack(name, tmp_path), kinesis_endpoint=kinesis.url) as db:
            trigger = (await scan(db.call, HOME, "trinamo-triggers"))[0]["trigger"]["S"]
            db.cluster.triggers.add("events", function, EventSourceMapping(), name=trigger)

            def delivered() -> set[str]:
                return {each["dynamodb"]["Keys"]["id"]["N"] for each in kinesis.records("events")}

            await until(db.cluster, lambda: len(set(events)) >= 3 and len(delivered()) >= 3)
    assert set(events) == delivered() == {"3", "4", "5"}, "at least once, and none that was taken before"


@pytest.mark.slow
async def test_a_transaction_in_doubt_is_decided_after_a_split(
    tmp_path: Path, autojump_clock: MockClock
) -> None:
    async with opened(unpack("format4-killed", tmp_path)) as db:
        await trio.sleep(15)
        tables = {table.spec.name: table for table in db.cluster.nodes[0].view.tables.values()}
        assert (len(tables[UNFINISHED + "lagging"].partitions), tables[UNFINISHED + "lagging"].splits) == (
            3,
            (),
        )
        assert len(await scan(db.call, HOME, IN_DOUBT)) in (0, 10)
        for number in range(10):
            await db.call(HOME, "DeleteItem", {"TableName": IN_DOUBT, "Key": {"id": {"N": str(number)}}})


@pytest.mark.slow
@pytest.mark.parametrize("name", ["format4-stopped", "format4-killed"])
async def test_tokens_are_remembered(name: str, tmp_path: Path, autojump_clock: MockClock) -> None:
    directory = unpack(name, tmp_path)
    async with opened(directory) as db:
        for size in (1, 6):
            await db.call(HOME, "TransactWriteItems", transaction(size))
        assert await read_everything(db.call) == directory.answers


@pytest.mark.slow
async def test_a_migrated_cluster_loses_a_node_and_gains_one(
    tmp_path: Path, autojump_clock: MockClock
) -> None:
    """Its logs are empty, so the new node gets snapshots."""
    directory = unpack("format1-killed", tmp_path)
    async with opened(directory) as db:
        await db.cluster.add_node()
        await db.cluster.remove_node("n2")
        assert await read_everything(db.call) == directory.answers


@pytest.mark.slow
@pytest.mark.parametrize(("name", "loaded"), [("format1-one-node", True), ("format4-stopped", False)])
def test_the_migration_is_imported_only_if_it_is_needed(name: str, loaded: bool, tmp_path: Path) -> None:
    program = (
        "import pathlib, sys; from trinamo.server.nodes.directory import upgrade;"
        "upgrade(pathlib.Path(sys.argv[1]), len); print('trinamo.migration' in sys.modules)"
    )
    command = [sys.executable, "-c", program, str(unpack(name, tmp_path).path)]
    assert subprocess.run(command, capture_output=True, text=True, check=True).stdout == f"{loaded}\n"


@pytest.mark.slow
@pytest.mark.parametrize("name", ["format6-stopped", "format6-killed", "format7-killed"])
async def test_a_region_gets_the_writes_that_it_lacked(name, tmp_path, autojump_clock):
    async with opened(unpack(name, tmp_path)) as db:
        assert (await db.call(ABROAD, "Scan", {"TableName": "everywhere"}))["Items"] == [{"id": {"N": "1"}}]
