"""The window of point-in-time recovery, both kinds of restores, and their overrides."""

import math

import pytest
import trio

from dynamodb.facts import fact
from dynamodb.support.backing_up import ALL, ARN, DAY_S, TNF, VE, Db, database, defined, keys, refused, units
from supervisor.splits import STREAM, HeldRequests
from trinamo.partition.messages.history import Fill

INVALID_TIME = "InvalidRestoreTimeException"
LOCAL = {"IndexName": "local", "KeySchema": keys("pk", "h"), "Projection": ALL}
BY_G = {
    "IndexName": "by-g",
    "KeySchema": keys("g"),
    "Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["x", "y"]},
}
INDEXED = {
    "KeySchema": keys("pk", "g"),
    "AttributeDefinitions": defined("pk", "g", "h"),
    "LocalSecondaryIndexes": [LOCAL],
    "GlobalSecondaryIndexes": [BY_G | {"ProvisionedThroughput": units(3, 4)}],
    "ProvisionedThroughput": units(5, 6),
}


def capacity(described):
    return tuple(described["ProvisionedThroughput"][name] for name in units(0, 0))


def index_names(table):
    kinds = "LocalSecondaryIndexes", "GlobalSecondaryIndexes", "VectorIndexes"
    return [index["IndexName"] for kind in kinds for index in table.get(kind, ())]


@pytest.mark.usefixtures("frozen_wall_clock")
@fact("backups.52", "backups.53", "backups.54")
async def test_the_window_follows_the_period_and_regains_nothing(autojump_clock):
    async with database() as db:
        await db.create()
        await db.recover(RecoveryPeriodInDays=10)
        await db.advance(5 * DAY_S)
        shortened = (await db.recover(RecoveryPeriodInDays=1))["EarliestRestorableDateTime"]
        assert shortened == pytest.approx(db.now - DAY_S, abs=1)
        await db.recover(RecoveryPeriodInDays=20)
        await db.advance(DAY_S)
        assert await db.window() == (pytest.approx(shortened, abs=1), pytest.approx(db.now, abs=0.01))
        assert (await refused(db.rewind(shortened - 2)))[0] == INVALID_TIME
        assert (await refused(db.recover(False, RecoveryPeriodInDays=3)))[0] == VE
        await db.recover(False)
        again = await db.recover()
        assert again["RecoveryPeriodInDays"] == 35
        assert again["EarliestRestorableDateTime"] in (math.floor(db.now), math.floor(db.now) - 1)


@fact("backups.74", "integrations.8")
async def test_a_table_is_restored_to_each_second_and_to_now(autojump_clock):
    async with database(partitions=2) as db:
        await db.create()
        await db.put("a", "b")
        await db.recover()
        states = {(await db.window())[0]: await db.items("tab")}
        for step in range(3):
            await db.put("a", f"new {step}", g=str(step))
            await db.advance(1)
            states[math.floor(db.now)] = await db.items("tab")
        await db.DeleteItem(TableName="tab", Key={"pk": {"S": "b"}})
        states[None] = await db.items("tab")
        for number, (time, state) in enumerate(states.items()):
            await db.rewind(time, f"copy{number}")
            if time is None:
                await db.put("too late")
            assert await db.items(f"copy{number}") == state


@pytest.mark.slow
@fact("backups.75")
async def test_in_realistic_mode_the_latest_restorable_time_is_five_minutes_ago(autojump_clock):
    async with database(mode="realistic") as db:
        await db.create()
        await db.put("a")
        await db.recover()
        await db.put("b")
        await db.rewind(name="first")
        await db.advance(200)
        assert (await refused(db.rewind(db.now - 100)))[0] == INVALID_TIME
        await db.put("c")
        await db.advance(200)
        await db.rewind(name="second")
        await trio.sleep(5)
        assert [sorted(await db.items(name)) for name in ("first", "second")] == [["a"], ["a", "b"]]


@pytest.mark.slow
async def test_the_window_shrinks_when_the_histories_are_too_large(autojump_clock):
    async with database(history_bytes=20_000) as db:
        await db.create()
        await db.recover()
        begin, _ = await db.window()
        for step in range(10):
            await db.advance(10)
            await db.put(*"abcde", g=str(step) * 1000)
        await trio.sleep(2)
        earliest, _ = await db.window()
        assert begin + 50 < earliest < begin + 100
        assert (await refused(db.rewind(earliest - 1)))[0] == INVALID_TIME
        await db.rewind(earliest)
        assert len(await db.items()) == 5


