"""The rules of single settings: descriptions, ARNs, changes that go together, indexes and encryption."""

import json
import re

import attrs
import pytest
import trio

from dynamodb.facts import fact
from dynamodb.support.backing_up import Db, database, defined, keys, refused, units
from dynamodb.support.calls import RNF, VE, E, P
from dynamodb.support.settings import (
    ARN,
    CLASS,
    ENCRYPTION,
    LIMIT,
    LIMITS,
    NO_STREAM,
    PROTECTION,
    STREAM,
    THROUGHPUT,
    TO_ON_DEMAND,
    UPDATES,
    WARM,
    creation,
    deletion,
    index,
    indexed,
    indexes_of,
    key,
    refused_update,
    update,
    updates,
)
from trinamo.gateway.http.protocol import STREAMS, ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.create_table import table_spec
from trinamo.model.tables.specs import Encryption, ResourcePolicy, Tag, Throughput, table_address
from trinamo.testing import cluster

PLAIN = {"KeySchema": keys("pk"), "AttributeDefinitions": defined("pk"), **TO_ON_DEMAND}
KMS = "arn:aws:kms:us-east-1:000000000000:"


# --- descriptions


@fact("tables.2", "tables.160", "tables.220", "tables.221", "tables.222", "tables.247")
async def test_names_are_kept_and_only_attributes_are_sorted(autojump_clock):
    odd = " a.b\n😀"
    projection = {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["z", "pk", "g"]}
    indexes = [index("zzz", Projection=projection), index("tab", "pk"), index("aaa", odd)]
    async with database() as db:
        table = await db.create(AttributeDefinitions=defined("pk", "g", odd), GlobalSecondaryIndexes=indexes)
        assert table["AttributeDefinitions"] == defined(odd, "g", "pk")
        assert list(indexes_of(table)) == ["zzz", "tab", "aaa"]
        assert indexes_of(table)["zzz"]["Projection"]["NonKeyAttributes"] == ["g", "pk", "z"]
        await db.create("Tab")
        assert (await db.ListTables())["TableNames"] == ["Tab", "tab"]


@fact("tables.224", "tables.226", "tables.272")
async def test_the_answers_of_create_table_and_delete_table_have_part_of_the_description(autojump_clock):
    async with database() as db:
        plain = (await db.CreateTable(TableName="tab", **PLAIN | indexed("idx") | ENCRYPTION))[
            "TableDescription"
        ]
        assert plain["BillingModeSummary"] == TO_ON_DEMAND
        assert "WarmThroughput" not in plain | indexes_of(plain)["idx"]
        assert plain["SSEDescription"] == (await db.table("tab"))["SSEDescription"]
        deleted = (await db.DeleteTable(TableName="tab"))["TableDescription"]
        assert deleted["SSEDescription"] == plain["SSEDescription"]
        warm = (await db.CreateTable(TableName="warm", **PLAIN | WARM))["TableDescription"]["WarmThroughput"]
        assert warm == {"ReadUnitsPerSecond": 15_000, "WriteUnitsPerSecond": 4_000, "Status": "UPDATING"}


@fact("tables.223")
async def test_a_table_that_is_created_again_inherits_nothing(autojump_clock):
    async with database() as db:
        first = await db.create()
        for change in (WARM, CLASS, {"TableClass": "STANDARD"}):
            await update(db, change)
        await db.UpdateTimeToLive(
            TableName="tab", TimeToLiveSpecification={"Enabled": True, "AttributeName": "at"}
        )
        await db.DeleteTable(TableName="tab")
        second = await db.create()
        different = {name for name in first | second if first.get(name) != second.get(name)}
        assert different - {"CreationDateTime", "BillingModeSummary"} == {"TableId"}
        assert "DISABLED" in str(await db.DescribeTimeToLive(TableName="tab"))
        await update(db, CLASS)


# --- ARNs


