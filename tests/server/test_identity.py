"""A start with the store of another cluster is refused, and changes nothing."""

import os
import shutil
import signal
from contextlib import asynccontextmanager, closing

import pytest
import trio

from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import serving, wait_until
from migration.directories import assert_whole, opened, rows, unpack
from trinamo.base import StorageError
from trinamo.lsm import DirectoryStorage, Store
from trinamo.lsm.formats import find_stores
from trinamo.server.config import Config
from trinamo.server.nodes.directory import storages
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.placement.replica_assignment import known_topology

pytestmark = pytest.mark.slow


@asynccontextmanager
async def running(path, **settings):
    cluster = Cluster(Config(data=path, seed=1, **settings))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        yield cluster
        nursery.cancel_scope.cancel()


async def fill(path, value, **settings):
    async with running(path, **settings) as cluster:
        await cluster.ask(
            "CreateTable",
            {
                "TableName": "notes",
                "BillingMode": "PAY_PER_REQUEST",
                "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
                "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            },
        )
        await cluster.ask("PutItem", {"TableName": "notes", "Item": {"pk": {"S": value}}})


def put_store(source, path, node):
    shutil.rmtree(path / node, ignore_errors=True)
    shutil.copytree(source / node, path / node)


def refusal(path):
    with pytest.raises(StorageError) as refused:
        storages(Config(data=path))
    return str(refused.value)


def names(path):
    found = set()
    for node in find_stores(path):
        with closing(DirectoryStorage(path / node)) as storage:
            found.add(known_topology(Store.open(storage)).cluster)
    return found


@pytest.mark.usefixtures("storage_engine")
@pytest.mark.parametrize(("node", "others"), [("n2", "n1 and n3"), ("n4", "n1 and n2 and n3")])
async def test_a_foreign_store_is_refused_and_the_cluster_starts_without_it(tmp_path, node, others):
    mine, other = tmp_path / "mine", tmp_path / "other"
    await fill(mine, "mine")
    await fill(other, "other", nodes=4)
    put_store(other, mine, node)
    assert refusal(mine).startswith(f"the data of {node} belongs to another cluster than that of {others}: ")
    shutil.rmtree(mine / node)
    async with running(mine) as cluster:
        found = await cluster.ask("Scan", {"TableName": "notes", "ConsistentRead": True})
    assert found["Items"] == [{"pk": {"S": "mine"}}]


@pytest.mark.parametrize("storage_engine", ["rocksdb"], indirect=True)
@pytest.mark.parametrize("foreign", ["without a name", "with a late name", "with a name"])
async def test_stores_without_a_name_refuse_a_foreign_one_and_stay_as_they_are(
    tmp_path, autojump_clock, storage_engine, foreign
):
    mine, other = unpack("format7-stopped", tmp_path / "mine"), unpack("format8-0.18.0", tmp_path / "other")
    if foreign == "with a name":
        shutil.rmtree(other.path)
        await fill(other.path, "other")
    elif foreign == "with a late name":
        await assert_whole(other)
    put_store(other.path, mine.path, "n1")
    before = rows(mine.path)
    assert refusal(mine.path).startswith("the data of n1 belongs to another cluster")
    assert rows(mine.path) == before


async def test_an_old_cluster_gets_one_name_and_keeps_it(tmp_path, autojump_clock):
    directory, copy = unpack("format8-0.18.0", tmp_path / "mine"), unpack("format8-0.18.0", tmp_path / "copy")
    assert names(directory.path) == {""}
    await assert_whole(directory)
    [name] = names(directory.path)
    assert name
    put_store(copy.path, directory.path, "n2")  # as if it had stopped before it recorded the name
    async with opened(directory) as db:
        await db.cluster.add_node()
    assert names(directory.path) == {name}


async def test_a_process_does_not_restart_with_a_foreign_store(tmp_path):
    mine, other = tmp_path / "mine", tmp_path / "other"
    await fill(other, "other")
    with serving("--processes", "--data", str(mine)) as server:
        client = connect(server.url)
        create_table(client, "notes", sort=None)
        client.put_item(TableName="notes", Item={"pk": {"S": "mine"}})
        (mine / "n3").rename(tmp_path / "n3")
        (other / "n3").rename(mine / "n3")
        os.kill(server.view("cluster")["nodes"][2]["pid"], signal.SIGKILL)
        wait_until(lambda: "n3 belongs to another cluster" in server.complaints(), "it is refused", 30)
        assert client.scan(TableName="notes", ConsistentRead=True)["Items"] == [{"pk": {"S": "mine"}}]
