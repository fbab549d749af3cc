"""The replicas of global tables with eventual consistency: how they are added, described, changed and removed."""

import json

import boto3
import pytest
import trio

import trinamo.testing
from dynamodb.facts import fact
from dynamodb.support.regions import AP, BY_V, EU, INDEXED, NAME, US, global_table, item
from dynamodb.support.scaling import creation, named, policy
from trinamo.faults import InvalidFault
from trinamo.model.requests.errors import ApiError

VE, IN_USE, RNF = "ValidationException", "ResourceInUseException", "ResourceNotFoundException"
OF_GLOBAL_TABLES = {
    "GlobalTableVersion",
    "Replicas",
    "MultiRegionConsistency",
    "GlobalTableWitnesses",
    "GlobalTableSettingsReplicationMode",
}
WARM = {"ReadUnitsPerSecond": 12_000, "WriteUnitsPerSecond": 4_000, "Status": "ACTIVE"}
TTL = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "t"}}
RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
TAGS = [{"Key": "team", "Value": "shop"}]
INFREQUENT = "STANDARD_INFREQUENT_ACCESS"


def updates(*actions):
    return {
        "ReplicaUpdates": [{kind: {"RegionName": region, **dict(*more)}} for kind, region, *more in actions]
    }


def disassociation(region):
    return updates(("Disassociate", region, {"DisassociationMode": "WAIT_FOR_REPLICATION"}))


def arn(region):
    return f"arn:aws:dynamodb:{region}:000000000000:table/{NAME}"


def reads(units):
    return {"ProvisionedThroughputOverride": {"ReadCapacityUnits": units}}


async def on_arn(table, region, operation, **parameters):
    return await table.cluster.request(operation, {"ResourceArn": arn(region), **parameters}, region=region)


async def set_local_settings(table, region):
    statement = {"Effect": "Allow", "Principal": {"AWS": "111111111111"}, "Action": "dynamodb:GetItem"}
    document = {"Version": "2012-10-17", "Statement": [statement | {"Resource": arn(region)}]}
    await table.call(region, "UpdateContinuousBackups", **RECOVERY)
    await table.call(region, "UpdateContributorInsights", ContributorInsightsAction="ENABLE")
    await on_arn(table, region, "PutResourcePolicy", Policy=json.dumps(document))
    await on_arn(table, region, "TagResource", Tags=TAGS)


# -- descriptions -------------------------------------------------------------------------------------------------


@fact(
    "regions.4",
    "regions.5",
    "regions.6",
    "regions.7",
    "regions.8",
    "regions.10",
    "regions.11",
    "regions.12",
    "regions.28",
    "regions.29",
)
@fact("regions.43", "regions.46", "regions.32")
async def test_replicas_are_described_from_each_region_until_the_last_is_gone(autojump_clock):
    async with global_table(settings=INDEXED) as table:
        assert not OF_GLOBAL_TABLES & (await table.describe()).keys()
        answer = await table.call(
            US, "UpdateTable", MultiRegionConsistency="EVENTUAL", **updates(("Create", EU))
        )
        assert (answer["TableDescription"]["TableStatus"], answer["TableDescription"]["Replicas"]) == (
            "UPDATING",
            [],
        )
        await table.add(AP, asked=EU)
        described = {region: await table.describe(region) for region in (US, EU, AP)}
        assert [list(await table.replicas(region)) for region in described] == [[EU, AP], [US, AP], [US, EU]]
        assert {name: value for name, value in described[US].items() if name in OF_GLOBAL_TABLES} == {
            "GlobalTableVersion": "2019.11.21",
            "GlobalTableSettingsReplicationMode": "ENABLED_WITH_OVERRIDES",
            "Replicas": [
                {
                    "RegionName": region,
                    "ReplicaStatus": "ACTIVE",
                    "WarmThroughput": WARM,
                    "GlobalTableSettingsReplicationMode": "ENABLED_WITH_OVERRIDES",
                    "GlobalSecondaryIndexes": [{"IndexName": "by-v", "WarmThroughput": WARM}],
                }
                for region in (EU, AP)
            ],
        }
        for region, each in described.items():
            assert each["LatestStreamArn"].startswith(f"{arn(region)}/stream/")
            assert each["StreamSpecification"]["StreamViewType"] == "NEW_AND_OLD_IMAGES"
        await table.put(AP, "a", "last words")
        await table.change("Delete", AP)
        await table.call(EU, "DeleteTable")
        assert [(await table.refusal(region, "DescribeTable"))[0] for region in (EU, AP)] == [RNF, RNF]
        last = await table.describe()
        assert (OF_GLOBAL_TABLES & last.keys(), last["LatestStreamArn"]) == (
            set(),
            described[US]["LatestStreamArn"],
        )
        assert await table.scan(US) == {"a": "last words"}
        await table.add(AP)
        assert await table.scan(AP) == {"a": "last words"}


