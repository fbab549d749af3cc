"""The stream and the history of a strong table have every acknowledged write."""

import time

import pytest
import trio
from structlog.testing import capture_logs

from dynamodb.regions.test_strong_tables import STREAM, A, B, C, strong_table, updates
from dynamodb.support.regions import NAME
from trinamo.supervisor.feed import peer_workers

pytestmark = pytest.mark.slow
RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}


async def values(table, region):
    return [int(each["dynamodb"]["NewImage"]["v"]["S"]) for each in await table.records(region)]


async def write(table, numbers):
    for number in numbers:
        await table.put(A, "a", str(number))


async def test_each_regions_history_has_a_write_at_its_time(autojump_clock):
    from freezegun import freeze_time

    with freeze_time("2030-01-01 12:00") as frozen:
        async with strong_table() as table:
            for region in A, B:
                await table.call(region, "UpdateContinuousBackups", **RECOVERY)
            await write(table, range(3))
            frozen.move_to("2030-01-01 13:00")
            await write(table, [3])
            restore = {"SourceTableName": NAME, "TargetTableName": "old", "RestoreDateTime": time.time() - 60}
            for region in A, B:
                await table.call(region, "RestoreTableToPointInTime", **restore)
                assert await table.scan(region, TableName="old") == {"a": "2"}


@pytest.mark.parametrize("mode", ["settled", "realistic"])
async def test_a_stream_has_exactly_the_writes_while_it_was_on(autojump_clock, mode):
    async with strong_table(mode=mode) as table:
        await write(table, range(3))
        await table.call(A, "UpdateTable", **STREAM)
        await table.wait_active(A)
        await write(table, range(3, 6))
        await table.call(A, "UpdateTable", StreamSpecification={"StreamEnabled": False})
        await table.wait_active(A)
        assert await values(table, A) == [3, 4, 5]


async def test_a_deleted_replicas_backup_has_its_last_write(autojump_clock):
    async with strong_table(mode="realistic") as table:
        await table.call(A, "UpdateContinuousBackups", **RECOVERY)
        await write(table, range(3))
        await table.call(B, "UpdateTable", **updates("Delete", A, C))
        await trio.sleep(8)
        [backup] = (await table.call(A, "ListBackups", BackupType="ALL"))["BackupSummaries"]
        await table.call(A, "RestoreTableFromBackup", BackupArn=backup["BackupArn"], TargetTableName=NAME)
        await table.wait_active(A)
        assert await table.scan(A, ConsistentRead=True) == {"a": "2"}


async def test_a_split_of_the_journal_merges_no_records(autojump_clock, monkeypatch):
    monkeypatch.setattr(peer_workers, "CHANGES_AT_ONCE", 1)  # so that the new partition could overtake
    async with strong_table(settings=STREAM, split_bytes=3000) as table:
        table.faults.region_outage(A)
        for number in range(80):
            await table.put(B, str(number % 20), f"{number:0200}")
            await trio.sleep(0.1)
        assert any(each.is_journal and each.partitions[1:] for each in table.node.view.tables.values())
        table.faults.clear()
        assert sorted(await values(table, A)) == list(range(80))


@pytest.mark.parametrize(
    ("fault", "writes", "merges"), [("lag", 20, False), ("lag", 60, True), ("outage", 20, True)]
)
async def test_records_are_merged_only_at_a_bound_and_with_a_warning(autojump_clock, fault, writes, merges):
    async with strong_table() as table:
        await table.call(C, "UpdateTable", **STREAM)
        table.shorten(peer_backlog_share=0.00015)  # three entries
        if fault == "lag":
            table.faults.replica_lag(to=C, lag_ms=60_000)
        else:
            table.faults.region_outage(C)
        with capture_logs() as logs:
            await write(table, range(writes))
        table.faults.clear()
        found = await values(table, C)
    assert found[-1] == writes - 1
    assert (found != list(range(writes))) == merges
    assert any("merged" in each["event"] and C in each["table"] for each in logs) == merges
