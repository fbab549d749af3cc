"""A control loop whose work fails continues with other work, and returns to what failed."""

import attrs
import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import running, until
from dynamodb.support.jobs import items, json_lines, with_bucket
from dynamodb.support.scaling import creation, named
from supervisor.splits import create, record
from trinamo.base import DeadlineExceeded
from trinamo.lsm import MemoryStorage
from trinamo.model.tables.specs import TableStatus
from trinamo.supervisor.loop.control_loop import TableLoop
from trinamo.supervisor.tables.auto_scaler import AutoScaler


@pytest.mark.parametrize(("error", "level"), [(DeadlineExceeded("late"), "info"), (KeyError("bug"), "error")])
async def test_a_table_that_fails_is_tried_again_and_holds_up_no_other(autojump_clock, error, level):
    attempts = []

    class Failing(TableLoop):
        interval_s = 0.5

        async def reconcile_table(self, table_id, table):
            attempts.append(table.spec.name)
            if table.spec.name == "first" and attempts.count("first") <= 3:
                raise error
            return True

    async with running(nodes=1) as cluster:
        for name in "first", "second":
            await create(cluster, name)
        with (
            capture_logs() as logs,
            trio.move_on_after(20),
        ):  # less than the period in which all tables are checked
            await Failing(cluster.nodes[0].supervisor.child(AutoScaler).context).run()
    assert attempts == ["first", "second", "first", "first", "first"]
    assert [each["log_level"] for each in logs if each.get("loop") == "Failing"] == [level] * 3


@pytest.mark.slow
async def test_a_backup_waits_for_space_as_long_as_it_takes(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.cluster.filling.FULL_MAX_S", 1)
    async with with_bucket() as jobs:
        await jobs.create(items(3), recovery=False)
        view = jobs.cluster.nodes[0].view
        with monkeypatch.context() as patch, capture_logs() as logs:
            patch.setattr(MemoryStorage, "almost_full", lambda _: True)
            await jobs.ask("CreateBackup", {"TableName": "tab", "BackupName": "nightly"})
            await trio.sleep(5)
        assert "backup waits for space" in [each["event"] for each in logs]
        await until(
            jobs.cluster, lambda: all(each.status is TableStatus.ACTIVE for each in view.tables.values())
        )
        assert [each.backup.items for each in view.tables.values() if each.backup] == [3]


async def test_auto_scaling_follows_its_limits_while_usage_cannot_be_read(autojump_clock):
    failures = []

    async def fail(since):
        failures.append(since)
        raise DeadlineExceeded("a node does not answer")

    async with running(nodes=1) as cluster:
        node = cluster.nodes[0]
        scaler = node.supervisor.child(AutoScaler)
        scaler.context = attrs.evolve(scaler.context, consumed=fail)
        await cluster.ask("CreateTable", creation("tab"))
        register = "application-autoscaling:RegisterScalableTarget"
        await cluster.ask(register, named("tab") | {"MinCapacity": 2, "MaxCapacity": 12})
        await node.catalog.advance_clock(120)
        await until(cluster, lambda: failures)
        await cluster.ask(register, named("tab") | {"MinCapacity": 9})
        await until(cluster, lambda: record(cluster).spec.throughput.write == 9)


async def test_an_import_of_too_many_objects_fails_and_leaves_no_table(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.supervisor.jobs.load.OBJECTS_MAX", 2)
    async with with_bucket() as jobs:
        jobs.objects |= dict.fromkeys("abc", json_lines(items(1)))
        assert (await jobs.import_())["FailureCode"] == "S3ObjectsCountLimitExceeded"
        assert (await jobs.ask("ListTables", {}))["TableNames"] == []
