"""What a table refuses and accepts while it is being changed, and how often it can be changed, in realistic mode.

In virtual time no change ends while a test sends requests.
"""

import json
import re
from datetime import datetime

import pytest
import trio

from cluster.clusters import until
from dynamodb.facts import fact
from dynamodb.support.backing_up import database, defined, keys, refused, units
from dynamodb.support.calls import RNF, VE
from dynamodb.support.settings import (
    ARN,
    CLASS,
    ENCRYPTION,
    IN_USE,
    LIMIT,
    LIMITS,
    NO_STREAM,
    PROTECTION,
    STREAM,
    THROUGHPUT,
    TO_ON_DEMAND,
    WARM,
    creation,
    deletion,
    indexed,
    indexes_of,
    key,
    refused_update,
    update,
    updates,
)

USED = "Attempt to change a resource which is still in use: "
ON_DEMAND, PROVISIONED = indexed("one", "two"), indexed("one", "two", provisioned=True)
TO_PROVISIONED = {"BillingMode": "PROVISIONED", **THROUGHPUT, **updates("one", "two", **THROUGHPUT)}
DELETE_TABLE = None

IOPS = "Table IOPS are currently being updated. Table: tab"
UPDATED = "Table: tab is in the process of being updated."
INDEXES = "Cannot delete table while indexes are being created, updated, or deleted."
OF_STREAM = "Table: tab Stream: LABEL Operation: ENABLE"
IN_PROGRESS = "TableClassUpdateInProgress: STANDARD_INFREQUENT_ACCESS"
OF_CLASS = f"when a table class update is in progress. Table: tab {IN_PROGRESS}"
NO_LIMITS = "OnDemandThroughput cannot be updated while"
ONE_INDEX = (
    LIMIT,
    "Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table",
)
DELETED = "Index is being deleted. Table: tab Index: one"


def realistic():
    return database(mode="realistic")


async def completed(db):
    """Wait until all changes are complete, also a backfill, and return the description."""
    await trio.sleep(5)
    await db.advance(2)
    table = await db.table("tab")
    assert not re.search("UPDATING|CREATING|DELETING", str(table))
    return table


def tagged(db, **tags):
    return db.TagResource(
        ResourceArn=ARN, Tags=[{"Key": name, "Value": value} for name, value in tags.items()]
    )


async def tags_of(db):
    return {tag["Key"]: tag["Value"] for tag in (await db.ListTagsOfResource(ResourceArn=ARN))["Tags"]}


def with_time_to_live(db, *, enabled=True):
    return db.UpdateTimeToLive(
        TableName="tab", TimeToLiveSpecification={"Enabled": enabled, "AttributeName": "at"}
    )


def with_policy(db, action="dynamodb:Scan"):
    statement = {"Effect": "Deny", "Principal": "*", "Action": action, "Resource": "*"}
    return db.PutResourcePolicy(ResourceArn=ARN, Policy=json.dumps({"Statement": statement}))


def case(name, settings, running, statuses, *refusals):
    return pytest.param(
        settings, running, statuses, refusals, marks=fact(name, "tables.33", "tables.238"), id=name
    )


