"""A snapshot and its restore lose no record, table or backup unnoticed, and block no writes."""

from random import Random

import pytest
import trio

from server.runs import STREAM, running
from server.test_work_in_progress import copying
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import Signer
from trinamo.lsm.row_memory import ROW_MEMORY, RowMemory
from trinamo.server.triggers import unprocessed
from trinamo.server.triggers.triggers import TriggerSpec
from trinamo.supervisor.tables import table_copies
from trinamo.triggers import EventSourceMapping, mapping_of

ANN = "111111111111"


class Handler:
    def __init__(self):
        self.fails, self.got = True, []

    async def handle(self, event):
        keys = [each["dynamodb"]["Keys"]["pk"]["S"] for each in event["Records"]]
        assert not (self.fails and "bad" in keys), "a bug"
        self.got += keys


async def blocked(user, run):
    """Return a handler that has processed one record, and its trigger, which is blocked with two more behind."""
    await user.create(**STREAM)
    handler = Handler()
    trigger = user.cluster.triggers.add("tab", handler.handle, mapping_of(batch_size=1), name="follow")
    await trigger.caught_up()
    await user.write(done="1", bad="1", behind="1")
    await run.perform("POST", "split", {"table": "tab"})
    await user.write(child="1")
    return handler, trigger


@pytest.mark.parametrize("stored", [False, True])
async def test_an_unnamed_snapshot_keeps_the_records_of_a_blocked_trigger(autojump_clock, tmp_path, stored):
    async with running(partitions=1, data=tmp_path if stored else None) as (user, run):
        handler, trigger = await blocked(user, run)
        snapshot = await run.perform("POST", "snapshot", {})
        await user.write(undone="1")
        handler.fails = False
        await trigger.caught_up()
        for _ in range(2):
            handler.got.clear()
            restored = await run.perform("POST", "restore", snapshot)
            assert restored == {"replayable": [{"trigger": "follow", "account": None, "records": 3}]}
            assert await trigger.replay() == 3
            assert handler.got == ["bad", "behind", "child"]


async def test_a_named_snapshot_is_refused_until_the_trigger_has_caught_up(autojump_clock):
    async with running() as (user, run):
        handler, trigger = await blocked(user, run)
        with pytest.raises(BadControlRequest, match=r"trigger follow has unprocessed records.*a bug"):
            await run.perform("POST", "snapshot", {"name": "before"})
        assert await run.perform("GET", "snapshot", {}) == {"snapshots": []}
        await user.at(region="eu-west-1").create()
        await run.perform("POST", "snapshot", {"name": "elsewhere", "region": "eu-west-1"})
        handler.fails = False
        await trigger.caught_up()
        await run.perform("POST", "snapshot", {"name": "before"})
        assert await run.perform("POST", "restore", {"id": "before"}) == {}


async def test_a_snapshot_succeeds_right_after_the_repair_of_a_handler(autojump_clock):
    async with running() as (user, run):
        handler, _ = await blocked(user, run)
        await trio.sleep(60)  # until the pauses between its calls are long
        with pytest.raises(BadControlRequest, match="a bug"):
            await run.perform("POST", "snapshot", {"name": "before"})
        handler.fails = False
        await run.perform("POST", "snapshot", {"name": "before"})
        assert sorted(handler.got) == ["bad", "behind", "child", "done"]


async def test_a_snapshot_is_refused_if_it_cannot_keep_all_records(autojump_clock, monkeypatch):
    monkeypatch.setattr(unprocessed, "RECORDS_MAX", 2)
    async with running() as (user, run):
        await blocked(user, run)
        with pytest.raises(BadControlRequest, match="more unprocessed records than a snapshot can keep"):
            await run.perform("POST", "snapshot", {})


def declaring(handler, name="follow", **settings):
    """Return the triggers of a command line."""
    return (TriggerSpec("tab", handler.handle, mapping_of(batch_size=1, **settings), name=name),)


async def run_once(data, triggers, **items):
    async with running(data=data, partitions=1, triggers=triggers) as (user, _):
        await user.create(**STREAM)
        await user.write(**items)
        await user.cluster.triggers.catch_up()


