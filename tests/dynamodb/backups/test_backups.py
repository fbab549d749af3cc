"""CreateBackup, DescribeBackup, ListBackups and DeleteBackup, and what backups outlive."""

import re

import orjson
import pytest
import structlog
import trio

from cluster.clusters import crash
from dynamodb.facts import fact
from dynamodb.support.backing_up import ALL, ARN, DAY_S, TNF, VE, Db, database, defined, keys, refused, units
from supervisor.splits import STREAM, HeldRequests
from trinamo.gateway.operations.backups.on_demand import UNLIMITED_PAGE_MAX
from trinamo.partition.messages.history import Fill, RaiseClock

NOT_FOUND, IN_USE = "BackupNotFoundException", "BackupInUseException"
DENIED = "AccessDeniedException", "Access is denied"


@pytest.mark.usefixtures("frozen_wall_clock")
@fact(
    "backups.1",
    "backups.2",
    "backups.3",
    "backups.7",
    "backups.11",
    "backups.17",
    "backups.20",
    "integrations.1",
)
async def test_a_backup_is_made_described_and_deleted(autojump_clock):
    async with database() as db:
        await db.create()
        await db.put("a", "b")
        table, before = await db.table("tab"), db.now
        answer = await db.CreateBackup(TableName=f"{ARN}tab", BackupName="first")
        made = answer.pop("BackupDetails")
        arn, time = made["BackupArn"], made["BackupCreationDateTime"]
        assert (answer, made["BackupStatus"], made["BackupType"]) == ({}, "CREATING", "USER")
        assert time == round(time, 3) == pytest.approx(before, abs=0.1)
        assert re.fullmatch(f"{ARN}tab/backup/{round(time * 1000):014}-[0-9a-f]{{8}}", arn)
        await db.advance(400 * DAY_S)
        details = made | {"BackupStatus": "AVAILABLE", "BackupSizeBytes": table["TableSizeBytes"]}
        assert "BackupExpiryDateTime" not in details
        source = {name: table[name] for name in ("TableName", "TableId", "TableArn")}
        assert (await db.ListBackups())["BackupSummaries"] == [source | details]
        source |= {name: table[name] for name in ("TableSizeBytes", "ItemCount", "KeySchema")}
        source |= {"TableCreationDateTime": table["CreationDateTime"], "BillingMode": "PAY_PER_REQUEST"}
        source |= {"ProvisionedThroughput": units(0, 0)}
        described = {"BackupDetails": details, "SourceTableDetails": source, "SourceTableFeatureDetails": {}}
        assert await db.described(arn) == described
        deleted = (await db.DeleteBackup(BackupArn=arn))["BackupDescription"]
        assert deleted == described | {"BackupDetails": details | {"BackupStatus": "DELETED"}}
        assert await refused(db.described(arn)) == (NOT_FOUND, f"Backup not found: {arn}")
        assert await db.listed() == []


@pytest.mark.slow
@fact("backups.5", "backups.8", "backups.9", "backups.14")
async def test_a_backup_has_the_writes_before_its_answer_and_outlives_its_table(autojump_clock):
    async with database(partitions=2) as db:
        first = await db.create()
        await db.put("a", "b", "c")
        arn = await db.back_up()
        await db.put("a", "d", g="later")
        await db.DeleteTable(TableName="tab")
        second = await db.create()
        await db.back_up()
        listed = (await db.ListBackups(TableName="tab"))["BackupSummaries"]
        assert [each["TableId"] for each in listed] == [first["TableId"], second["TableId"]]
        await db.restore(arn)
        assert await db.items() == dict.fromkeys("abc", "old")


async def test_a_backup_whose_moment_is_not_fixed_in_time_is_not_acknowledged(autojump_clock, monkeypatch):
    async with database() as db:
        await db.create()
        HeldRequests(monkeypatch, RaiseClock)
        assert (await refused(db.back_up()))[0] == "InternalServerError"