# The table's settings, the running change, the statuses of the table and of the index `one`, and what is refused.
REFUSALS = [
    case(
        "tables.231",
        PROVISIONED,
        THROUGHPUT,
        ("UPDATING", "ACTIVE"),
        (DELETE_TABLE, UPDATED),
        ({"ProvisionedThroughput": units(7, 7)}, IOPS),
        (TO_ON_DEMAND, IOPS),
        (STREAM, "Can't enable or disable stream while table IOPS are being updated. Table: tab"),
        (creation(), "Can't create or delete indexes while table IOPS are being updated. Table: tab"),
    ),
    case(
        "tables.243",
        PROVISIONED,
        TO_ON_DEMAND,
        ("UPDATING", "UPDATING"),
        (DELETE_TABLE, UPDATED),
        ({"BillingMode": "PROVISIONED", **THROUGHPUT}, IOPS),
        (LIMITS, f"{NO_LIMITS} BillingMode update is in progress"),
    ),
    case(
        "tables.232",
        ON_DEMAND,
        STREAM,
        ("UPDATING", "ACTIVE"),
        (DELETE_TABLE, "Cannot delete table while stream is being enabled/disabled."),
        (NO_STREAM, f"A stream status change is currently in progress. {OF_STREAM}"),
        (THROUGHPUT, f"Can't change table IOPS when stream status is being updated. {OF_STREAM}"),
        (CLASS, f"Can't update table class when stream status is being updated. {OF_STREAM}"),
        (creation(), f"Can't create or delete an index when stream status is being updated. {OF_STREAM}"),
        (LIMITS, f"{NO_LIMITS} stream status update is in progress. {OF_STREAM}"),
    ),
    case(
        "tables.233",
        ON_DEMAND,
        CLASS,
        ("UPDATING", "UPDATING"),
        (DELETE_TABLE, UPDATED),
        (CLASS, f"Can't update table class {OF_CLASS}"),
        (STREAM, f"Can't change stream status {OF_CLASS}"),
        (creation(), f"Can't create or delete an index {OF_CLASS}"),
        (LIMITS, f"{NO_LIMITS} TableClass update is in progress. {IN_PROGRESS}"),
    ),
    case(
        "tables.234",
        ON_DEMAND,
        ENCRYPTION,
        ("ACTIVE", "ACTIVE"),
        (DELETE_TABLE, UPDATED),
        (key("other"), "Server-Side Encryption is still being updated"),
    ),
    case("tables.230", ON_DEMAND, updates("one", **WARM), ("ACTIVE", "ACTIVE"), (DELETE_TABLE, UPDATED)),
    case(
        "tables.235",
        ON_DEMAND,
        creation(),
        ("UPDATING", "ACTIVE"),
        (DELETE_TABLE, INDEXES),
        (deletion("one"), ONE_INDEX),
        (
            updates("new", **LIMITS),
            "Index is being created but is not backfilling yet.  Table: tab Index: new",
        ),
        (THROUGHPUT, "Can't change table IOPS when an index is being created. Table: tab Indexes: [new]"),
        (STREAM, "Can't change stream status when an index is being created. Table: tab Indexes: [new]"),
        (LIMITS, f"{NO_LIMITS} index creation is in progress for indexes: [new]"),
        (WARM, ("InternalServerError", "Table is under system maintenance, please try again later")),
    ),
    case(
        "tables.236",
        PROVISIONED,
        updates("one", **THROUGHPUT),
        ("ACTIVE", "UPDATING"),
        (DELETE_TABLE, INDEXES),
        (updates("one", ProvisionedThroughput=units(7, 7)), "Index is being updated.  Table: tab Index: one"),
    ),
    case("tables.229", ON_DEMAND, updates("one", **LIMITS), ("ACTIVE", "UPDATING"), (DELETE_TABLE, INDEXES)),
    case(
        "tables.237",
        PROVISIONED,
        deletion("one"),
        ("UPDATING", "DELETING"),
        (DELETE_TABLE, INDEXES),
        (creation("one"), DELETED),
        (updates("one", **THROUGHPUT), DELETED),
        (deletion("one"), DELETED),
        (creation(), ONE_INDEX),
        (TO_ON_DEMAND, "Can't change table IOPS when an index is being deleted. Table: tab Indexes: [one]"),
        (LIMITS, f"{NO_LIMITS} index deletion is in progress for indexes: [one]"),
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize(("settings", "running", "statuses", "refusals"), REFUSALS)
async def test_a_refusal_names_the_running_change(autojump_clock, settings, running, statuses, refusals):
    async with realistic() as db:
        await db.create(**settings)
        await update(db, running)
        table = await db.table("tab")
        assert (table["TableStatus"], indexes_of(table)["one"]["IndexStatus"]) == statuses
        is_warming = indexes_of(table)["one"]["WarmThroughput"]["Status"] == "UPDATING"
        assert is_warming == (running == updates("one", **WARM))
        for change, expected in refusals:
            code, text = await (
                refused_update(db, change) if change else refused(db.DeleteTable(TableName="tab"))
            )
            text = text.replace(table.get("LatestStreamLabel", "LABEL"), "LABEL")
            assert (code, text) == ((IN_USE, USED + expected) if isinstance(expected, str) else expected)
        await completed(db)
        await db.DeleteTable(TableName="tab")


@fact("tables.245")
async def test_a_table_with_replicas_has_one_text_for_its_refusals(autojump_clock):
    stream = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
    async with realistic() as db:
        await db.create(StreamSpecification=stream)
        await update(db, {"ReplicaUpdates": [{"Create": {"RegionName": "eu-west-1"}}]})
        await trio.sleep(10)
        await update(db, CLASS)
        assert await refused_update(db, LIMITS) == (
            IN_USE,
            "The resource which you are attempting to change is in use.",
        )


def without_times(table):
    return re.sub(r"\d{10}\.\d+|\d{4}-[\d-]+T[\d:.]+|'TableId': '[^']*'", "", str(table))


HOTTER = {"WarmThroughput": {"ReadUnitsPerSecond": 20_000}}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "changes"),
    [
        pytest.param(PROVISIONED, [TO_ON_DEMAND, PROTECTION, ENCRYPTION, WARM], marks=fact("tables.239")),
        pytest.param(ON_DEMAND, [STREAM, PROTECTION, ENCRYPTION, WARM], marks=fact("tables.239")),
        pytest.param(ON_DEMAND, [CLASS, PROTECTION, ENCRYPTION, WARM], marks=fact("tables.239")),
        pytest.param(ON_DEMAND, [ENCRYPTION, ENCRYPTION, PROTECTION, STREAM], marks=fact("tables.240")),
        pytest.param(ON_DEMAND, [ENCRYPTION, CLASS], marks=fact("tables.240")),
        pytest.param(ON_DEMAND, [ENCRYPTION, creation()], marks=fact("tables.240")),
        pytest.param(
            ON_DEMAND, [WARM, HOTTER, ENCRYPTION, PROTECTION, LIMITS, creation()], marks=fact("tables.241")
        ),
        pytest.param(
            ON_DEMAND,
            [creation(), PROTECTION, ENCRYPTION, updates("one", **LIMITS)],
            marks=fact("tables.242"),
        ),
        pytest.param(
            PROVISIONED,
            [updates("two", **THROUGHPUT), deletion("one"), PROTECTION, ENCRYPTION],
            marks=fact("tables.242"),
        ),
        pytest.param(PROVISIONED, [deletion("one"), updates("two", **THROUGHPUT)], marks=fact("tables.242")),
    ],
)
async def test_changes_that_overlap_have_the_result_of_one_after_the_other(autojump_clock, settings, changes):
    results = []
    for mode in ("settled", "realistic"):
        async with database(mode=mode) as db:
            await db.create(**settings)
            for change in changes:
                answer = await update(db, change)
                assert change is not ENCRYPTION or answer["TableStatus"] == "ACTIVE"
            await tagged(db, k="v")
            await with_time_to_live(db)
            await with_policy(db)
            recovery = {"PointInTimeRecoveryEnabled": True}
            await db.UpdateContinuousBackups(TableName="tab", PointInTimeRecoverySpecification=recovery)
            results.append(without_times(await completed(db)))
            assert await tags_of(db) == {"k": "v"}
            assert "ENABLED" in str(await db.DescribeTimeToLive(TableName="tab"))
            assert "Scan" in (await db.GetResourcePolicy(ResourceArn=ARN))["Policy"]
    assert results[0] == results[1]


