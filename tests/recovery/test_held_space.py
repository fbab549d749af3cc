"""Backups and streams hold space. A rejected write says so, and the user can give up a backup that waits for space."""

import pytest
import trio

from dynamodb.support.backing_up import database
from trinamo.lsm import MemoryStorage
from trinamo.model.requests.errors import ApiError
from trinamo.selfcheck.simulator.workloads.workload import declare

pytestmark = pytest.mark.slow

ITEM = {"pk": {"S": "a"}}


async def test_only_the_user_gives_up_the_backup_of_a_deleted_table(autojump_clock, monkeypatch):
    async with database(nodes=1) as db:
        for name in "large", "small":
            await db.CreateTable(**declare(name, "pk"))
        await db.PutItem(TableName="large", Item=ITEM)
        await db.UpdateContinuousBackups(
            TableName="large", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
        )
        monkeypatch.setattr(MemoryStorage, "almost_full", lambda _: True)
        await db.DeleteTable(TableName="large")
        await trio.sleep(5)
        with pytest.raises(ApiError, match=r"Backups hold space.*DeleteBackup"):
            await db.PutItem(TableName="small", Item=ITEM)
        [backup] = (await db.ListBackups(BackupType="ALL"))["BackupSummaries"]
        assert (backup["BackupType"], backup["BackupStatus"]) == ("SYSTEM", "CREATING")
        await db.DeleteBackup(BackupArn=backup["BackupArn"])
        await trio.sleep(2)
        assert [each.spec.name for each in db.cluster.nodes[0].view.tables.values()] == ["small"]


async def test_a_table_keeps_its_items_when_its_backup_is_given_up(autojump_clock, monkeypatch):
    async with database(nodes=3) as db:
        stream = {"StreamEnabled": True, "StreamViewType": "OLD_IMAGE"}
        await db.CreateTable(**declare("tab", "pk"), StreamSpecification=stream)
        await db.PutItem(TableName="tab", Item=ITEM)
        monkeypatch.setattr(MemoryStorage, "almost_full", lambda _: True)
        created = await db.CreateBackup(TableName="tab", BackupName="nightly")
        await db.DeleteBackup(BackupArn=created["BackupDetails"]["BackupArn"])
        assert [each.holds for each in db.cluster.nodes[0].view.tables.values()] == [()]
        assert (await db.Scan(TableName="tab"))["Items"] == [ITEM]
        with pytest.raises(ApiError, match=r"free space\. Streams hold space"):
            await db.BatchWriteItem(RequestItems={"tab": [{"PutRequest": {"Item": ITEM}}]})
        with pytest.raises(ApiError, match=r"free space\. Streams hold space"):
            await db.TransactWriteItems(TransactItems=[{"Put": {"TableName": "tab", "Item": ITEM}}])