@pytest.mark.slow
@pytest.mark.parametrize(
    ("region", "partition", "domain"),
    [
        ("cn-north-1", "aws-cn", "amazonaws.com.cn"),
        ("us-gov-west-1", "aws-us-gov", "amazonaws.com"),
        ("eusc-de-east-1", "aws-eusc", "amazonaws.eu"),
        ("us-iso-east-1", "aws-iso", "c2s.ic.gov"),
        ("us-isob-east-1", "aws-iso-b", "sc2s.sgov.gov"),
        ("eu-isoe-west-1", "aws-iso-e", "cloud.adc-e.uk"),
        ("us-isof-south-1", "aws-iso-f", "csp.hci.ic.gov"),
        ("local", "aws", "amazonaws.com"),
    ],
)
@fact("tables.225", "protocol.206")
async def test_arns_have_the_partition_of_their_region(autojump_clock, region, partition, domain):
    async with database() as default:
        db = Db(default.cluster, region=region)
        table = await db.create(**indexed("idx") | STREAM | ENCRYPTION)
        backup = await db.back_up()
        assert set(re.findall(r"arn:([^:]*):\w+:([^:]*):", f"{table} {backup}")) == {(partition, region)}
        await db.described(backup)
        await db.TagResource(ResourceArn=table["LatestStreamArn"], Tags=[{"Key": "k", "Value": "v"}])
        assert (await db.table(table["TableArn"]))["TableName"] == "tab"
        assert (await db.DescribeEndpoints())["Endpoints"][0]["Address"] == f"dynamodb.{region}.{domain}"
        assert await refused_update(db, STREAM) == (VE, "Table already has an enabled stream: TableName: tab")


@fact("protocol.211", "protocol.212", "protocol.213", "tables.249")
async def test_control_operations_take_only_the_arn_of_a_table_of_their_region(autojump_clock):
    async with database() as db:
        table = await db.create()
        for operation, more in (("DescribeTable", {}), ("UpdateTable", CLASS), ("DeleteTable", {})):

            async def error(name, operation=operation, more=more):
                return await refused(getattr(db, operation)(TableName=name, **more))

            for arn, part in (
                (ARN.replace("us-east-1", "eu-west-1"), "AWS region"),
                (ARN.replace("arn:aws:", "arn:aws-cn:"), "AWS partition"),
                (ARN.replace(":dynamodb:", ":kinesis:"), "vendor code"),
            ):
                assert await error(arn) == (VE, f"{E}Invalid {part} in '{arn}'")
            for arn in (f"{ARN}/index/idx", f"{ARN}/stream/2026-01-01T00:00:00.000"):
                code, text = await error(arn)
                assert code == VE
                assert text.startswith(
                    f"{E}Value '{arn}' at 'tableName' failed to satisfy constraint: Valid ARN format"
                )
            assert await error(f"{ARN}s") == (RNF, "Requested resource not found: Table: tabs not found")
            assert (await error(table["TableId"]))[0] == RNF
            with pytest.raises(ApiError) as caught:
                await getattr(db, operation)(TableName=ARN.replace("0" * 12, "9" * 12), **more)
            assert caught.value.body().endswith(b'#AccessDeniedException","Message":"Access is denied"}')
        assert (await update(db, CLASS, ARN))["TableName"] == "tab"
        assert "regular expression" in (await refused(db.ListTables(ExclusiveStartTableName=ARN)))[1]


async def test_with_shared_tables_the_arn_of_a_description_works_in_every_region(autojump_clock):
    async with database(shared=True) as default:
        db = Db(default.cluster, account="1" * 12, region="cn-north-1")
        arn = (await db.create())["TableArn"]
        await db.TagResource(ResourceArn=arn, Tags=[{"Key": "k", "Value": "v"}])
        assert (await db.table(arn))["TableArn"] == arn
        assert (await refused(db.table(f"{arn}s")))[0] == RNF


# --- one request with several changes

ALONE = "must be the only operation in the request"
NO_CLASS, NO_PROTECTION = {"TableClass": "STANDARD"}, {"DeletionProtectionEnabled": False}
TO_PROVISIONED = {"BillingMode": "PROVISIONED"}
MIXED = [
    (ENCRYPTION | CLASS | PROTECTION, f"Server-Side Encryption modification {ALONE}"),
    (NO_CLASS | PROTECTION | LIMITS, f"TableClass modification {ALONE}"),
    (NO_PROTECTION | LIMITS | STREAM, f"DeletionProtection modification {ALONE}"),
    (NO_PROTECTION | updates("idx", **LIMITS), f"DeletionProtection modification {ALONE}"),
    (LIMITS | STREAM, "OnDemandThroughput can only be combined with BillingMode in an UpdateTable request"),
    (LIMITS | WARM, "OnDemandThroughput can only be combined with BillingMode in an UpdateTable request"),
    (WARM | creation(), "Create global secondary index cannot be specified when updating WarmThroughput"),
    (WARM | TO_ON_DEMAND, f"WarmThroughput {ALONE}"),
    (STREAM | THROUGHPUT, "You cannot modify stream status while updating table IOPS"),
    (STREAM | TO_PROVISIONED, "You cannot modify stream status while updating table IOPS"),
    (creation() | THROUGHPUT, "You cannot create or delete index while updating table IOPS"),
    (deletion("idx") | THROUGHPUT, "You cannot create or delete index while updating table IOPS"),
    (creation() | STREAM, "You cannot create or delete index while changing stream status"),
]