@pytest.mark.slow
@fact("tables.241", "tables.243")
async def test_a_request_is_compared_with_the_settings_in_force(autojump_clock):
    async with realistic() as db:
        await db.create(**ON_DEMAND)
        for change in (HOTTER, WARM):
            await update(db, change)
        assert (await completed(db))["WarmThroughput"]["ReadUnitsPerSecond"] == 15_000
        for change in (TO_PROVISIONED, TO_ON_DEMAND):
            await update(db, change)
        assert (await completed(db))["BillingModeSummary"]["BillingMode"] == "PROVISIONED"


@pytest.mark.slow
@fact("tables.242", "ttl.28")
async def test_throughput_and_time_to_live_change_during_a_backfill_which_loses_nothing(autojump_clock):
    async with realistic() as db:
        await db.create(ProvisionedThroughput=units(5, 5))
        await db.PutItem(TableName="tab", Item={"pk": {"S": "a"}, "h": {"S": "b"}})
        await update(db, creation(**THROUGHPUT))
        view = db.cluster.nodes[0].view
        await until(db.cluster, lambda: any(table.indexes[0].backfilling for table in view.tables.values()))
        await with_time_to_live(db)
        assert (await db.table("tab"))["TableStatus"] == "ACTIVE"
        assert indexes_of(await update(db, THROUGHPUT))["new"]["Backfilling"]
        assert (await completed(db))["ProvisionedThroughput"]["ReadCapacityUnits"] == 9
        assert (await db.Scan(TableName="tab", IndexName="new"))["Count"] == 1