@fact("regions.29", "regions.60", "regions.69")
async def test_an_existing_stream_keeps_its_view_and_cannot_be_changed(autojump_clock):
    stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
    async with global_table(EU, settings=stream) as table:
        for region in (US, EU):
            assert (await table.describe(region))["StreamSpecification"] == stream["StreamSpecification"]
            assert await table.refusal(
                region, "UpdateTable", StreamSpecification={"StreamEnabled": False}
            ) == (
                VE,
                "Disabling Stream is not allowed for a Global Table replica",
            )
            assert (await table.refusal(region, "UpdateTable", **stream))[0] == VE
        await table.put(US, "a", "whole")
        assert await table.get(EU, "a") == "whole"


# -- errors -------------------------------------------------------------------------------------------------------


@fact(
    "regions.1",
    "regions.26",
    "regions.27",
    "regions.51",
    "regions.52",
    "regions.53",
    "regions.54",
    "regions.56",
    "regions.57",
    "regions.58",
)
@fact("regions.61", "regions.95", "regions.41", "regions.73", "regions.72", "regions.39")
async def test_wrong_changes_of_replicas_are_refused_and_change_nothing(autojump_clock):
    unknown_index = {"GlobalSecondaryIndexes": [{"IndexName": "nothing", **reads(3)}]}
    exists = "Failed to create a the new replica of table with name: \u2018orders\u2019 because one or more replicas already existed"
    refused = [
        ({"ReplicaUpdates": []}, "Member must have length greater than or equal to 1"),
        (
            {"ReplicaUpdates": [{}]},
            "There are no actions specified in the Replica Update Action of the request.",
        ),
        (updates(("Update", EU)), "no actions specified"),
        (
            updates(("Create", AP), ("Create", "us-west-2")),
            "more than one create or delete replica actions not allowed",
        ),
        (updates(("Create", AP), ("Delete", EU)), "more than one type of replica actions not allowed."),
        (updates(("Create", US)), "Cannot add or delete the local region through ReplicaUpdates."),
        (updates(("Delete", US)), "Cannot add or delete the local region"),
        (updates(("Create", "EU-WEST-2")), "Region EU-WEST-2 is not supported. The latest version"),
        (updates(("Create", "mars-north-1")), "Region mars-north-1 is not supported."),
        (updates(("Create", EU)), exists),
        (updates(("Create", AP)), exists),
        (
            updates(("Delete", AP)),
            f"were not part of the global table. Please retry the request without these replicas: [{AP}].",
        ),
        (updates(("Update", AP, reads(3))), "were not part of the global table"),
        (
            updates(("Update", EU, reads(3))),
            "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified",
        ),
        (updates(("Update", EU, {"KMSMasterKeyId": "k"})), "SSESpecification"),
        (updates(("Create", "us-west-2", {"KMSMasterKeyId": "k"})), "KMSMasterKeyId cannot be specified"),
        (
            {**updates(("Delete", EU)), "DeletionProtectionEnabled": True, "TableName": "missing"},
            "must be the only",
        ),
        ({"GlobalTableSettingsReplicationMode": "ENABLED"}, "cannot be changed"),
        ({"GlobalTableSettingsReplicationMode": "ENABLED_WITH_OVERRIDES"}, "Only ENABLED and DISABLED"),
    ]
    async with global_table() as table:
        twice = ("Create", EU, reads(3) | unknown_index)
        await table.call(US, "UpdateTable", **updates(twice, twice))
        await table.create(AP)
        before = await table.describe()
        for request, words in refused:
            code, text = await table.refusal(US, "UpdateTable", **request)
            assert (code, words in text) == (VE, True), text
        assert await table.describe() == before
        assert "ProvisionedThroughputOverride" not in before["Replicas"][0]


