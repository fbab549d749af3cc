"""Claims about disks that fail, fill up, or lose data, under a whole cluster on a directory."""

import os
import resource
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest
import trio
from botocore.exceptions import ClientError, ReadTimeoutError
from structlog.testing import capture_logs

from cluster.clusters import leads, until
from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import serving, wait_until
from trinamo.base import StorageFull
from trinamo.model.requests.errors import ApiError
from trinamo.partition.messages.indexes import Backfill
from trinamo.partition.messages.splits import EndRange
from trinamo.server.config import Config
from trinamo.server.control.splits import split_table
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.control_api import routes_of

pytestmark = pytest.mark.slow

RECOVERY_SECONDS_MAX = 20.0
# The portable engine finds all damage when it opens a store.
ON_ROCKSDB = pytest.mark.parametrize("storage_engine", ["rocksdb"], indirect=True)


@asynccontextmanager
async def running(path: Path, nodes: int = 3) -> AsyncIterator[Cluster]:
    cluster = Cluster(Config(data=path, nodes=nodes))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        yield cluster
        nursery.cancel_scope.cancel()


async def create(cluster: Cluster) -> None:
    await cluster.ask(
        "CreateTable",
        {
            "TableName": "tab",
            "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        },
    )


def fill_disk(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(
        os, "statvfs", lambda _: SimpleNamespace(f_blocks=1 << 30, f_bavail=1, f_bfree=1, f_frsize=4096)
    )


@pytest.mark.usefixtures("storage_engine")
async def test_a_disk_that_is_almost_full_refuses_new_data_only(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    one, other = {"pk": {"S": "one"}}, {"pk": {"S": "other"}}
    async with running(tmp_path) as cluster:
        await create(cluster)
        for item in (one, other):
            await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
        with monkeypatch.context() as patch:
            fill_disk(patch)
            for operation, request in (
                ("PutItem", {"TableName": "tab", "Item": one}),
                ("UpdateItem", {"TableName": "tab", "Key": one}),
                ("BatchWriteItem", {"RequestItems": {"tab": [{"PutRequest": {"Item": one}}]}}),
                ("TransactWriteItems", {"TransactItems": [{"Put": {"TableName": "tab", "Item": one}}]}),
            ):
                with pytest.raises(
                    ApiError, match="The disk is almost full, so writes are rejected"
                ) as refused:
                    await cluster.ask(operation, request)
                assert refused.value.status == 503
            assert (await cluster.ask("GetItem", {"TableName": "tab", "Key": one}))["Item"] == one
            await cluster.ask("DeleteItem", {"TableName": "tab", "Key": other})
        await cluster.ask("PutItem", {"TableName": "tab", "Item": other})


async def test_a_split_copies_no_items_while_the_disk_is_almost_full(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    await load(tmp_path, 50)
    async with running(tmp_path) as cluster, trio.open_nursery() as nursery:
        node = cluster.nodes[0]
        with monkeypatch.context() as patch:
            fill_disk(patch)
            nursery.start_soon(split_table, cluster, "tab")
            await until(cluster, lambda: any(record.splits for record in node.view.tables.values()))
            [table] = node.view.tables.values()
            with pytest.raises(StorageFull):
                await node.router.call(table.partitions[0], Backfill(table.partitions[0].epoch, b""))
        # Now there is space, and the split is completed.


async def test_a_split_is_completed_on_a_full_disk_if_the_range_has_ended(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Requests for the keys beyond the end wait for that."""
    async with running(tmp_path) as cluster:
        await create(cluster)
        node = cluster.nodes[0]
        [table] = node.view.tables.values()
        [route] = table.partitions
        assert (await node.router.call(route, EndRange(route.epoch, b"\x80"))).done
        fill_disk(monkeypatch)
        await node.catalog.begin_split(table.table_id, b"\x80")
        await until(cluster, lambda: len(node.view.routes[table.table_id].record.partitions) == 2)


def damage(path: Path) -> None:
    """Overwrite some bytes in the middle of the largest file of a node."""
    largest = max(path.glob("*.sst"), key=lambda file: file.stat().st_size)
    with largest.open("r+b") as file:
        file.seek(largest.stat().st_size // 2)
        file.write(b"\xde\xad" * 8)


def copies(cluster: Cluster) -> list[set[int]]:
    """Return, for each partition, the numbers of items of its voters that run."""
    found: dict[int, list[int]] = {}
    for node in cluster.nodes:
        for partition, replica in node.host.replicas.items():
            if node.id in replica.core.membership.voters:
                found.setdefault(partition, []).append(replica.state.applied.counts[0])
    return [set(counts) for counts in found.values() if len(counts) == len(cluster.nodes)]


async def load(path: Path, items: int, nodes: int = 3) -> None:
    async with running(path, nodes) as cluster:
        await create(cluster)
        for first in range(0, items, 25):
            puts = [
                {"PutRequest": {"Item": {"pk": {"S": str(number)}, "v": {"S": "x" * 500}}}}
                for number in range(first, first + 25)
            ]
            await cluster.ask("BatchWriteItem", {"RequestItems": {"tab": puts}})


@ON_ROCKSDB
@pytest.mark.usefixtures("storage_engine")
async def test_reads_of_a_damaged_block_move_to_another_node_and_the_damaged_store_is_rebuilt(
    tmp_path: Path,
) -> None:
    await load(tmp_path, 500)
    damage(tmp_path / "n1")
    async with running(tmp_path) as cluster:
        [table] = cluster.nodes[0].view.tables.values()
        await until(cluster, lambda: leads(cluster, "n1", table.partitions[0].partition))
        for number in range(500):
            key = {"pk": {"S": str(number)}}
            found = await cluster.ask("GetItem", {"TableName": "tab", "Key": key, "ConsistentRead": True})
            assert found["Item"]["pk"] == key["pk"]
        await until(cluster, (tmp_path / "n1.damaged").exists)
        await until(cluster, lambda: {500} in copies(cluster))
        await cluster.faults.crash("n2")
        answer = await cluster.ask("Scan", {"TableName": "tab", "ConsistentRead": True, "Select": "COUNT"})
        assert answer["Count"] == 500


@ON_ROCKSDB
@pytest.mark.usefixtures("storage_engine")
async def test_a_single_node_with_a_damaged_block_serves_the_rest_and_says_so(tmp_path: Path) -> None:
    await load(tmp_path, 500, nodes=1)
    damage(tmp_path / "n1")
    lost = 0
    async with running(tmp_path, nodes=1) as cluster:
        for number in range(500):
            try:
                await cluster.ask("GetItem", {"TableName": "tab", "Key": {"pk": {"S": str(number)}}})
            except ApiError as error:
                lost += error.status == 500
        health = await routes_of(cluster).perform("GET", "health")
    assert 0 < lost < 50
    assert health["problems"] == ["the data of n1 is damaged, and there are too few nodes to rebuild it"]


@pytest.mark.parametrize(
    ("storage_engine", "lost"),
    [("rocksdb", "MANIFEST-*"), ("rocksdb", "CURRENT"), ("rocksdb", "*"), ("portable", "*/data.sqlite")],
    indirect=["storage_engine"],
)
async def test_a_damaged_or_missing_directory_is_copied_from_the_other_nodes(
    tmp_path: Path, storage_engine, lost: str
) -> None:
    await load(tmp_path, 50)
    for file in (tmp_path / "n1").glob(lost):
        file.unlink()
    with capture_logs() as logs:
        async with running(tmp_path) as cluster:
            await until(cluster, lambda: {50} in copies(cluster))
    told = [each["event"] for each in logs if each["log_level"] == "warning" and each["node"] == "n1"]
    assert "is copied from the other nodes" in told[0]


@pytest.mark.usefixtures("storage_engine")
async def test_entries_behind_damage_in_the_log_of_a_killed_process_are_copied_from_the_other_nodes(
    tmp_path: Path,
) -> None:
    """Each engine alone takes the damage for the end of the log, and drops them without an error."""
    with serving("--data", str(tmp_path)) as server:
        client = connect(server.url)
        create_table(client, "tab", sort=None)
        for number in range(100):
            client.put_item(TableName="tab", Item={"pk": {"S": str(number)}})
        server.kill()
    log = max([*(tmp_path / "n1").glob("*.log"), *(tmp_path / "n1").glob("CURRENT/log.sqlite-wal")])
    with log.open("r+b") as file:
        file.seek(log.stat().st_size // 2)
        file.write(b"\xde\xad" * 8)
    with capture_logs() as logs:
        async with running(tmp_path) as cluster:
            await until(cluster, lambda: {100} in copies(cluster))
    assert "damaged data replaced; it is copied from the other nodes" in [each["event"] for each in logs]


@pytest.mark.soak
@pytest.mark.usefixtures("storage_engine")
def test_a_cluster_whose_disk_refused_all_writes_recovers_by_itself(tmp_path: Path) -> None:
    """The limit makes every write to a file fail, even those of log lines to stderr."""
    with serving("--data", str(tmp_path / "data")) as server:
        client = connect(server.url)
        create_table(client, "failing", sort=None)
        client.put_item(TableName="failing", Item={"pk": {"S": "kept"}})
        unlimited = resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (0, unlimited[1]))
        with pytest.raises((ClientError, ReadTimeoutError)):  # without a leader it waits
            connect(server.url, read_seconds=0.3).put_item(TableName="failing", Item={"pk": {"S": "refused"}})
        resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, unlimited)

        def accepts() -> bool:
            try:
                client.put_item(TableName="failing", Item={"pk": {"S": "later"}})
            except ClientError:
                return False
            return True

        wait_until(accepts, "a write is accepted", RECOVERY_SECONDS_MAX)
        found = client.scan(TableName="failing", ConsistentRead=True)["Items"]
        assert {"kept", "later"} <= {item["pk"]["S"] for item in found}