@pytest.mark.parametrize("done", [{}, {"done": "1"}], ids=["no checkpoint", "checkpoint"])
async def test_a_snapshot_loses_no_record_of_a_trigger_that_is_not_running(autojump_clock, tmp_path, done):
    handler = Handler()
    await run_once(tmp_path, declaring(handler), **done, bad="1")
    async with running(data=tmp_path) as (user, run):
        await user.write(later="1")
        with pytest.raises(BadControlRequest, match=r"trigger follow has unprocessed records.*not running"):
            await run.perform("POST", "snapshot", {"name": "before"})
        restored = await run.perform("POST", "restore", await run.perform("POST", "snapshot", {}))
        assert restored["replayable"] == [
            {"trigger": "follow", "account": None, "records": 2, "stopped": True}
        ]
    handler.fails = False
    async with running(data=tmp_path, triggers=declaring(handler)) as (user, run):
        await user.cluster.triggers.catch_up()
        await run.perform("POST", "triggers/replay", {"trigger": "follow"})
    assert handler.got == [*done, "bad", "later"]


async def test_a_stopped_trigger_without_records_of_its_own_refuses_no_snapshot(autojump_clock, tmp_path):
    wanted = {"dynamodb": {"Keys": {"pk": {"S": ["done"]}}}}
    disabled = TriggerSpec("tab", Handler().handle, EventSourceMapping(enabled=False), name="off")
    await run_once(tmp_path, (*declaring(Handler(), filters=[wanted]), disabled), done="1")
    async with running(data=tmp_path) as (user, run):
        await user.create("other", **STREAM)
        await user.write("other", done="1")
        await user.write(filtered="1")
        await run.perform("POST", "snapshot", {"name": "before"})
        await user.write(done="2")
        with pytest.raises(BadControlRequest, match="trigger follow has unprocessed records"):
            await run.perform("POST", "snapshot", {"name": "after"})


async def test_a_forgotten_trigger_refuses_no_snapshot_and_can_still_return(autojump_clock, tmp_path):
    handler = Handler()
    await run_once(tmp_path, declaring(handler), done="1")
    async with running(data=tmp_path, triggers=declaring(Handler(), "renamed")) as (user, run):
        await user.write(later="1")
        with pytest.raises(BadControlRequest, match="`trinamo triggers forget follow`"):
            await run.perform("POST", "snapshot", {"name": "before"})
        with pytest.raises(BadControlRequest, match="no trigger 'renamed' of an earlier start is stopped"):
            await run.perform("POST", "triggers/forget", {"trigger": "renamed"})
        await run.perform("POST", "triggers/forget", {"trigger": "follow"})
        await run.perform("POST", "snapshot", {"name": "before"})
    async with running(data=tmp_path, triggers=declaring(handler)) as (user, _):
        await user.cluster.triggers.catch_up()
    assert handler.got == ["done", "later"]


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["settled", "realistic"])
async def test_each_item_of_a_snapshot_beside_a_writer_reaches_the_handler(autojump_clock, mode):
    async with running(nodes=3, mode=mode) as (user, run):
        for name in "tab", "copies":
            await user.create(name, **STREAM)
        await trio.sleep(30)  # until they are active
        trigger = await copying(user)

        async def write():
            for number in range(1000):
                await user.write(**{f"k{number}": "1"})
                await trio.sleep(0.1)

        async with trio.open_nursery() as nursery:
            nursery.start_soon(write)
            snapshot = await run.perform("POST", "snapshot", {})
            with pytest.raises(BadControlRequest, match="Stop the writers"):
                await run.perform("POST", "snapshot", {"name": "before"})
            nursery.cancel_scope.cancel()
        await run.perform("POST", "restore", snapshot)
        written = await user.items(ConsistentRead=True)
        assert (await user.items("copies", ConsistentRead=True)).keys() < written.keys()
        await trigger.replay()
        assert (await user.items("copies", ConsistentRead=True)).keys() == written.keys()


async def test_a_snapshot_without_tables_is_refused_if_the_caller_has_some_elsewhere(autojump_clock):
    async with running(nodes=1) as (user, run):
        await run.perform("POST", "snapshot", {"account": ANN})
        await user.create()
        for scope in {"account": ANN}, {"region": "eu-west-1"}, {"region": "eu-west-1", "name": "empty"}:
            with pytest.raises(BadControlRequest, match=r"would save no table: .* in us-east-1"):
                await run.perform("POST", "snapshot", scope)
            await run.perform("POST", "snapshot", scope | {"allow_empty": True})
        await run.perform("POST", "snapshot", {}, Signer(ANN))