@pytest.mark.slow
@fact("backups.70", "backups.71", "backups.72", "tables.20")
@pytest.mark.parametrize("kind", ["backup", "time"])
async def test_a_table_has_a_summary_of_its_restore_until_it_is_active(autojump_clock, kind):
    async with database(mode="realistic") as db:
        source = await db.create(ProvisionedThroughput=units(1, 1))
        time = (await db.recover())["EarliestRestorableDateTime"]
        arn = await db.back_up()
        await trio.sleep(3)
        summary = {"SourceTableArn": f"{ARN}tab", "RestoreDateTime": time, "RestoreInProgress": True}
        if kind == "backup":
            made = (await db.described(arn))["BackupDetails"]["BackupCreationDateTime"]
            summary |= {"SourceBackupArn": arn, "RestoreDateTime": made}
        table = await (db.restore(arn) if kind == "backup" else db.rewind(time))
        assert (table["TableStatus"], table["BillingModeSummary"]) == (
            "CREATING",
            {"BillingMode": "PROVISIONED"},
        )
        assert table["TableId"] != source["TableId"]
        while table["TableStatus"] == "CREATING":
            assert table["RestoreSummary"] == summary
            await trio.sleep(0.05)
            table = await db.table("copy")
        assert "RestoreSummary" not in table


@fact("backups.76", "backups.77", "backups.113")
@pytest.mark.parametrize("mode", ["settled", "realistic"])
@pytest.mark.slow
async def test_a_table_that_is_being_restored_can_only_be_described(autojump_clock, monkeypatch, mode):
    async with database(mode=mode) as db:
        await db.create()
        await db.recover()
        HeldRequests(monkeypatch, Fill)
        await db.rewind()
        name, arn = {"TableName": "copy"}, {"ResourceArn": f"{ARN}copy"}
        assert (await db.table("copy"))["TableStatus"] == "CREATING"
        missing = "ResourceNotFoundException", "Requested resource not found: Table: copy not found"
        for call in (
            db.UpdateTable(**name, DeletionProtectionEnabled=True),
            db.DescribeTimeToLive(**name),
            db.UpdateTimeToLive(**name, TimeToLiveSpecification={"Enabled": True, "AttributeName": "at"}),
            db.GetResourcePolicy(**arn),
            db.DeleteResourcePolicy(**arn),
            db.DescribeContributorInsights(**name),
        ):
            assert await refused(call) == missing
        for call in (
            db.PutItem(**name, Item={"pk": {"S": "a"}}),
            db.TagResource(**arn, Tags=[{"Key": "k", "Value": ""}]),
        ):
            assert (await refused(call))[0] == missing[0]
        for call in (
            db.back_up("copy"),
            db.DescribeContinuousBackups(**name),
            db.UpdateContinuousBackups(
                **name, PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
            ),
        ):
            assert await refused(call) == (TNF, "Table not found: copy")
        for call in (db.create("copy"), db.DeleteTable(**name)):
            assert (await refused(call))[0] == "ResourceInUseException"
        text = f"Table: copy is already being restored from backup: {ARN}tab"
        assert await refused(db.rewind()) == ("TableInUseException", text)
        assert await refused(db.rewind(name="tab")) == (
            "TableAlreadyExistsException",
            "Table already exists: tab",
        )


@fact("backups.78")
@pytest.mark.slow
async def test_an_account_runs_fifty_restores_at_a_time(autojump_clock, monkeypatch):
    async with database(mode="realistic") as db:
        await db.create()
        await db.recover()
        HeldRequests(monkeypatch, Fill)
        for number in range(50):
            await db.rewind(name=f"copy{number}")
        text = "Subscriber limit exceeded: Only 50 restore operations can be done simultaneously"
        assert await refused(db.rewind()) == ("LimitExceededException", text)


