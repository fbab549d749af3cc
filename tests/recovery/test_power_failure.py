"""What a cluster with a data directory syncs. tests/sim/power/ checks what a power failure leaves."""

import os
import sys
from contextlib import nullcontext

import pytest

from dynamodb.support.backing_up import database
from dynamodb.support.server import serving
from recovery.machines import Machines
from server.test_project_load import DATA, SEEDED, SEEDS, directory, seed  # noqa: F401
from trinamo.base import StorageError
from trinamo.cli.serve.settings import read_config
from trinamo.lsm import DirectoryStorage
from trinamo.lsm.store_files import engine_of
from trinamo.selfcheck.simulator.workloads.workload import declare
from trinamo.server.init.project_file import Load, ProjectFile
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


@pytest.mark.slow
@pytest.mark.parametrize(("settings", "syncs"), [({}, True), ({"durability": Durability.OS}, False)])
async def test_each_put_is_synced_unless_the_durability_is_os(autojump_clock, tmp_path, settings, syncs):
    def count():
        return sum(node.commit.statistics().syncs for node in db.cluster.nodes)

    async with database(data=tmp_path, nodes=3, **settings) as db:
        await db.CreateTable(**declare("tab", "pk"))
        before = count()
        for number in range(50):
            await db.PutItem(TableName="tab", Item={"pk": {"S": str(number)}})
        assert (count() - before >= 100) is syncs


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="no --processes")
@pytest.mark.parametrize("command", ["dev", "dev --processes", "node"])
@pytest.mark.parametrize(("flags", "lines"), [((), 0), (("--durability", "os"), 1)])
def test_a_server_that_does_not_sync_names_the_risk_once(tmp_path, command, flags, lines):
    if command == "node":
        starting = Machines(tmp_path, ca=None).running("n1", *flags)
    else:
        starting = serving("--data", str(tmp_path), *command.split()[1:], *flags)
    with starting as server:
        assert server.stop() == 0
        assert server.complaints().count("a power failure can lose writes, and damage backups") == lines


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
    async with directory(nodes=3, durability=Durability.OS) as db:
        for node in db.cluster.nodes[:failing]:
            node.commit.sync = fail
        refusal = pytest.raises(ValueError, match="the initial items could not be synced")
        with refusal if expected is Load.BEGUN else nullcontext():
            await db.start(*SEEDED)
    assert loads() == [expected]
    async with directory(nodes=3) as db:
        await db.start(*SEEDED)
        assert (await db.Scan(TableName="tab", ConsistentRead=True))["Count"] == len(SEEDS)
    assert loads() == [Load.FINISHED]