@fact("tables.227", "tables.267", "ttl.26")
async def test_tags_and_time_to_live_of_a_table_that_is_being_created_or_deleted(autojump_clock):
    async def errors(db):
        calls = tagged(db, k="v"), tags_of(db), db.DescribeTimeToLive(TableName="tab"), with_time_to_live(db)
        return [await refused(call) for call in calls]

    missing = RNF, f"Requested resource not found: ResourceArn: {ARN} not found"
    state = "Cannot describe time to live while table is in {0} state: Current table state is {0}"
    async with realistic() as db:
        await db.CreateTable(
            TableName="tab", KeySchema=keys("pk"), AttributeDefinitions=defined("pk"), **TO_ON_DEMAND
        )
        assert (await db.ListTables())["TableNames"] == ["tab"]
        created = IN_USE, f"{USED}Table tab is being created"
        assert await errors(db) == [missing, missing, (VE, state.format("CREATING")), created]
        await completed(db)
        await db.DeleteTable(TableName="tab")
        deleted = IN_USE, f"{USED}Table is being deleted: tab"
        assert await errors(db) == [deleted, missing, (VE, state.format("DELETING")), deleted]


# --- limits over time


@fact("tables.145", "tables.266")
async def test_a_change_of_tags_takes_time(autojump_clock):
    busy = LIMIT, "Subscriber limit exceeded: Table tags are being updated: tab"
    async with realistic() as db:
        await db.create(Tags=[{"Key": "old", "Value": ""}])
        await tagged(db, old="")
        await tagged(db, a="1", b="2")
        assert await tags_of(db) == {"old": ""}
        assert await refused(tagged(db, a="1")) == busy
        assert await refused(db.UntagResource(ResourceArn=ARN, TagKeys=["old"])) == busy
        assert await refused(db.DeleteTable(TableName="tab")) == (
            IN_USE,
            f"{USED}Table tags are being updated: tab",
        )
        await tagged(db, a="1", b="2", c="3")
        await update(db, LIMITS)
        await db.advance(2)
        assert await tags_of(db) == {"old": "", "a": "1", "b": "2", "c": "3"}
        await db.DeleteTable(TableName="tab")


def retry_time(text):
    return datetime.fromisoformat(text.rpartition(" ")[2].rstrip(".")).timestamp()


@fact("tables.163")
async def test_deletion_protection_changes_once_in_fifteen_seconds(autojump_clock):
    unprotected = {"DeletionProtectionEnabled": False}
    async with realistic() as db:
        await db.create()
        await update(db, unprotected)
        before = db.now
        await update(db, PROTECTION)
        after = db.now
        for change in (PROTECTION, unprotected):
            code, text = await refused_update(db, change)
            assert (code, text.rpartition(" ")[0]) == (
                "ThrottlingException",
                (
                    "Deletion protection setting for table tab modified within the previous 15000 milliseconds."
                    " Please try again after"
                ),
            )
            assert before - 0.001 <= retry_time(text) - 15 <= after + 0.001
        await db.advance(15.001)
        await update(db, unprotected)
        await db.DeleteTable(TableName="tab")


@fact("protocol.210")
async def test_a_policy_changes_once_in_fifteen_seconds(autojump_clock):
    async with realistic() as db:
        await db.create()
        assert await with_policy(db) == await with_policy(db)
        for call in (with_policy(db, "dynamodb:Query"), db.DeleteTable(TableName="tab")):
            code, text = await refused(call)
            assert (code, "resource-based policy update" in text) == (IN_USE, True)
        await db.advance(3)
        code, text = await refused(db.DeleteResourcePolicy(ResourceArn=ARN))
        assert (code, text.startswith("Resource-based policy for table tab modified")) == (
            "ThrottlingException",
            True,
        )
        await db.advance(13)
        await db.DeleteResourcePolicy(ResourceArn=ARN)


@fact("ttl.9")
async def test_time_to_live_changes_once_in_half_an_hour(autojump_clock):
    too_soon = VE, "Time to live has been modified multiple times within a fixed interval"
    async with realistic() as db:
        await db.create()
        await with_time_to_live(db)
        assert await refused(with_time_to_live(db)) == (VE, "TimeToLive is already enabled")
        await db.advance(30 * 60)
        assert await refused(with_time_to_live(db, enabled=False)) == too_soon
        await db.advance(60)
        await with_time_to_live(db, enabled=False)
        assert await refused(with_time_to_live(db)) == too_soon


@pytest.mark.slow
@fact("tables.276")
async def test_encryption_changes_four_times_a_day_and_then_every_six_hours(autojump_clock):
    async with realistic() as db:
        await db.create()
        for name in "abcd":
            await update(db, key(name))
            present = (await completed(db))["SSEDescription"]["KMSMasterKeyArn"]
        code, text = await refused_update(db, key(present))
        assert (code, "Number of updates today: 4." in text) == (LIMIT, True)
        await db.advance(retry_time(text) - db.now - 60)
        assert (await refused_update(db, key("e")))[0] == LIMIT
        await db.advance(61)
        await update(db, key("e"))
        await completed(db)
        assert "Number of updates today: 5." in (await refused_update(db, key("f")))[1]
        await db.advance(18 * 3600)
        for name in "fg":
            await update(db, key(name))
            await completed(db)