@pytest.mark.slow
@fact("backups.80", "backups.81", "backups.82")
async def test_a_restored_table_keeps_its_shape_and_loses_its_other_settings(autojump_clock):
    async with database() as db:
        lost = {
            "StreamSpecification": STREAM,
            "TableClass": "STANDARD_INFREQUENT_ACCESS",
            "DeletionProtectionEnabled": True,
        }
        policy = '{"Statement": [{"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "dynamodb:*", "Resource": "*"}]}'
        source = await db.create(
            **INDEXED,
            **lost,
            SSESpecification={"Enabled": True},
            Tags=[{"Key": "k", "Value": "v"}],
            ResourcePolicy=policy,
        )
        await db.UpdateTimeToLive(
            TableName="tab", TimeToLiveSpecification={"Enabled": True, "AttributeName": "at"}
        )
        await db.UpdateContributorInsights(TableName="tab", ContributorInsightsAction="ENABLE")
        await db.recover()
        await db.put("a", "b")
        await db.PutItem(TableName="tab", Item={"pk": {"S": "c"}, "g": {"S": "old"}, "h": {"S": "h"}})
        arn = await db.back_up()
        await db.UpdateTable(TableName="tab", ProvisionedThroughput=units(9, 9))
        await db.table("tab")
        await db.restore(arn)
        await db.rewind(name="latest")
        for name, throughput in (("copy", (5, 6)), ("latest", (9, 9))):
            table = await db.table(name)
            assert (capacity(table), capacity(table["GlobalSecondaryIndexes"][0])) == (throughput, (3, 4))
            assert all(
                table[each] == source[each]
                for each in ("KeySchema", "AttributeDefinitions", "SSEDescription")
            )
            assert [sorted(await db.items(name, IndexName=index)) for index in index_names(table)] == [
                ["c"],
                ["a", "b", "c"],
            ]
            assert not any(table.get(each) for each in (*lost, "TableClassSummary", "LatestStreamArn"))
            assert await db.ListTagsOfResource(ResourceArn=ARN + name) == {"Tags": []}
            assert (await refused(db.GetResourcePolicy(ResourceArn=ARN + name)))[
                0
            ] == "PolicyNotFoundException"
            for call in (db.DescribeTimeToLive, db.DescribeContinuousBackups, db.DescribeContributorInsights):
                assert "Status': 'DISABLED" in str(await call(TableName=name))


@pytest.mark.slow
@fact("backups.90", "backups.91", "backups.93")
async def test_overrides_choose_indexes_and_capacity(autojump_clock):
    async with database() as db:
        await db.create(**INDEXED)
        await db.put("a")
        arn = await db.back_up()
        table = await db.restore(
            arn, "no-local", LocalSecondaryIndexOverride=[], ProvisionedThroughputOverride=units(7, 8)
        )
        assert (index_names(table), table["AttributeDefinitions"]) == (["by-g"], defined("g", "pk"))
        assert (capacity(table), capacity(table["GlobalSecondaryIndexes"][0])) == ((7, 8), (3, 4))
        assert index_names(await db.restore(arn, "no-global", GlobalSecondaryIndexOverride=[])) == ["local"]
        renamed = BY_G | {
            "IndexName": "other",
            "Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["y", "x"]},
        }
        table = await db.restore(
            arn, GlobalSecondaryIndexOverride=[renamed], BillingModeOverride="PAY_PER_REQUEST"
        )
        assert (capacity(table), capacity(table["GlobalSecondaryIndexes"][0])) == ((0, 0), (0, 0))
        assert await db.items(IndexName="other") == {"a": "old"}
        for override in (
            {"GlobalSecondaryIndexOverride": [BY_G | {"Projection": ALL}]},
            {"GlobalSecondaryIndexOverride": [BY_G | {"KeySchema": keys("new")}]},
            {"LocalSecondaryIndexOverride": [BY_G]},
        ):
            code, text = await refused(db.restore(arn, "refused", **override))
            assert (
                code,
                "Index by-g does not match a secondary index that existed in the source" in text,
            ) == (VE, True)
        assert (
            "Duplicate index name"
            in (await refused(db.restore(arn, "refused", GlobalSecondaryIndexOverride=[BY_G] * 2)))[1]
        )