async def test_a_restore_waits_for_a_backup_that_is_being_filled(autojump_clock, monkeypatch):
    fill = table_copies.fill

    async def slow_fill(*arguments):
        await trio.sleep(8)
        return await fill(*arguments)

    async with running(mode="realistic") as (user, run):
        snapshot = await run.perform("POST", "snapshot", {})
        await user.create()
        await trio.sleep(30)  # until it is active
        await user.cluster.wall_clock.advance(3600)  # until it can have backups
        await user.write(later="1")
        monkeypatch.setattr(table_copies, "fill", slow_fill)
        await user.CreateBackup(TableName="tab", BackupName="safety")
        await run.perform("POST", "restore", snapshot)
        [backup] = (await user.ListBackups())["BackupSummaries"]
        assert (backup["BackupStatus"], await user.tables()) == ("AVAILABLE", {})
        assert backup["BackupSizeBytes"] > 0


@pytest.fixture
def small_memory(monkeypatch):
    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", "portable")
    monkeypatch.setenv("TRINAMO_PORTABLE_MEMORY", "32MiB")
    for name, value in vars(RowMemory()).items():  # other tests must not inherit the budget
        monkeypatch.setattr(ROW_MEMORY, name, value)


async def fail_to_restore(user, run, match):
    """Restore the snapshot `before`, while each write to another table must succeed."""

    async def write():
        while True:
            await user.write("other", small="1")
            await trio.sleep(0.01)

    await user.create("other")
    async with trio.open_nursery() as nursery:
        nursery.start_soon(write)
        with trio.fail_after(10), pytest.raises(BadControlRequest, match=match):
            await run.perform("POST", "restore", {"id": "before"})
        nursery.cancel_scope.cancel()


def large(count):
    return {str(number): Random(number).randbytes(50_000).hex() for number in range(count)}


INDEXED = {
    "GlobalSecondaryIndexes": [
        {
            "IndexName": name,
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
        for name in ("first", "second")
    ]
}


@pytest.mark.slow
@pytest.mark.parametrize(("count", "more"), [(65, {}), (22, INDEXED)], ids=["items", "indexes"])
async def test_a_restore_that_cannot_fit_into_memory_blocks_no_write(
    autojump_clock, small_memory, count, more
):
    async with running(nodes=3) as (user, run):
        await user.create(**more)
        await user.write(**large(count))
        await run.perform("POST", "snapshot", {"name": "before"})
        await fail_to_restore(user, run, "do not fit beside the present ones.*allows 32.*trinamo reset")
        await run.perform("POST", "reset", {})
        await run.perform("POST", "restore", {"id": "before"})
        assert (await user.Scan(TableName="tab", Select="COUNT", Limit=5))["Count"] == 5


@pytest.mark.slow
async def test_restores_that_fit_may_follow_each_other(autojump_clock, small_memory):
    async with running(nodes=3) as (user, run):
        await user.create()
        await user.write(**large(45))
        snapshot = await run.perform("POST", "snapshot", {})
        for _ in range(3):
            await run.perform("POST", "restore", snapshot)


@pytest.mark.slow
async def test_a_restore_that_cannot_fit_on_the_disk_blocks_no_write(autojump_clock, tmp_path, monkeypatch):
    def free_and_kept(_):
        used = sum(file.stat().st_size for file in tmp_path.glob("n*/**/*") if file.is_file())
        return size - used, 8 << 20

    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", "portable")  # the threads of RocksDB flush at any time
    size = 1 << 40
    for module in "world.disk_space", "lsm.storage", "server.control.restore_room":
        monkeypatch.setattr(f"trinamo.{module}.free_and_kept", free_and_kept)
    async with running(nodes=3, data=tmp_path) as (user, run):
        await user.create()
        await user.write(**large(200))
        await run.perform("POST", "snapshot", {"name": "before"})
        size -= int(user.cluster.nodes[0].world.storage.disk.count_room()) - (20 << 20)
        await fail_to_restore(user, run, "do not fit beside the present ones.*the disk has")
