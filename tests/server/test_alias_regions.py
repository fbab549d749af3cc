"""Requests, replicas and the faults of Regions, for a table that is reached through its alias."""

import re
from contextlib import asynccontextmanager

import orjson
import pytest
import trio

from access.samples import ARN, JOB, LABEL, definition, samples
from dynamodb.support.backing_up import Db, database, refused
from trinamo.access.aliases import Alias
from trinamo.faults.verbs import VERBS
from trinamo.model.requests.errors import ApiError

US, EU, WEST = "us-east-1", "eu-north-1", "us-west-2"


@asynccontextmanager
async def project(real="tab", **settings):
    """Yield the clients of the alias `tab`, and of its table."""
    async with database(aliases=(Alias("tab", EU, real),), **settings) as db:
        home = Db(db.cluster, region=EU)
        await home.create(real)
        yield db, home


async def add_replica(db, region, table="tab", **overrides):
    await db.UpdateTable(TableName=table, ReplicaUpdates=[{"Create": {"RegionName": region, **overrides}}])


async def arrives(sender, receiver, table="tab"):
    key = {"pk": {"S": str(trio.current_time())}}
    await sender.PutItem(TableName=table, Item=key)
    await trio.sleep(2)
    return "Item" in await receiver.GetItem(TableName=table, Key=key)


async def responses(**settings):
    """Return each sample with its response, without times and IDs."""
    found = []
    async with database(**settings) as db:
        stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
        await db.CreateTable(**definition("orders"), StreamSpecification=stream)
        label = (await db.table("orders"))["LatestStreamLabel"]
        backup = await db.back_up("orders")
        for sample in sorted(samples(), key=lambda each: each.operation == "DeleteBackup"):
            if sample.operation == "DeleteTable":  # an alias refuses it
                continue
            text = orjson.dumps(sample.parameters).decode()
            text = text.replace(LABEL, label).replace(f"{ARN}orders/backup/{JOB}", backup)
            try:
                response = repr(await db.cluster.ask(sample.operation, orjson.loads(text)))
            except ApiError as error:
                response = str(error).replace("stock", "orders")  # an error may have the table's own name
            response = re.sub(r"[\w-]+:\d+:bulk-operation/", "", response)  # it keeps the table's Region
            found.append((sample, re.sub(r"[0-9a-fT:.-]{10,}", "*", response)))
    return found


@pytest.mark.slow
@pytest.mark.parametrize("real", ["orders", "stock"])
async def test_each_request_through_an_alias_gets_the_response_of_an_ordinary_table(autojump_clock, real):
    ordinary, aliased = await responses(), await responses(aliases=(Alias("orders", EU, real),))
    assert aliased == ordinary


@pytest.mark.slow
async def test_a_client_of_the_alias_finds_and_cancels_only_the_bulk_puts_of_its_table(autojump_clock):
    request = next(each.parameters for each in samples("tab") if each.operation == "StartBulkPutItems")
    async with project(mode="realistic") as (db, home):
        await home.create("private")
        await home.StartBulkPutItems(**request | {"TableName": "private"})
        arn = (await db.StartBulkPutItems(**request))["BulkOperationDescription"]["BulkOperationArn"]
        await db.CancelBulkOperation(BulkOperationArn=arn)
        await trio.sleep(30)
        described = (await db.DescribeBulkOperation(BulkOperationArn=arn))["BulkOperationDescription"]
        assert described["BulkOperationStatus"] == "CANCELLED"
        listed = (await db.ListBulkOperations())["BulkOperationsSummaryList"]
        assert [each["BulkOperationArn"] for each in listed] == [arn]


@pytest.mark.slow
@pytest.mark.parametrize("real", ["tab", "other"])
async def test_a_fault_may_name_the_alias(autojump_clock, real):
    lag = {"lag_ms": 60_000}
    cases = [  # whether writes arrive in the replica, and from it
        ("partition_regions", {"groups": [[US], [WEST]]}, (False, False)),
        ("partition_regions", {"groups": [[US], [EU, WEST]]}, (True, True)),
        ("replica_lag", lag | {"from": US}, (False, True)),
        ("replica_lag", lag | {"to": US, "table": "tab"}, (True, False)),
        ("region_outage", {"region": US}, (True, True)),
    ]
    async with project(real) as (db, home):
        await add_replica(db, WEST)
        west = Db(db.cluster, region=WEST)
        for verb, fields, expected in cases:
            db.cluster.injector.add(VERBS[verb], fields)
            assert (await arrives(home, west, real), await arrives(west, home, real)) == expected, fields
            db.cluster.injector.clear()


@pytest.mark.slow
@pytest.mark.parametrize("real", ["tab", "other"])
async def test_a_fault_finds_no_alias_in_another_account_or_beside_a_replica(autojump_clock, real):
    async with project(real) as (db, home):
        stranger = Db(db.cluster, "1" * 12, EU)
        await stranger.create(real)
        for each in home, stranger:
            await add_replica(each, WEST, real)
        db.cluster.injector.add(VERBS["partition_regions"], {"groups": [[US], [WEST]]})
        assert await arrives(stranger, Db(db.cluster, "1" * 12, WEST), real)
        await add_replica(home, US, real)
        assert await arrives(home, Db(db.cluster, region=WEST), real)


@pytest.mark.parametrize("mode", ["settled", "realistic"])
async def test_a_replica_replaces_the_alias_with_its_overrides_or_not_at_all(autojump_clock, mode):
    async with project(mode=mode) as (db, home):
        before = await home.table("tab")
        for wrong in (
            {"ProvisionedThroughputOverride": {"ReadCapacityUnits": 5}},
            {"GlobalSecondaryIndexes": [{"IndexName": "missing"}]},
        ):
            await refused(add_replica(db, EU, **wrong))
            assert await home.table("tab") == before
        await add_replica(db, EU, TableClassOverride="STANDARD_INFREQUENT_ACCESS")
        await trio.sleep(15)
        [replica] = (await db.table("tab"))["Replicas"]
        assert replica["ReplicaTableClassSummary"]["TableClass"] == "STANDARD_INFREQUENT_ACCESS"