@fact("backups.92")
async def test_vector_indexes_are_restored_or_left_out(autojump_clock):
    near = {"IndexName": "near", "VectorAttribute": {"AttributeName": "v"}, "Dimensions": 1}
    near |= {"Projection": ALL, "DistanceFunction": "EUCLIDEAN"}
    near |= {"SearchSchema": [{"AttributeName": "h", "SearchSchemaElementType": "INLINE_FILTER"}]}
    async with database() as db:
        await db.create(VectorIndexes=[near], AttributeDefinitions=defined("pk", "h"))
        await db.PutItem(TableName="tab", Item={"pk": {"S": "a"}, "v": {"L": [{"N": "1"}]}})
        arn = await db.back_up()
        assert (await db.described(arn))["SourceTableFeatureDetails"] == {"VectorIndexes": [near]}
        await db.restore(arn)
        assert (await db.table("copy"))["VectorIndexes"][0]["ItemCount"] == 1
        assert index_names(await db.restore(arn, "without", VectorIndexOverride=[])) == []
        assert (
            "does not match"
            in (await refused(db.restore(arn, "new", VectorIndexOverride=[near | {"Dimensions": 2}])))[1]
        )


@fact("backups.94", "backups.95", "backups.96", "backups.110", "backups.111", "backups.112")
async def test_an_invalid_restore_is_refused_and_leaves_no_table(autojump_clock):
    provisioned = {"BillingModeOverride": "PROVISIONED", "ProvisionedThroughputOverride": units(1, 1)}
    async with database() as db:
        await db.create(OnDemandThroughput={"MaxReadRequestUnits": 7}, SSESpecification={"Enabled": True})
        await db.recover()
        for request, text in (
            (
                {"ProvisionedThroughputOverride": units(1, 1)},
                "Cannot override ProvisionedThroughput unless BillingMode is PROVISIONED",
            ),
            (
                {"BillingModeOverride": "PROVISIONED"},
                "Must override ProvisionedThroughput if BillingMode is overridden to PROVISIONED",
            ),
            (
                provisioned | {"OnDemandThroughputOverride": {"MaxReadRequestUnits": 1}},
                "when table BillingMode is PROVISIONED",
            ),
            (
                {"OnDemandThroughputOverride": {"MaxReadRequestUnits": 0}},
                "MaxReadRequestUnits for OnDemandThroughput is outside of valid range",
            ),
            ({"GlobalSecondaryIndexOverride": [BY_G | {"WarmThroughput": {}}]}, "WarmThroughput"),
            (
                {"SSESpecificationOverride": {"Enabled": False, "KMSMasterKeyId": "k"}},
                "can not be specified if Enabled is false",
            ),
            ({"SSESpecificationOverride": {"Enabled": True, "SSEType": "AES256"}}, "AES256"),
            ({"SourceTableName": None}, "The parameter 'TableName' is required"),
            ({"SourceTableArn": "tab"}, "sourceTableArn is not a valid ARN"),
            (
                {"SourceTableArn": f"{ARN}tab".replace("0" * 12, "1" * 12)},
                "accounts that match the resource owner\u2019s account",
            ),
            (
                {"UseLatestRestorableTime": False},
                "Either one of RestoreDateTime or UseLatestRestorableTime must be specified",
            ),
        ):
            code, found = await refused(db.rewind(**request))
            assert (code, text in found) == (VE, True), found
        for time in (0, db.now + 60, db.now * 1000):
            code, text = await refused(db.rewind(time, "tab"))
            assert (code, "must be within EarliestRestorableDateTime '2" in text) == (INVALID_TIME, True)
        assert await db.ListTables() == {"TableNames": ["tab"]}
        assert (await db.rewind(name="kept"))["OnDemandThroughput"] == {"MaxReadRequestUnits": 7}
        table = await db.rewind(**provisioned, SSESpecificationOverride={})
        assert (capacity(table), table.keys() & {"SSEDescription", "OnDemandThroughput"}) == ((1, 1), set())


@fact("backups.97")
async def test_a_restore_into_another_region_needs_its_own_encryption(autojump_clock):
    async with database() as db:
        await db.create()
        await db.recover()
        await db.put("a")
        arn, there = await db.back_up(), Db(db.cluster, region="eu-west-1")
        for name, restore in (
            ("one", lambda **more: there.restore(arn, "one", **more)),
            ("two", lambda **more: there.rewind(name="two", SourceTableArn=f"{ARN}tab", **more)),
        ):
            assert (await refused(restore()))[1].endswith(
                "sseSpecificationOverride must be provided for cross-region restores"
            )
            await restore(SSESpecificationOverride={"Enabled": True})
            table = await there.table(name)
            assert (table["ItemCount"], "eu-west-1" in table["SSEDescription"]["KMSMasterKeyArn"]) == (
                1,
                True,
            )