@fact("backups.21", "backups.22")
async def test_a_description_has_the_settings_of_its_time(autojump_clock):
    local = {"IndexName": "local", "KeySchema": keys("pk", "g"), "Projection": ALL}
    by_g = {"IndexName": "by-g", "KeySchema": keys("g"), "Projection": ALL}
    limits = {"OnDemandThroughput": {"MaxReadRequestUnits": 7}}
    async with database() as db:
        table = await db.create(
            KeySchema=keys("pk", "sk"),
            AttributeDefinitions=defined("pk", "sk", "g"),
            LocalSecondaryIndexes=[local],
            GlobalSecondaryIndexes=[by_g | limits],
            StreamSpecification=STREAM,
            SSESpecification={"Enabled": True},
            TableClass="STANDARD_INFREQUENT_ACCESS",
            DeletionProtectionEnabled=True,
            Tags=[{"Key": "k", "Value": "v"}],
            WarmThroughput={"ReadUnitsPerSecond": 20_000},
            **limits,
        )
        await db.UpdateTimeToLive(
            TableName="tab", TimeToLiveSpecification={"Enabled": True, "AttributeName": "at"}
        )
        await db.recover()
        arn = await db.back_up()
        await db.UpdateTable(TableName="tab", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-g"}}])
        described = await db.described(arn)
        assert described["SourceTableDetails"]["OnDemandThroughput"] == limits["OnDemandThroughput"]
        assert described["SourceTableFeatureDetails"] == {
            "LocalSecondaryIndexes": [local],
            "GlobalSecondaryIndexes": [by_g | limits | {"ProvisionedThroughput": units(0, 0)}],
            "StreamDescription": STREAM,
            "TimeToLiveDescription": {"TimeToLiveStatus": "ENABLED", "AttributeName": "at"},
            "SSEDescription": table["SSEDescription"],
        }


@fact("backups.4", "backups.31", "backups.32", "backups.33", "backups.34")
async def test_backups_are_listed_in_the_order_of_their_creation(autojump_clock):
    async with database() as db:
        await db.create()
        arns = [await db.back_up() for _ in range(5)]
        times = [each["BackupCreationDateTime"] for each in (await db.ListBackups())["BackupSummaries"]]
        assert await db.listed(TableName=f"{ARN}tab") == arns
        assert (await db.ListBackups(Limit=2))["LastEvaluatedBackupArn"] == arns[1]
        assert "LastEvaluatedBackupArn" not in await db.ListBackups(Limit=5)
        assert await db.listed(TimeRangeLowerBound=times[1], TimeRangeUpperBound=times[3]) == arns[1:3]
        await db.DeleteBackup(BackupArn=arns[1])
        assert await db.listed(ExclusiveStartBackupArn=arns[1], Limit=2) == arns[2:4]
        assert await db.listed(TableName="no.such") == []
        _, text = await refused(db.listed(TimeRangeLowerBound=2, TimeRangeUpperBound=1))
        assert (
            text
            == "One or more parameter values were invalid: Time range lower bound must be less than or equal to upper bound"
        )
        _, text = await refused(db.listed(ExclusiveStartBackupArn=arns[0].replace("us-east-1", "eu-west-1")))
        assert "does not match the region" in text


@fact("backups.35")
async def test_the_longest_page_of_backups_has_less_than_a_megabyte(autojump_clock):
    async with database() as db:
        await db.create("t" * 255)
        await db.CreateBackup(TableName="t" * 255, BackupName="b" * 255)
        assert UNLIMITED_PAGE_MAX * len(orjson.dumps(await db.ListBackups())) < 1 << 20


async def test_the_number_of_backups_is_limited(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.gateway.clustered.backups.BACKUPS_MAX", 2)
    async with database() as db:
        await db.create()
        first, _ = await db.back_up(), await db.back_up()
        assert (await refused(db.back_up()))[0] == "LimitExceededException"
        await db.DeleteBackup(BackupArn=first)
        await db.back_up()


@fact("backups.43", "backups.44", "backups.45", "backups.46")
async def test_a_backup_belongs_to_its_account_and_region(autojump_clock):
    async with database() as db:
        await db.create()
        arn = await db.back_up()
        elsewhere, other = Db(db.cluster, region="eu-west-1"), Db(db.cluster, "1" * 12)
        assert (await refused(elsewhere.described(arn)))[0] == NOT_FOUND
        assert await elsewhere.listed() == await other.listed() == []
        for call in (
            other.described(arn),
            other.restore(arn),
            other.back_up(f"{ARN}tab"),
            other.listed(TableName=f"{ARN}tab"),
        ):
            assert await refused(call) == DENIED
        assert await refused(db.described(f"{ARN}tab")) == (VE, "Invalid Backup ARN")
        for old, new in (("us-east-1", "moon-1"), (":aws:", ":aws-cn:"), ("dynamodb", "s3")):
            assert (await refused(db.described(arn.replace(old, new))))[1].endswith("BackupArn is not valid")
        moved = arn.replace("us-east-1", "ap-southeast-2")
        for call in (db.DescribeBackup, db.DeleteBackup):
            assert (await call(BackupArn=moved))["BackupDescription"]["BackupDetails"]["BackupArn"] == moved


async def test_with_shared_tables_all_accounts_and_regions_share_their_backups(autojump_clock):
    async with database(shared=True) as db:
        other = Db(db.cluster, "1" * 12, "local")
        await other.create()
        await db.put("a")
        arn = await other.back_up()
        assert await db.listed() == await other.listed() == [arn]
        await other.restore(arn)
        assert await db.items() == {"a": "old"}


async def test_policies_and_faults_apply_to_backups(autojump_clock):
    async with database(auth={}) as db:
        await db.create()
        await db.recover()
        db.cluster.faults.add("throttle", operation="CreateBackup", count=1)
        assert (await refused(db.back_up()))[0] == "ThrottlingException"
        await db.back_up()
        actions = ["dynamodb:CreateBackup", "dynamodb:RestoreTableToPointInTime"]
        policy = {"Statement": [{"Effect": "Deny", "Principal": "*", "Action": actions, "Resource": "*"}]}
        await db.PutResourcePolicy(ResourceArn=f"{ARN}tab", Policy=orjson.dumps(policy).decode())
        for call in (db.back_up(), db.rewind()):
            assert "explicit deny" in (await refused(call))[1]


@pytest.mark.slow
@pytest.mark.usefixtures("frozen_wall_clock")
@fact("backups.12", "backups.13", "backups.15", "backups.40", "backups.41", "backups.42", "backups.50")
async def test_in_realistic_mode_backups_follow_the_status_of_their_table(autojump_clock):
    unavailable = (
        "ContinuousBackupsUnavailableException",
        "Backups are being enabled for the table: tab. Please retry later",
    )

    async def status():
        return (await db.DescribeContinuousBackups(TableName="tab"))["ContinuousBackupsDescription"][
            "ContinuousBackupsStatus"
        ]

    async with database(mode="realistic") as db:
        await db.CreateTable(
            TableName="tab",
            KeySchema=keys("pk"),
            AttributeDefinitions=defined("pk"),
            ProvisionedThroughput=units(1, 1),
            StreamSpecification=STREAM,
        )
        assert await refused(db.back_up()) == (TNF, "Table not found: tab")
        assert await refused(db.recover()) == (TNF, "Table not found: tab")
        await db.advance(1)
        assert (await refused(db.recover()), await status()) == (unavailable, "DISABLED")
        await trio.sleep(2.5)
        assert (await refused(db.back_up()), await status()) == (unavailable, "DISABLED")
        await db.advance(3)
        assert await status() == "ENABLED"
        await db.put("a")
        await db.UpdateTable(TableName="tab", ProvisionedThroughput=units(2, 2))
        arn = await db.back_up()
        assert (await db.table("tab"))["TableStatus"] == "UPDATING"
        assert (await db.described(arn))["BackupDetails"]["BackupStatus"] == "CREATING"
        for call in (db.DeleteBackup(BackupArn=arn), db.restore(arn)):
            assert (await refused(call))[0] == IN_USE
        await trio.sleep(3)
        await db.DeleteTable(TableName="tab")
        last = await db.back_up()
        await trio.sleep(3)
        assert [(await db.described(each))["SourceTableDetails"]["ItemCount"] for each in (arn, last)] == [
            1,
            1,
        ]
        await db.create()
        await db.DeleteTable(TableName="tab")
        assert (await refused(db.back_up()))[0] == TNF, "its replicas are already being removed"


@pytest.mark.slow
@fact("backups.47")
async def test_a_backup_is_in_use_while_it_is_restored(autojump_clock, monkeypatch):
    async with database() as db:
        await db.create()
        arn = await db.back_up()
        await db.restore(arn, "one")
        await db.restore(arn, "two")  # in settled mode it waits for the first
        await db.table("two")
        held = HeldRequests(monkeypatch, Fill)
        await db.restore(arn)
        assert await refused(db.DeleteBackup(BackupArn=arn)) == (
            IN_USE,
            f"Backup is being used to restore table: {arn}",
        )
        assert await refused(db.restore(arn, "other")) == (
            IN_USE,
            f"Backup is being used to restore another table: {arn}",
        )
        held.release()
        await db.DeleteBackup(BackupArn=arn)


@fact("backups.30", "backups.57", "backups.59", "backups.60")
async def test_a_deleted_table_with_recovery_leaves_a_system_backup(autojump_clock):
    async with database() as db:
        await db.create()
        await db.recover()
        own = await db.back_up()
        await db.put("a")
        await db.advance(1)
        await db.DeleteTable(TableName="tab")
        [found] = (await db.ListBackups(BackupType="SYSTEM"))["BackupSummaries"]
        arn = found["BackupArn"]
        assert (found["BackupName"], found["BackupStatus"]) == ("tab$DeletedTableBackup", "AVAILABLE")
        assert found["BackupExpiryDateTime"] == found["BackupCreationDateTime"] + 35 * DAY_S
        assert [
            await db.listed(**kind) for kind in ({}, {"BackupType": "ALL"}, {"BackupType": "AWS_BACKUP"})
        ] == [[own], [own, arn], []]
        code, text = await refused(db.DeleteBackup(BackupArn=arn))
        assert (
            code,
            f"delete the system backup with arn {arn}. It will automatically expire on 2" in text,
        ) == (VE, True)
        assert (await refused(db.rewind()))[0] == TNF
        await db.restore(arn)
        assert await db.items() == {"a": "old"}


async def test_an_expired_backup_is_gone_although_it_is_still_being_restored(autojump_clock, monkeypatch):
    async with database() as db:
        await db.create()
        await db.recover()
        await db.put("a")
        await db.DeleteTable(TableName="tab")
        [arn] = await db.listed(BackupType="SYSTEM")
        held = HeldRequests(monkeypatch, Fill)
        await db.restore(arn)
        await db.advance(35 * DAY_S + 1)
        assert (await db.listed(BackupType="ALL"), (await refused(db.described(arn)))[0]) == ([], NOT_FOUND)
        held.release()
        assert await db.items() == {"a": "old"}


@fact("backups.61")
async def test_disabling_recovery_of_a_table_that_is_being_deleted_prevents_its_backup(autojump_clock):
    async with database(mode="realistic") as db:
        await db.create()
        await db.recover()
        await db.DeleteTable(TableName="tab")
        await db.recover(False)
        assert (await refused(db.recover()))[0] == "ResourceInUseException"
        await trio.sleep(5)
        assert (await db.listed(BackupType="ALL"), await db.ListTables()) == ([], {"TableNames": []})


@pytest.mark.slow
async def test_a_backup_and_a_window_outlive_a_node(autojump_clock):
    async with database(nodes=3, partitions=2) as db:
        await db.create()
        await db.recover()
        await db.put("a", "b")
        arn = await db.back_up()
        await db.advance(1)
        then = db.now
        await db.advance(1)
        await db.put("a", g="later")
        await crash(db.cluster, "n1")
        await trio.sleep(5)
        await db.restore(arn)
        await db.rewind(then, "earlier")
        assert await db.items() == await db.items("earlier") == dict.fromkeys("ab", "old")


@pytest.mark.slow
async def test_a_backup_and_a_window_outlive_a_restart_from_disk(tmp_path):
    async with database(nodes=3, data=tmp_path) as db:
        await db.create()
        await db.recover()
        await db.put("a", "b")
        arn, (earliest, _) = await db.back_up(), await db.window()
        await db.advance(1)
        then = db.now
        await db.advance(1)
        await db.put("a", g="later")
    async with database(nodes=3, data=tmp_path) as db:
        assert (await db.window())[0] == earliest
        await db.restore(arn)
        await db.rewind(then, "earlier")
        assert await db.items() == await db.items("earlier") == dict.fromkeys("ab", "old")


async def test_a_reset_removes_the_backups_of_its_account_and_region(autojump_clock):
    async with database() as db:
        elsewhere = Db(db.cluster, region="eu-west-1")
        for each in (db, elsewhere):
            await each.create()
            await each.recover()
            await each.back_up()
        await db.cluster.reset("0" * 12, "us-east-1")
        assert (await db.listed(BackupType="ALL"), len(await elsewhere.listed())) == ([], 1)
        await db.cluster.reset()
        assert all(each.is_spare for each in db.cluster.nodes[0].view.tables.values())


@pytest.mark.slow
async def test_a_restore_keeps_later_backups_and_brings_back_deleted_ones_but_no_history(autojump_clock):
    async with database() as db:
        await db.create()
        await db.recover()
        await db.put("a")
        arn = await db.back_up()
        snapshot = await db.cluster.snapshots.take()
        await db.put("b")
        later = await db.back_up()
        await db.DeleteBackup(BackupArn=arn)
        await db.advance(60)
        for name in ("one", "two"):
            await db.cluster.snapshots.restore(snapshot)
            assert sorted(await db.listed(BackupType="ALL")) == sorted([arn, later])
            await db.restore(arn, name)
            assert await db.items(name) == {"a": "old"}
        await db.restore(later, "later")
        assert await db.items("later") == {"a": "old", "b": "old"}
        assert (await db.window())[0] == pytest.approx(db.now, abs=2)


async def test_a_system_backup_that_makes_room_for_another_leaves_a_warning(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.cluster.backups.SYSTEM_BACKUPS_MAX", 1)
    async with database() as db:
        with structlog.testing.capture_logs() as logs:
            for _ in range(2):
                await db.create()
                await db.recover()
                await db.DeleteTable(TableName="tab")
                await db.advance(1)
        assert len(await db.listed(BackupType="SYSTEM")) == 1
        assert [each["backup"] for each in logs if "backup" in each] == ["tab$DeletedTableBackup"]


@pytest.mark.usefixtures("frozen_wall_clock")
@fact("backups.50")
async def test_a_new_table_with_recovery_can_be_backed_up(autojump_clock):
    async with database(mode="realistic") as db:
        await db.CreateTable(
            TableName="tab",
            KeySchema=keys("pk"),
            AttributeDefinitions=defined("pk"),
            BillingMode="PAY_PER_REQUEST",
        )
        await trio.sleep(2.5)
        await db.recover()
        described = await db.DescribeContinuousBackups(TableName="tab")
        assert described["ContinuousBackupsDescription"]["ContinuousBackupsStatus"] == "ENABLED"
        await db.back_up()