@fact("tables.130", "tables.246", "tables.251")
async def test_changes_that_do_not_go_together_are_refused_and_have_no_effect(autojump_clock):
    async with database() as db:
        before = await db.create(**indexed("idx"))
        assert [await refused_update(db, change) for change, _ in MIXED] == [
            (VE, P + text) for _, text in MIXED
        ]
        replica = {"ReplicaUpdates": [{"Create": {"RegionName": "eu-west-1"}}]}
        assert await refused_update(db, replica | STREAM) == (VE, f"{P}Replica modification {ALONE}")
        await refused_update(db, LIMITS | updates("idx", "none", **LIMITS))
        await refused(db.create("other", Tags=[{"Key": "!", "Value": ""}]))
        assert (await db.table("tab"), (await db.ListTables())["TableNames"]) == (before, ["tab"])


@pytest.mark.slow
@fact("tables.119", "tables.252", "tables.253")
async def test_changes_that_go_together_are_all_made(autojump_clock):
    async with database() as db:
        for name, more in (("stream", STREAM), ("limits", LIMITS), ("index", creation())):
            await db.create(name, ProvisionedThroughput=units(5, 5))
            await update(db, TO_ON_DEMAND | more, name)
        stream, limits, with_index = [await db.table(name) for name in ("stream", "limits", "index")]
        assert {each["BillingModeSummary"]["BillingMode"] for each in (stream, limits, with_index)} == {
            "PAY_PER_REQUEST"
        }
        assert (STREAM.items() <= stream.items(), LIMITS.items() <= limits.items()) == (True, True)
        assert indexes_of(with_index)["new"]["IndexStatus"] == "ACTIVE"

        await db.create(**indexed("one", "two"))
        await update(
            db, creation() | {UPDATES: creation()[UPDATES] + updates("one", "two", **LIMITS)[UPDATES]}
        )
        limited = [
            name for name, each in indexes_of(await db.table("tab")).items() if "OnDemandThroughput" in each
        ]
        assert limited == ["one", "two"]
        await update(db, TO_PROVISIONED | THROUGHPUT | updates("one", "two", "new", **THROUGHPUT))
        table = await db.table("tab")
        for each in (table, *indexes_of(table).values()):
            assert (each["ProvisionedThroughput"]["ReadCapacityUnits"], "OnDemandThroughput" in each) == (
                9,
                False,
            )
        no_changes = {"AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "N"}]}
        await update(db, CLASS | no_changes | {"WarmThroughput": {}, "OnDemandThroughput": {}})
        assert (await db.table("tab"))["AttributeDefinitions"] == table["AttributeDefinitions"]


@fact("tables.254")
async def test_present_values_are_accepted_and_change_nothing(autojump_clock):
    async with database() as db:
        before = await db.create(**LIMITS | WARM)
        statuses = [
            (await update(db, change))["TableStatus"] for change in (NO_PROTECTION, LIMITS, WARM, NO_CLASS)
        ]
        assert statuses == ["ACTIVE", "ACTIVE", "ACTIVE", "UPDATING"]
        assert await db.table("tab") == before


@fact("tables.122", "tables.250", "tables.261", "protocol.205")
async def test_odd_requests_have_the_errors_of_the_service(autojump_clock):
    async with database() as db:
        await db.create(**STREAM)
        for change in ({"OnDemandThroughput": {}}, {"WarmThroughput": {}}, updates("none", **WARM)):
            with pytest.raises(ApiError) as caught:
                await update(db, change)
            assert (caught.value.status, caught.value.code, caught.value.message) == (
                500,
                "InternalFailure",
                None,
            )
        _, text = await refused_update(db, {"MultiRegionConsistency": "STRONG"})
        assert "ReplicaTransitRoleArn, DeletionProtectionEnabled" in text
        for stream, text in (
            ({"StreamEnabled": True}, "If stream is being enabled then UpdateViewType is required"),
            (
                {"StreamEnabled": False, "StreamViewType": "KEYS_ONLY"},
                "If stream is being disabled, then UpdateViewType must not be specified",
            ),
        ):
            assert await refused_update(db, {"StreamSpecification": stream}) == (VE, P + text)


# --- indexes

ONLY = (
    f"{P}The only Updates for index: idx when TableThroughputMode is PAY_PER_REQUEST can be to OnDemandThroughput,"
    " WarmThroughput"
)


@fact("tables.255", "tables.256", "tables.257", "tables.259", "protocol.208")
async def test_invalid_actions_on_indexes_are_refused(autojump_clock):
    sorted_by = {"KeySchema": keys("pk", "g"), "Projection": {"ProjectionType": "ALL"}}
    local = {"KeySchema": keys("pk", "g"), "LocalSecondaryIndexes": [{"IndexName": "local", **sorted_by}]}
    of_on_demand = [
        (deletion("local"), "Cannot delete an index that is not a GlobalSecondaryIndex: local"),
        (updates("local", **LIMITS), "Cannot update an index that is not a GlobalSecondaryIndex: local"),
        (creation("local"), "Attempting to create an index which already exists"),
        (
            creation(**THROUGHPUT),
            (
                f"{P}Neither ReadCapacityUnits nor WriteCapacityUnits can be specified for index: new when BillingMode"
                " is PAY_PER_REQUEST"
            ),
        ),
        (updates("idx"), ONLY),
        (updates("idx", OnDemandThroughput={}), ONLY),
        (updates("idx", **THROUGHPUT), ONLY),
        (
            updates("idx", OnDemandThroughput={"MaxWriteRequestUnits": 0}),
            f"{P}Requested MaxWriteRequestUnits for OnDemandThroughput for index : idx is outside of valid range",
        ),
        (
            updates("idx", WarmThroughput={"WriteUnitsPerSecond": -1}),
            (
                f"{P}Requested WriteUnitsPerSecond for WarmThroughput for index idx is lower than current"
                " WarmThroughput, decreasing WarmThroughput is not supported"
            ),
        ),
    ]
    of_provisioned = [
        (creation(), f"{P}Both ReadCapacityUnits and WriteCapacityUnits must be specified for index: new"),
        (
            updates("idx", **LIMITS),
            (
                f"{P}MaxReadRequestUnits for OnDemandThroughput for index : idx cannot be specified when the table"
                " BillingMode is PROVISIONED"
            ),
        ),
    ]
    async with database() as db:
        await db.create(**indexed("idx") | local | LIMITS)
        await db.create("provisioned", **indexed("idx", provisioned=True))
        for table, rows in (("tab", of_on_demand), ("provisioned", of_provisioned)):
            assert [await refused_update(db, change, table) for change, _ in rows] == [
                (VE, text) for _, text in rows
            ]
        _, text = await refused_update(db, updates("idx", ProvisionedThroughput=units(5, 5)), "provisioned")
        assert "Current ReadCapacityUnits provisioned for index idx: 5." in text
        for limits in ({"MaxReadRequestUnits": 90}, {"MaxWriteRequestUnits": 7}):
            await update(db, updates("idx", OnDemandThroughput=limits))
        merged = indexes_of(await db.table("tab"))["idx"]["OnDemandThroughput"]
        assert merged == {"MaxReadRequestUnits": 90, "MaxWriteRequestUnits": 7}
        missing = [
            await refused_update(db, deletion("none")),
            await refused(db.Scan(TableName="tab", IndexName="none")),
            await refused(db.DescribeContributorInsights(TableName="tab", IndexName="none")),
        ]
        assert [code for code, _ in missing] == [RNF, VE, RNF]


@pytest.mark.slow
@fact("tables.248", "tables.258", "tables.260")
async def test_a_protected_table_can_replace_one_of_its_twenty_indexes(autojump_clock):
    async with database() as db:
        await db.create(**indexed(*(f"idx{number}" for number in range(20))) | PROTECTION)
        assert await refused_update(db, creation()) == (
            LIMIT,
            "Subscriber limit exceeded: Number of global secondary indexes exceeds per-table limit of 20",
        )
        await update(db, deletion("idx0"))
        await update(db, creation("idx0"))
        assert indexes_of(await db.table("tab"))["idx0"]["KeySchema"] == keys("h")
        await update(db, NO_PROTECTION)
        await db.DeleteTable(TableName="tab")


@fact("tables.19", "tables.264")
async def test_an_index_counts_its_decreases_and_keeps_its_warm_throughput(autojump_clock):
    async with database() as db:
        await db.create(**indexed("idx", provisioned=True))
        await update(db, updates("idx", ProvisionedThroughput=units(2, 6)))
        changed = indexes_of(await db.table("tab"))["idx"]
        assert changed["WarmThroughput"] == {
            "ReadUnitsPerSecond": 5,
            "WriteUnitsPerSecond": 6,
            "Status": "ACTIVE",
        }
        assert changed["ProvisionedThroughput"].keys() > {"LastIncreaseDateTime", "LastDecreaseDateTime"}
        await db.advance(86_400)
        await update(db, TO_ON_DEMAND)
        table = await db.table("tab")
        counts = [
            each["ProvisionedThroughput"]["NumberOfDecreasesToday"]
            for each in (table, indexes_of(table)["idx"])
        ]
        assert counts == [0, 1]


# --- encryption


@pytest.mark.slow
@fact("tables.270", "tables.271", "tables.272", "tables.273")
async def test_every_spelling_of_a_key_is_described_by_its_arn(autojump_clock):
    async with database() as db:

        async def described(**given):
            table = await db.create(SSESpecification=given)
            await db.DeleteTable(TableName="tab")
            return table.get("SSEDescription", {}).get("KMSMasterKeyArn")

        async def of_key(name):
            return await described(SSEType="KMS", KMSMasterKeyId=name)

        assert await described() is await described(Enabled=False) is None
        managed = await described(Enabled=True)
        assert re.fullmatch(f"{KMS}key/[0-9a-f-]{{36}}", managed)
        assert await described(SSEType="KMS") == await of_key("alias/aws/dynamodb") == managed
        assert await of_key("one") == await of_key(f"{KMS}key/one") == f"{KMS}key/one"
        assert await of_key("alias/mine") == await of_key(f"{KMS}alias/mine") != managed
        for given, text in (
            (
                {"Enabled": True, "KMSMasterKeyId": "k"},
                "SSEType KMS is required if KMSMasterKeyId is specified",
            ),
            (
                {"Enabled": False, **key("k")["SSESpecification"]},
                "SSEType can not be specified if Enabled is false",
            ),
            (
                {"Enabled": False, "KMSMasterKeyId": "k"},
                "KMSMasterKeyId can not be specified if Enabled is false",
            ),
            ({"Enabled": True, "SSEType": "AES256"}, "SSEType AES256 is not supported"),
        ):
            assert await refused(described(**given)) == (VE, P + text)


@pytest.mark.slow
@fact("tables.274", "tables.275")
async def test_the_present_key_is_refused_only_by_its_arn(autojump_clock):
    async with database() as db:
        await db.create()
        for given in ({}, {"Enabled": False}):
            refusal = await refused_update(db, {"SSESpecification": given})
            assert refusal == (VE, f"{P}Table is already encrypted by default")
        await update(db, key("one"))
        enabled = (await db.table("tab"))["SSEDescription"]
        assert await refused_update(db, key(f"{KMS}key/one")) == (
            VE,
            (
                f"{P}Table is already encrypted with given KMSMasterKeyId. Use KMSMasterKeyId parameter if you want to"
                " change Master Key"
            ),
        )
        for change in (*[key("one")] * 4, {"SSESpecification": {}}):  # in settled mode any number of them
            await db.advance(1)
            assert (await update(db, change))["SSEDescription"] == enabled | {"Status": "UPDATING"}
        assert "SSEDescription" not in await db.table("tab")


# --- streams and time to live


@pytest.mark.slow
@fact("streams.81")
async def test_old_streams_are_listed_and_described(autojump_clock):
    async with database(mode="realistic") as db:

        async def ask(operation, **request):
            return str(
                await db.cluster.handle(ApiRequest(operation, STREAMS, request, "0" * 12, "us-east-1"))
            )

        first = (await db.create(**STREAM))["LatestStreamArn"]
        await db.DeleteTable(TableName="tab")
        assert "DISABLING" in await ask("DescribeStream", StreamArn=first)
        await trio.sleep(3)
        second = (await db.create(**STREAM))["LatestStreamArn"]
        await update(db, NO_STREAM)
        assert '"DISABLED"' in await ask("DescribeStream", StreamArn=first)
        assert re.findall(r'"(arn:[^"]*)"', await ask("ListStreams", TableName="tab")) == [first, second]


@pytest.mark.slow
@fact("streams.82")
async def test_a_template_sets_the_tags_and_the_policy_of_a_stream(autojump_clock):
    tags = [{"Key": "owner", "Value": "team@example.com"}]
    statement = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:GetRecords", "Resource": "*"}
    stream = {
        "StreamViewType": "KEYS_ONLY",
        "Tags": tags,
        "ResourcePolicy": {"PolicyDocument": {"Statement": statement}},
    }
    properties = {"TableName": "tab", "StreamSpecification": stream, **PLAIN}
    async with cluster(nodes=1, mode="realistic") as running:
        await running.load({"Resources": {"Tab": {"Type": "AWS::DynamoDB::Table", "Properties": properties}}})
        await running.clock.advance("2s")
        arn = (await running.request("DescribeTable", {"TableName": "tab"}))["Table"]["LatestStreamArn"]
        assert await running.request("ListTagsOfResource", {"ResourceArn": arn}) == {"Tags": tags}
        assert "GetRecords" in (await running.request("GetResourcePolicy", {"ResourceArn": arn}))["Policy"]


@fact("ttl.8", "ttl.25")
async def test_disabling_time_to_live_needs_its_attribute(autojump_clock):
    async with database() as db:
        await db.create()

        def change(**given):
            return db.UpdateTimeToLive(TableName="tab", TimeToLiveSpecification=given)

        await change(Enabled=True, AttributeName="at")
        assert await refused(change(Enabled=False, AttributeName="other")) == (
            VE,
            "TimeToLive is active on a different AttributeName: current AttributeName is at",
        )
        assert re.findall(r"Specification\.(\w+)", (await refused(change()))[1]) == [
            "attributeName",
            "enabled",
        ]


# --- tables of earlier releases


@pytest.mark.slow
@pytest.mark.parametrize(
    "encryption",
    [Encryption(True, "AES256"), Encryption(False, "KMS", "k"), Encryption(True, "KMS", "alias/k")],
)
async def test_a_table_with_settings_that_are_now_refused_keeps_working(autojump_clock, encryption):
    public = {
        "Statement": {"Resource": ["*"], "Effect": "Allow", "Principal": "*", "Action": "dynamodb:Scan"}
    }
    tags = (Tag("AWS:old", ""), *(Tag(f"{number}".ljust(128, "k"), "v" * 256) for number in range(40)))
    declared = table_spec({"TableName": "tab", **PLAIN | indexed("idx"), "BillingMode": "PAY_PER_REQUEST"})
    stored = attrs.evolve(
        declared,
        encryption=encryption,
        tags=tags,
        resource_policy=ResourcePolicy(json.dumps(public, indent=1), 1),
        on_demand=Throughput(10**6, None),
    )
    async with database(throttling=True) as db:
        await db.cluster.nodes[0].catalog.create_table(
            table_address(ARN, "", ""), stored, db.now, lambda _: None
        )
        table = await db.table("tab")
        assert ("SSEDescription" in table) == (encryption.key == "alias/k")
        await db.put("a")
        assert (await db.GetResourcePolicy(ResourceArn=ARN))["Policy"].startswith('{"Version":"2008-10-17",')
        for change in (CLASS, STREAM, creation(), {"OnDemandThroughput": {"MaxWriteRequestUnits": 5000}}):
            await update(db, change)
        await db.TagResource(ResourceArn=ARN, Tags=[{"Key": tags[1].key, "Value": "shorter"}])
        await db.cluster.snapshots.restore(await db.cluster.snapshots.take())
        await db.UntagResource(ResourceArn=ARN, TagKeys=["AWS:old"])
        assert len((await db.ListTagsOfResource(ResourceArn=ARN))["Tags"]) == 40
        restored = await db.restore(await db.back_up())
        assert (await db.items(), restored.get("SSEDescription")) == (
            {"a": "old"},
            table.get("SSEDescription"),
        )
        await update(db, key("new"))
        await db.DeleteResourcePolicy(ResourceArn=ARN)
        await db.DeleteTable(TableName="tab")