@pytest.mark.slow
@fact("tables.127", "tables.262")
async def test_after_two_changes_of_the_class_the_present_one_is_refused_too(autojump_clock):
    async with realistic() as db:
        await db.create()
        for change in (CLASS, CLASS, {"TableClass": "STANDARD"}):
            await update(db, change)
            await completed(db)
        assert await refused_update(db, {"TableClass": "STANDARD"}) == (
            LIMIT,
            "Subscriber limit exceeded: Updates to TableClass are limited to 2 times in 30 day(s).",
        )


@pytest.mark.slow
@pytest.mark.parametrize("config", [{"mode": "realistic"}, {"throttling": True}, {}], ids=str)
@fact("tables.116", "tables.263")
async def test_each_index_has_its_own_decreases(autojump_clock, config):
    async with database(**config) as db:
        await db.create(**PROVISIONED)
        await db.advance(86_400 - db.now % 86_400 + 1)
        for read in (4, 3, 2, 1):
            await update(db, updates("one", ProvisionedThroughput=units(read, 5)))
            before = await completed(db)
        less = {"ProvisionedThroughput": units(1, 1)}
        both = less | updates("one", "two", **less)
        if config:
            code, text = await refused_update(db, both)
            assert code == LIMIT
            assert re.search(
                r"Number of decreases today: 4\. Last decrease at \w+day, \w+ \d+, \d{4} at 12:00:\d\d AM Coordinated"
                r" Universal Time\. Next decrease can be made at .* at 1:00:\d\d AM Coordinated Universal Time$",
                text,
            )
            assert await db.table("tab") == before
            await db.advance(3600)
        await update(db, both)
        table = await completed(db)
        counts = [
            each["ProvisionedThroughput"]["NumberOfDecreasesToday"]
            for each in (table, *indexes_of(table).values())
        ]
        assert counts == [1, 5, 1]


@pytest.mark.slow
@fact("tables.265")
async def test_with_throttling_capacity_has_quotas(autojump_clock):
    guide = (
        "Refer to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits."
    )
    too_many = {"ProvisionedThroughput": units(40_001, 1)}
    exceeds = "Subscriber limit exceeded: Requested {} exceeds TableMax{}CapacityUnits of the account in region us-east-1"
    async with database() as db:
        await db.create(**too_many)
    async with database(throttling=True) as db:
        assert await refused(db.create(**too_many)) == (
            LIMIT,
            (
                "The requested ReadCapacityUnits, 40001, is above the per table maximum for the account in us-east-1."
                f" Per table maximum: 40000. {guide}"
            ),
        )
        await db.create(**PROVISIONED)
        _, text = await refused_update(db, updates("one", **too_many))
        assert text.startswith(
            "The requested ReadCapacityUnits for index one, 40001, is above the per index maximum"
        )
        await db.create("big", ProvisionedThroughput=units(1, 40_000))
        assert await refused_update(db, {"ProvisionedThroughput": units(5, 39_991)}) == (
            LIMIT,
            (
                "This request would have caused the WriteCapacityUnits limit to be exceeded for the account in us-east-1."
                f" Current WriteCapacityUnits reserved by the account: 40015. Limit: 80000. Requested: 39986. {guide}"
            ),
        )
        await update(db, {"ProvisionedThroughput": units(5, 39_990)})
        assert await refused(
            db.create("free", **ON_DEMAND, OnDemandThroughput={"MaxWriteRequestUnits": 40_001})
        ) == (
            LIMIT,
            exceeds.format("MaxWriteRequestUnits for OnDemandThroughput for table", "Write"),
        )
        await db.create("free", **ON_DEMAND)
        assert await refused_update(db, {"OnDemandThroughput": {"MaxReadRequestUnits": 40_001}}, "free") == (
            LIMIT,
            exceeds.format("MaxReadRequestUnits for OnDemandThroughput for table", "Read"),
        )
        assert await refused_update(
            db, updates("one", WarmThroughput={"WriteUnitsPerSecond": 40_001}), "free"
        ) == (
            LIMIT,
            exceeds.format("WriteUnitsPerSecond for WarmThroughput for index one", "Write"),
        )
