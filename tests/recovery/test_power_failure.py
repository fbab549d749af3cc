"""What a cluster with a data directory syncs. The simulator's workload `blackout` checks what a power failure leaves."""

import os
import sys
from contextlib import nullcontext

import pytest

from dynamodb.support.backing_up import database
from server.test_project_load import DATA, SEEDED, SEEDS, directory, seed  # noqa: F401
from trinamo.base import StorageError
from trinamo.cli.serve.settings import read_config
from trinamo.lsm import DirectoryStorage
from trinamo.lsm.store_files import engine_of
from trinamo.server.init.project_file import Load, ProjectFile
from trinamo.server.launch.preparation import prepare
from trinamo.sim.workloads.workload import declare
from trinamo.world import Durability, Family


@pytest.fixture
def synced(monkeypatch):
    """The inodes that Python syncs."""
    inodes, fsync = [], os.fsync

    def record(file):
        inodes.append(os.fstat(file if isinstance(file, int) else file.fileno()).st_ino)
        fsync(file)

    monkeypatch.setattr(os, "fsync", record)
    return inodes


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({}, "os"),
        ({"nodes": 5, "replicas": 5}, "os"),
        ({"nodes": 4}, "fsync"),
        ({"transport": "tcp"}, "fsync"),
        pytest.param(
            {"processes": True},
            "fsync",
            marks=pytest.mark.skipif(sys.platform == "win32", reason="no --processes"),
        ),
        ({"nodes": 4, "durability": "os"}, "os"),
    ],
)
def test_the_default_syncs_where_logs_could_be_inconsistent(tmp_path, settings, expected):
    assert read_config(data=tmp_path, **settings).durability.value == expected


async def syncs_puts(db):
    def count():
        return sum(node.commit.statistics().syncs for node in db.cluster.nodes)

    before = count()
    for number in range(50):
        await db.PutItem(TableName="tab", Item={"pk": {"S": str(number)}})
    return count() - before >= 100


@pytest.mark.slow
async def test_a_cluster_that_outgrows_its_replicas_syncs_unless_told_otherwise(
    autojump_clock, tmp_path, capsys
):
    async with database(data=tmp_path, nodes=3) as db:
        await db.CreateTable(**declare("tab", "pk"))
        assert not await syncs_puts(db)
        await db.cluster.require_nodes().add_node()
        assert await syncs_puts(db)
    for explicit in False, True:
        async with database(data=tmp_path, nodes=3, is_os_explicit=explicit) as db:
            await prepare(db.cluster, [], "http://127.0.0.1:1")
            assert await syncs_puts(db) is not explicit
            assert ("a power failure can leave" in capsys.readouterr().err) is explicit


@pytest.mark.skipif(sys.platform == "win32", reason="Windows syncs no directories")
def test_the_directories_above_a_new_store_are_synced(tmp_path, synced):
    storage = DirectoryStorage(tmp_path / "data" / "n1")
    storage.open()
    storage.close()
    assert {tmp_path.stat().st_ino, (tmp_path / "data").stat().st_ino} <= set(synced)


def test_the_portable_engine_syncs_its_log_when_it_flushes_data(tmp_path, monkeypatch, synced):
    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", "portable")
    storage = DirectoryStorage(tmp_path)
    engine = storage.open()
    for family in Family:
        batch = engine.batch(family)
        batch.put(b"key", b"value")
        engine.write(batch)
    synced.clear()
    engine.flush_data()
    assert next(tmp_path.glob("*/log.sqlite-wal")).stat().st_ino in synced
    storage.close()


def test_on_macos_only_the_portable_engine_promises_to_survive_a_machine_crash(tmp_path, monkeypatch):
    storage = DirectoryStorage(tmp_path / "n1", Durability.FSYNC)
    storage.open()
    storage.close()
    config = read_config(data=tmp_path, durability="fsync")
    monkeypatch.setattr(sys, "platform", "darwin")
    assert ("machine crash" in config.summary(1)) == (engine_of(tmp_path / "n1") == "portable")


@pytest.mark.slow
@pytest.mark.parametrize(("failing", "expected"), [(1, Load.FINISHED), (2, Load.BEGUN)])
async def test_a_load_is_recorded_only_if_most_nodes_sync_it(autojump_clock, directory, failing, expected):  # noqa: F811
    def loads():
        return [each.load for each in ProjectFile.read(DATA).tables.values()]

    async def fail():
        raise StorageError("input/output error")

    seed()
    async with directory(nodes=3) as db:
        for node in db.cluster.nodes[:failing]:
            node.commit.sync = fail
        refusal = pytest.raises(ValueError, match="the seeds could not be synced")
        with refusal if expected is Load.BEGUN else nullcontext():
            await db.start(*SEEDED)
    assert loads() == [expected]
    async with directory(nodes=3) as db:
        await db.start(*SEEDED)
        assert (await db.Scan(TableName="tab", ConsistentRead=True))["Count"] == len(SEEDS)
    assert loads() == [Load.FINISHED]