@fact("regions.47", "regions.48")
async def test_a_protected_replica_and_a_recent_source_are_not_deleted(autojump_clock):
    async with global_table(EU) as table:
        await table.call(EU, "UpdateTable", DeletionProtectionEnabled=True)
        for region, operation, request in (
            (US, "UpdateTable", updates(("Delete", EU))),
            (EU, "DeleteTable", {}),
        ):
            assert "protected against deletion" in (await table.refusal(region, operation, **request))[1]
        for region, operation, request in (
            (EU, "UpdateTable", updates(("Delete", US))),
            (US, "DeleteTable", {}),
        ):
            assert "has acted as a source region" in (await table.refusal(region, operation, **request))[1]
        await table.cluster.clock.advance("1d")
        await table.call(US, "DeleteTable")
        assert await table.replicas(EU) == {}


@fact("regions.40", "regions.41")
async def test_each_replica_of_a_table_with_a_customers_key_has_its_own(autojump_clock):
    def encryption(key):
        return {"SSESpecification": {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": key}}

    async def keys():
        return [(await table.replicas(one))[other]["KMSMasterKeyId"] for one, other in ((EU, US), (US, EU))]

    async with global_table(settings=encryption("first")) as table:
        code, text = await table.refusal(US, "UpdateTable", **updates(("Create", EU)))
        assert (code, text.endswith("invalid: KMSMasterKeyId must be specified for each replica.")) == (
            VE,
            True,
        )
        elsewhere = {"KMSMasterKeyId": f"arn:aws:kms:{US}:000000000000:key/first"}
        assert (await table.refusal(US, "UpdateTable", **updates(("Create", EU, elsewhere))))[0] == VE
        await table.add(EU, KMSMasterKeyId="second")
        await table.call(EU, "UpdateTable", **encryption("third"))
        await table.wait_active(EU)
        assert await keys() == [elsewhere["KMSMasterKeyId"], f"arn:aws:kms:{EU}:000000000000:key/third"]


# -- changes in progress ------------------------------------------------------------------------------------------


@pytest.mark.slow
@fact(
    "regions.2",
    "regions.34",
    "regions.35",
    "regions.36",
    "regions.37",
    "regions.59",
    "regions.44",
    "regions.56",
    "regions.68",
    "regions.96",
)
async def test_in_realistic_mode_replicas_are_seen_in_transition(autojump_clock):
    async def status():
        return (await table.describe())["TableStatus"], (await table.replicas())[EU]["ReplicaStatus"]

    async with global_table(mode="realistic") as table:
        await table.put(US, "a", "1")
        await table.cluster.clock.advance("1m")
        table.cut()
        await table.change("Create", EU)
        await trio.sleep(3)
        assert (await status(), (await table.describe(EU))["TableStatus"]) == (
            ("ACTIVE", "CREATING"),
            "CREATING",
        )
        assert await table.refusal(EU, "DeleteTable") == (
            IN_USE,
            "Attempt to change a resource which is still in use: Table: orders is being used.",
        )
        for operation, request in (("UpdateTimeToLive", TTL), ("DescribeTimeToLive", {}), ("Scan", {})):
            assert (await table.refusal(EU, operation, **request))[0] == RNF
        assert (await table.refusal(EU, "CreateBackup", BackupName="early"))[0] == "TableNotFoundException"
        assert (
            "while the replica is being added"
            in (await table.refusal(EU, "UpdateTable", **updates(("Create", AP))))[1]
        )
        for request in (
            updates(("Delete", EU)),
            updates(("Create", AP)),
            {"DeletionProtectionEnabled": True},
        ):
            text = "The resource which you are attempting to change is in use."
            assert await table.refusal(US, "UpdateTable", **request) == (IN_USE, text)
        assert (await table.refusal(US, "UpdateTimeToLive", **TTL))[0] == IN_USE
        await set_local_settings(table, US)
        await table.call(US, "CreateBackup", BackupName="meanwhile")
        table.faults.clear()
        await table.wait_active(EU)
        assert (await status(), await table.scan(EU)) == (("ACTIVE", "ACTIVE"), {"a": "1"})

        await table.call(US, "UpdateTable", TableClass=INFREQUENT)
        assert await status() == ("UPDATING", "UPDATING")
        await trio.sleep(3)
        answer = await table.change("Delete", EU)
        assert (answer["TableStatus"], await status()) == ("UPDATING", ("ACTIVE", "DELETING"))
        assert "already existed" in (await table.refusal(US, "UpdateTable", **updates(("Create", EU))))[1]
        await trio.sleep(3)
        assert await table.replicas() == {}


@pytest.mark.slow
@fact("regions.38")
async def test_a_new_replica_whose_source_is_reset_gets_another_or_vanishes(autojump_clock):
    async with global_table(EU) as table:
        await table.put(US, "a", "1")
        table.cut(US, AP)
        await table.change("Create", AP)
        await table.reset(US)
        await table.wait_active(AP)
        assert await table.scan(AP) == {"a": "1"}
        await table.change("Delete", AP, asked=EU)
        table.cut(EU, AP)
        await table.change("Create", AP, asked=EU)
        await table.reset(EU)
        assert (await table.refusal(AP, "DescribeTable"))[0] == RNF


# -- settings -----------------------------------------------------------------------------------------------------


@pytest.mark.slow
@fact("regions.62", "regions.70", "regions.64", "regions.97")
async def test_shared_settings_spread_from_any_region_and_local_ones_stay(autojump_clock):
    shared = ("AttributeDefinitions", "OnDemandThroughput", "WarmThroughput", "TableClassSummary")
    async with global_table(settings={"DeletionProtectionEnabled": True}) as table:
        await set_local_settings(table, US)
        await table.add(EU)
        await table.put(US, "a", "1")
        for change in (
            {
                "AttributeDefinitions": INDEXED["AttributeDefinitions"],
                "GlobalSecondaryIndexUpdates": [{"Create": BY_V}],
            },
            {"OnDemandThroughput": {"MaxWriteRequestUnits": 70, "MaxReadRequestUnits": 80}},
            {"WarmThroughput": {"ReadUnitsPerSecond": 13_000}},
            {"SSESpecification": {"Enabled": True}},
            {"TableClass": "STANDARD"},
            {"TableClass": INFREQUENT},
        ):
            await table.call(EU, "UpdateTable", **change)
        await table.call(EU, "UpdateTimeToLive", **TTL)
        us, eu = await table.describe(US), await table.describe(EU)
        assert [us[name] for name in shared] == [eu[name] for name in shared]
        assert (us["WarmThroughput"]["ReadUnitsPerSecond"], us["SSEDescription"]["SSEType"]) == (
            13_000,
            "KMS",
        )
        assert (await table.call(US, "DescribeTimeToLive"))["TimeToLiveDescription"][
            "TimeToLiveStatus"
        ] == "ENABLED"
        assert await table.scan(US, IndexName="by-v") == await table.scan(EU, IndexName="by-v") == {"a": "1"}
        await table.call(US, "UpdateTable", TableClass="STANDARD")
        assert (await table.refusal(US, "UpdateTable", TableClass=INFREQUENT))[0] == "LimitExceededException"
        await table.call(US, "UpdateTable", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-v"}}])
        assert "GlobalSecondaryIndexes" not in await table.describe(EU)

        recovery = (await table.call(EU, "DescribeContinuousBackups"))["ContinuousBackupsDescription"]
        assert recovery["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"] == "DISABLED"
        assert (await table.call(EU, "DescribeContributorInsights"))[
            "ContributorInsightsStatus"
        ] == "DISABLED"
        assert (eu["DeletionProtectionEnabled"], (await on_arn(table, EU, "ListTagsOfResource"))["Tags"]) == (
            False,
            [],
        )
        with pytest.raises(ApiError, match="PolicyNotFound"):
            await on_arn(table, EU, "GetResourcePolicy")


@pytest.mark.slow
@fact("regions.30", "regions.63", "regions.9", "regions.65", "regions.66", "regions.67", "regions.62")
async def test_a_provisioned_table_needs_auto_scaling_and_its_replicas_may_override_reads(autojump_clock):
    async def overrides(asked=US, other=EU):
        replica = (await table.replicas(asked))[other]
        found = [
            each.get("ProvisionedThroughputOverride")
            for each in (replica, *replica["GlobalSecondaryIndexes"])
        ]
        return [each and each["ReadCapacityUnits"] for each in found], replica.get("ReplicaTableClassSummary")

    async def scale(operation, request):
        await table.cluster.request(f"application-autoscaling:{operation}", request, region=US)

    async with global_table(settings=creation(NAME) | {"BillingMode": "PROVISIONED"}) as table:
        for index, what in ((None, "Table"), ("idx", "GSI")):
            await scale("RegisterScalableTarget", named(NAME, index) | {"MinCapacity": 5, "MaxCapacity": 50})
            refusal = await table.refusal(US, "UpdateTable", **updates(("Create", EU)))
            assert refusal == (VE, f"{what} write capacity should either be Pay-Per-Request or AutoScaled.")
            await scale("PutScalingPolicy", policy(NAME, index))
        await table.add(EU, TableClassOverride=INFREQUENT, **reads(7))
        assert await overrides() == ([7, None], {"TableClass": INFREQUENT})
        assert await overrides(EU, US) == ([5, None], {"TableClass": "STANDARD"})
        answer = await table.change("Update", EU, GlobalSecondaryIndexes=[{"IndexName": "idx", **reads(9)}])
        assert "ProvisionedThroughputOverride" not in answer["Replicas"][0]["GlobalSecondaryIndexes"][0]
        await table.change("Update", EU, TableClassOverride="STANDARD")
        await table.call(
            US, "UpdateTable", ProvisionedThroughput={"ReadCapacityUnits": 5, "WriteCapacityUnits": 6}
        )
        units = (await table.describe(EU))["ProvisionedThroughput"]
        assert (await overrides(), units["WriteCapacityUnits"]) == (([7, 9], None), 6)
        await table.call(
            US, "UpdateTable", ProvisionedThroughput={"ReadCapacityUnits": 6, "WriteCapacityUnits": 6}
        )
        await table.change("Update", EU, GlobalSecondaryIndexes=[{"IndexName": "idx", **reads(5)}])
        assert await overrides() == ([None, None], None)
        await table.call(EU, "UpdateTable", BillingMode="PAY_PER_REQUEST")
        await table.change("Update", EU, OnDemandThroughputOverride={"MaxReadRequestUnits": 40})
        assert (await table.describe())["BillingModeSummary"]["BillingMode"] == "PAY_PER_REQUEST"
        assert (await table.replicas())[EU]["OnDemandThroughputOverride"] == {"MaxReadRequestUnits": 40}


@fact("regions.71")
async def test_a_plain_table_keeps_its_mode_of_settings(autojump_clock):
    async with global_table(settings={"GlobalTableSettingsReplicationMode": "ENABLED"}) as table:
        for mode in ("ENABLED", "DISABLED", "DISABLED"):
            await table.call(US, "UpdateTable", GlobalTableSettingsReplicationMode=mode)
            assert (await table.describe())["GlobalTableSettingsReplicationMode"] == mode


@pytest.mark.slow
@fact("backups.56")
async def test_a_table_that_is_restored_from_a_replica_is_plain(autojump_clock):
    async with global_table(EU) as table:
        await table.call(EU, "UpdateContinuousBackups", **RECOVERY)
        for pk in "ab":
            await table.put(US, pk, "1")
        await table.delete(US, "b")
        backup = (await table.call(EU, "CreateBackup", BackupName="backup"))["BackupDetails"]["BackupArn"]
        for operation, request in (
            ("RestoreTableFromBackup", {"BackupArn": backup}),
            ("RestoreTableToPointInTime", {"SourceTableName": NAME, "UseLatestRestorableTime": True}),
        ):
            await table.cluster.request(operation, {"TargetTableName": operation, **request}, region=EU)
            assert await table.scan(EU, TableName=operation) == {"a": "1"}
            restored = (await table.call(EU, "DescribeTable", TableName=operation))["Table"]
            assert (OF_GLOBAL_TABLES & restored.keys(), restored["TableSizeBytes"]) == (set(), 5)


# -- disassociation -----------------------------------------------------------------------------------------------


@pytest.mark.slow
@fact(
    "regions.78",
    "regions.79",
    "regions.80",
    "regions.81",
    "regions.82",
    "regions.83",
    "regions.85",
    "regions.86",
    "regions.88",
    "regions.89",
)
async def test_a_disassociated_replica_is_a_plain_table_whose_writes_the_others_have(autojump_clock):
    unprotect = {"DisassociationProtectionEnabled": False}

    async def reason(region, **request):
        code, text = await table.refusal(region, "UpdateTable", **request)
        assert code == VE
        return text

    async with global_table(EU, settings=INDEXED) as table:
        assert "DisassociationProtectionEnabled" in await reason(EU, **disassociation(EU))
        assert "other fields" in await reason(EU, DeletionProtectionEnabled=True, **unprotect)
        assert "other fields" in await reason(EU, **disassociation(EU), **unprotect)
        await table.call(EU, "UpdateTable", DeletionProtectionEnabled=True)
        await table.call(EU, "UpdateTable", **unprotect)
        assert [(await table.describe(each))["DisassociationProtectionEnabled"] for each in (US, EU)] == [
            True,
            False,
        ]
        assert f"send the request to {EU}" in await reason(US, **disassociation(EU))
        await table.call(US, "UpdateTable", **unprotect)
        assert "source region" in await reason(US, **disassociation(US))
        table.cut()
        assert "not reachable" in await reason(EU, **disassociation(EU))
        table.faults.clear()
        table.faults.replication_lag(from_=EU, lag_ms=3000)
        table.faults.replication_lag(from_=US, lag_ms=60_000)
        await table.put(EU, "before", "1")
        await table.put(US, "too late", "1")
        async with trio.open_nursery() as nursery:
            nursery.start_soon(lambda: table.call(EU, "UpdateTable", **disassociation(EU)))
            await trio.sleep(0.5)
            assert (await table.get(EU, "before"), (await table.describe(EU))["TableStatus"]) == (
                "1",
                "UPDATING",
            )
        table.faults.clear()
        await table.put(EU, "after", "1")
        await trio.sleep(1)
        us, eu = await table.describe(US), await table.describe(EU)
        assert (OF_GLOBAL_TABLES & (us.keys() | eu.keys()), eu["TableStatus"], eu["TableArn"]) == (
            set(),
            "ACTIVE",
            arn(EU),
        )
        assert set(await table.scan(US)) == {"before", "too late"}
        assert set(await table.scan(EU, IndexName="by-v")) == {"before", "after"}
        assert "already existed" in await reason(US, **updates(("Create", EU)))


@pytest.mark.slow
@fact("regions.87", "regions.82")
async def test_a_replica_whose_writes_are_not_delivered_stays_a_member(autojump_clock):
    async with global_table(EU, mode="realistic") as table:
        await table.call(EU, "UpdateTable", DisassociationProtectionEnabled=False)
        table.faults.replication_lag(lag_ms=60_000)
        await table.put(EU, "a", "1")
        assert (await table.call(EU, "UpdateTable", **disassociation(EU)))["TableDescription"][
            "TableStatus"
        ] == "UPDATING"
        assert (await table.refusal(US, "UpdateTable", **updates(("Create", AP))))[0] == IN_USE
        await table.wait_active(EU)
        assert list(await table.replicas(EU)) == [US]


# -- other ways ---------------------------------------------------------------------------------------------------


@fact("regions.90", "regions.91", "regions.92", "regions.93")
async def test_the_operations_of_2017_know_no_table(autojump_clock):
    async with global_table(EU) as table:
        for operation, request, expected in (
            ("CreateGlobalTable", {}, "Member must not be null"),
            ("CreateGlobalTable", {"ReplicationGroup": []}, "version 2017.11.29 is not supported."),
            ("DescribeGlobalTable", {}, "GlobalTableNotFoundException"),
            ("DescribeGlobalTableSettings", {}, "GlobalTableNotFoundException"),
            ("UpdateGlobalTableSettings", {}, "GlobalTableNotFoundException"),
            ("UpdateGlobalTable", updates(("Delete", EU)), "GlobalTableNotFoundException"),
            ("UpdateGlobalTable", updates(("Create", AP)), "version 2017.11.29 is not supported."),
            ("UpdateGlobalTable", updates(), VE),
            ("ListGlobalTables", {"RegionName": "nowhere"}, "InternalServerError"),
        ):
            assert expected in str(await table.refusal(US, operation, GlobalTableName=NAME, **request))
        assert await table.call(US, "ListGlobalTables", RegionName=EU) == {"GlobalTables": []}


@pytest.mark.slow
async def test_where_regions_share_their_tables_replicas_are_names_of_one_table(autojump_clock):
    async with global_table(EU, AP, shared=True) as table:
        await table.change("Update", EU, TableClassOverride=INFREQUENT)
        await table.put(EU, "a", "1")
        assert (await table.get(US, "a"), await table.events(AP)) == ("1", [("INSERT", "a")])
        assert [list(await table.replicas(region)) for region in (US, EU)] == [[EU, AP], [US, AP]]
        assert (await table.replicas())[EU]["ReplicaTableClassSummary"] == {"TableClass": INFREQUENT}
        assert [each["region"] for each in (await table.shown())["members"]] == [US, EU, AP]
        assert "already existed" in (await table.refusal(US, "UpdateTable", **updates(("Create", EU))))[1]
        with pytest.raises(InvalidFault, match="all Regions share their tables"):
            table.cut()
        for region in (EU, AP):
            await table.change("Delete", region)
        assert (OF_GLOBAL_TABLES & (await table.describe()).keys(), await table.scan(US)) == (
            set(),
            {"a": "1"},
        )


@pytest.mark.slow
@fact("regions.97", "regions.96", "integrations.30")
def test_boto3_reaches_each_replica_by_the_region_of_its_signature():
    with trinamo.testing.cluster_in_thread(nodes=1, shared=False) as cluster:
        session = boto3.Session("key", "secret")
        us, eu = (session.client("dynamodb", region, endpoint_url=cluster.url) for region in (US, EU))
        keys = [{"AttributeName": "pk", "KeyType": "HASH"}]
        us.create_table(TableName=NAME, KeySchema=keys, BillingMode="PAY_PER_REQUEST", **INDEXED)
        us.update_table(TableName=NAME, **updates(("Create", EU)))
        assert us.describe_table(TableName=NAME)["Table"]["Replicas"][0]["ReplicaStatus"] == "ACTIVE"
        eu.tag_resource(ResourceArn=arn(EU), Tags=TAGS)
        assert us.list_tags_of_resource(ResourceArn=arn(US))["Tags"] == []
        for number, (writer, reader) in enumerate([(us, eu), (eu, us)] * 3):  # on the fast path
            writer.put_item(TableName=NAME, Item=item("a", str(number)))
            assert reader.get_item(TableName=NAME, Key={"pk": {"S": "a"}})["Item"] == item("a", str(number))


@fact("regions.99")
async def test_a_table_without_replicas_has_none_to_delete(autojump_clock):
    text = "Replica specified in the Replica Update or Replica Delete action of the request was not found."
    async with global_table() as table:
        assert await table.refusal(US, "UpdateTable", **updates(("Delete", EU))) == (VE, text)
