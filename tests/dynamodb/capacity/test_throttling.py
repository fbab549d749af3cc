"""Capacity as it is enforced with `throttling`.

Time is virtual, and none passes while items are read or written. CreateTable takes a moment, in which a new table saves a
fraction of a unit: so it admits one request more than its rate.
"""

import json

import pytest
import time_machine
import trio

import trinamo.testing
from dynamodb.facts import fact
from dynamodb.support.throttling import (
    PROVISIONED,
    THROTTLING,
    Table,
    admitted,
    cause,
    index,
    item,
    key,
    refusal,
    schema,
    table,
    throttled_of,
    units,
    until_throttled,
)
from trinamo.model.requests.errors import ApiError
from trinamo.usage.charges import WRITE_THROTTLES

ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/ttt"
OF_TABLE = (
    "The level of configured provisioned throughput for the table was exceeded."
    " Consider increasing your provisioning level with the UpdateTable API."
)
OF_INDEX = "The level of configured provisioned throughput for one or more global secondary indexes"
HOT_KEY = "https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/bp-partition-key-design.html"


@pytest.fixture(autouse=True)
def no_real_time():
    with time_machine.travel(1_800_000_000, tick=False):
        yield


# Provisioned


@pytest.mark.slow
@fact("throttling.3", "throttling.5", "throttling.7", "throttling.31", "throttling.38", "throttling.39")
@pytest.mark.parametrize("partitions", [1, 4])
async def test_five_write_units_take_1500_writes_after_ten_minutes_and_then_five_a_second(
    autojump_clock, partitions
):
    async with table(partitions=partitions, **units(5, 5)) as t:
        await t.advance("10m")
        batches, error = await until_throttled(lambda n: t.put_many([item(f"{n}.{i}") for i in range(25)]))
        assert (await t.ask("DescribeTable"))["Table"]["ItemCount"] == batches * 25 == 1500
        assert cause(error) == (PROVISIONED, "TableWriteProvisionedThroughputExceeded", ARN)
        assert error.message == OF_TABLE
        await t.get("0.0")
        for _ in range(3):
            await t.advance(1)
            assert await admitted(lambda _: t.put("one key")) == 5


async def test_nothing_is_throttled_unless_it_is_asked_for(autojump_clock):
    async with trinamo.testing.cluster(nodes=1) as cluster:
        t = await Table(cluster).create(**units(1, 1))
        assert await throttled_of(5, lambda n: t.put(n, kb=10)) == 0


@fact("throttling.17", "throttling.18", "throttling.19")
async def test_a_large_request_leaves_a_debt_which_throttled_requests_do_not_increase(autojump_clock):
    async with table(**units(2, 2)) as t:
        await t.put("large", kb=40)
        assert await throttled_of(30, lambda n: t.put("refused")) == 30
        await t.advance(18.9)
        await refusal(t.put("refused"))
        await t.advance(0.2)
        await t.put("late")
        assert "Item" not in await t.get("refused")
        await t.advance("10m")
        count, error = await until_throttled(lambda _: t.get("large"))
        assert (count, cause(error)) == (60, (PROVISIONED, "TableReadProvisionedThroughputExceeded", ARN))


@pytest.mark.slow
@fact("throttling.20")
async def test_new_units_count_from_the_end_of_the_update_and_not_for_the_past(autojump_clock):
    async with table(mode="realistic", **units(1, 1)) as t:
        await trio.sleep(10)
        await t.ask("UpdateTable", **units(1, 1000))
        assert 10 <= await admitted(t.put) <= 12
        while (await t.ask("DescribeTable"))["Table"]["TableStatus"] != "ACTIVE":  # noqa: ASYNC110  # as a waiter does
            await trio.sleep(0.05)
        assert await admitted(t.put) < 100
        await trio.sleep(0.2)
        assert 195 <= await admitted(t.put) <= 205


@fact("throttling.16")
async def test_another_account_uses_the_capacity_of_the_owner(autojump_clock):
    async with table(**units(1, 1)) as t:
        body = json.dumps({"TableName": ARN, "Item": item("a", kb=5)}).encode()
        assert (await t.cluster.call("PutItem", body, key="111111111111"))[0] == 200
        assert (await refusal(t.put("b"))).code == PROVISIONED


@pytest.mark.slow
@fact("throttling.25")
async def test_initial_items_backups_restores_and_expiry_consume_nothing(autojump_clock, tmp_path):
    async with table(**units(1, 1)) as t:
        await t.ask("UpdateTimeToLive", TimeToLiveSpecification={"Enabled": True, "AttributeName": "at"})
        await t.advance(19)
        expires = {"at": {"N": str(int((await t.ask("DescribeTable"))["Table"]["CreationDateTime"]) + 28)}}
        assert await t.put_many([item(n) | expires for n in range(20)]) == 20
        arn = (await t.ask("CreateBackup", BackupName="bbb"))["BackupDetails"]["BackupArn"]
        await t.cluster.request("RestoreTableFromBackup", {"BackupArn": arn, "TargetTableName": "copy"})
        assert (await Table(t.cluster, "copy").ask("DescribeTable"))["Table"]["ItemCount"] == 20
        await t.advance(20)
        assert (await t.ask("DescribeTable"))["Table"]["ItemCount"] == 0
        assert await admitted(t.put) in (20, 21)
        assert await admitted(t.get) in (40, 41)

        described = {"TableName": "initial", "KeySchema": schema("pk"), **units(1, 1)}
        described["AttributeDefinitions"] = [{"AttributeName": "pk", "AttributeType": "S"}]
        path = tmp_path / "initial.json"
        path.write_text(
            json.dumps({"tables": [described], "items": {"initial": [item(n) for n in range(60)]}})
        )
        await t.cluster.load(path)
        assert (await Table(t.cluster, "initial").ask("DescribeTable"))["Table"]["ItemCount"] == 60
        await Table(t.cluster, "initial").put("first")


# What is debited

TOTAL = {"ReturnConsumedCapacity": "TOTAL"}
OF_A = {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}}
SET_G = {"UpdateExpression": "SET g = :g", "ExpressionAttributeValues": {":g": {"S": "new"}}}
T = {"TableName": "ttt"}
READS = [
    ("GetItem", {**T, "Key": key("a", 0)}),
    ("BatchGetItem", {"RequestItems": {"ttt": {"Keys": [key("a", 0), key("a", 1), key("none")]}}}),
    ("Query", {**T, **OF_A, "ScanIndexForward": False}),
    ("Query", {**T, **OF_A, "IndexName": "by-g", "Select": "ALL_ATTRIBUTES", "ConsistentRead": True}),
    ("Scan", T),
    ("TransactGetItems", {"TransactItems": [{"Get": {**T, "Key": key(pk, 0)}} for pk in "ab"]}),
    ("ExecuteStatement", {"Statement": "SELECT * FROM ttt WHERE pk IN ['a', 'b', 'c']"}),
]
WRITES = [
    ("PutItem", {**T, "Item": item("a", 0)}),
    ("UpdateItem", {**T, "Key": key("a", 1), **SET_G}),
    ("UpdateItem", {**T, "Key": key("only a key")}),
    ("DeleteItem", {**T, "Key": key("a", 2)}),
    ("BatchWriteItem", {"RequestItems": {"ttt": [{"DeleteRequest": {"Key": key("a", n)}} for n in (3, 4)]}}),
    ("TransactWriteItems", {"TransactItems": [{"Update": {**T, "Key": key(pk, 5), **SET_G}} for pk in "ab"]}),
    ("ExecuteStatement", {"Statement": "DELETE FROM ttt WHERE pk = 'a' AND sk = '6'"}),
]


async def left_after(t, request, *, write):
    """Return the units that a request leaves of 300, to half a unit."""
    await t.advance("1h")
    await request()
    if write:
        return await admitted(lambda _: t.ask("DeleteItem", Key=key("none")))
    return await admitted(lambda _: t.ask("GetItem", Key=key("none"))) / 2


@pytest.mark.slow
@fact("throttling.4", "throttling.21", "throttling.22", "throttling.23", "throttling.24")
async def test_every_operation_is_debited_its_consumed_capacity(autojump_clock):
    local = index("pk", "g", Projection={"ProjectionType": "KEYS_ONLY"})
    async with table(partitions=3, LocalSecondaryIndexes=local, **units(1, 1)) as t:
        for numbers, kb in (range(8), 9), (range(8, 120), 1):  # more than one slice
            await t.advance("1h")
            for n in numbers:
                await t.put("a", n, kb=kb, g=n)
        for write, requests in (False, READS), (True, WRITES):
            for operation, parameters in requests:
                reported = []

                async def send(operation=operation, parameters=parameters, reported=reported):
                    consumed = (await t.cluster.request(operation, parameters | TOTAL))["ConsumedCapacity"]
                    reported += consumed if isinstance(consumed, list) else [consumed]

                left = await left_after(t, send, write=write)
                assert left == 300 - reported[0]["CapacityUnits"], operation

        never = {"Item": item("a", 7, kb=12), "ConditionExpression": "attribute_exists(nothing)"}
        assert await left_after(t, lambda: refusal(t.ask("PutItem", **never)), write=True) == 300 - 12
        cancelled = {"TransactItems": [{"Put": T | never}, {"Delete": {**T, "Key": key("b")}}]}
        send = lambda: refusal(t.cluster.request("TransactWriteItems", cancelled))  # noqa: E731
        assert await left_after(t, send, write=True) == 300 - 2 * (12 + 1)

        async def twice():
            for _ in range(2):
                await t.transact(item("c", kb=9), ClientRequestToken="token")

        assert await left_after(t, twice, write=True) == 300 - 18
        assert await left_after(t, twice, write=False) == 300 - 6


# Indexes


@fact("throttling.4", "throttling.15", "throttling.31", "throttling.32", "throttling.47")
async def test_a_global_index_without_capacity_holds_back_the_writes_of_its_table(autojump_clock):
    async with table(GlobalSecondaryIndexes=index("g", **units(1, 3)), **units(100, 100)) as t:
        assert await throttled_of(20, t.put) == 0, "they are not in the index"
        count, error = await until_throttled(lambda n: t.put(n, g="a"))
        assert (count, cause(error)) == (
            3 + 1,
            (PROVISIONED, "IndexWriteProvisionedThroughputExceeded", f"{ARN}/index/by-g"),
        )
        assert error.message.startswith(OF_INDEX)
        assert cause(await refusal(t.transact(item("x", g="a")))) == cause(error)
        count, error = await until_throttled(lambda _: t.query_index("a"))
        assert (count, cause(error)) == (
            2 + 1,
            (PROVISIONED, "IndexReadProvisionedThroughputExceeded", f"{ARN}/index/by-g"),
        )
        assert error.message == OF_TABLE
        await t.get(0)
        await t.advance(2)
        assert await admitted(lambda n: t.ask("UpdateItem", Key=key(n), **SET_G)) == 3, "each moves an entry"


@pytest.mark.slow
@fact("throttling.2", "throttling.35")
async def test_a_hot_key_of_an_index_throttles_well_spread_writes_until_it_is_split(autojump_clock):
    indexes = index("g", **units(100, 100))
    async with table(
        partitions=8, partition_limit=10, GlobalSecondaryIndexes=indexes, **units(100, 100)
    ) as t:
        await t.advance("5m")
        count, error = await until_throttled(lambda n: t.put(n, g="same"))
        assert (count, cause(error)) == (
            20,
            (THROTTLING, "IndexWriteKeyRangeThroughputExceeded", f"{ARN}/index/by-g"),
        )
        await t.advance(2)
        assert await throttled_of(36, lambda n: t.put(n % 20, g="same", changed=n)) == 16
        await t.advance("1m")
        assert await admitted(lambda n: t.put(n * 7 % 20, g="same", again=n)) > 30


# Partitions


@pytest.mark.slow
@fact("throttling.1", "throttling.29", "throttling.33", "throttling.34", "throttling.39", "throttling.40")
@pytest.mark.parametrize("settings", [units(40_000, 40_000), {}], ids=["provisioned", "on-demand"])
async def test_one_item_takes_1000_write_and_3000_read_units_a_second(autojump_clock, settings):
    async with table(**settings) as t:
        await until_throttled(lambda _: t.put("hot", kb=200))
        await until_throttled(lambda _: t.get("hot"))
        await t.advance(1)
        writes, of_write = await until_throttled(lambda _: t.put("hot", kb=200))
        reads, of_read = await until_throttled(lambda _: t.get("hot"))
        assert (writes * 200, reads * 50) == (1000, 3000)
        if settings:
            assert cause(of_write) == (PROVISIONED, "TableWriteKeyRangeThroughputExceeded", ARN)
            assert cause(of_read) == (PROVISIONED, "TableReadKeyRangeThroughputExceeded", ARN)
            assert of_read.message == OF_TABLE
        else:
            assert cause(of_write) == (THROTTLING, "TableWriteKeyRangeThroughputExceeded", ARN)
            body = json.loads(of_read.body())
            assert body.keys() == {"__type", "message"}
            assert body["__type"] == "com.amazon.coral.availability#ThrottlingException"
            assert body["message"].endswith(HOT_KEY)


@pytest.mark.slow
@fact("throttling.8")
async def test_two_hot_items_are_moved_apart_and_a_single_one_stays_throttled(autojump_clock):
    async with table(nodes=3, partition_limit=10, **units(100, 100)) as t:
        await t.advance("5m")
        assert await throttled_of(36, lambda n: t.put(n % 2)) == 16
        await t.advance("1m")
        assert await t.partitions() == 2
        assert await throttled_of(36, lambda n: t.put(n % 2)) == 0
        for _ in range(2):
            await t.advance("1m")
            assert await throttled_of(200, lambda _: t.put(0)) == 180
        assert await t.partitions() == 2


@pytest.mark.slow
async def test_a_throttled_partition_splits_also_while_time_passes_by_itself(autojump_clock):
    async with table(partition_limit=10, **units(100, 100)) as t:
        assert await throttled_of(36, lambda n: t.put(n % 2)) == 16
        await trio.sleep(8)
        assert await t.partitions() == 1
        await trio.sleep(7)
        assert await t.partitions() == 2


@pytest.mark.slow
@fact("throttling.9", "throttling.10")
@pytest.mark.parametrize(
    ("sort_key", "settings", "partitions"),
    [
        (lambda n: n % 10, {}, 2),
        (lambda n: n % 10, {"LocalSecondaryIndexes": index("pk", "g")}, 1),
        (lambda n: f"{n:03}", {}, 1),
        (lambda n: f"{999 - n:03}", {}, 1),
    ],
    ids=["spread", "local index", "rising", "falling"],
)
async def test_a_hot_collection_is_split_only_if_that_helps(autojump_clock, sort_key, settings, partitions):
    async with table(partition_limit=10, **settings) as t:
        assert await throttled_of(40, lambda n: t.put("a", sort_key(n))) == 20
        await t.advance("1m")
        assert await t.partitions() == partitions


# On-demand


async def units_in_a_second(t, kb=400):
    """Write large items all over the table, and return the units that it has taken, and the error that ends it."""
    await t.advance(5)
    taken = 0
    for number in range(400):
        try:
            await t.put(number, kb=kb)
            taken += kb
        except ApiError as error:
            last = error
            if number > 1.5 * taken / kb + 10:
                break
    return taken, last


@pytest.mark.slow
@fact("throttling.12", "throttling.13", "throttling.30")
async def test_an_on_demand_table_begins_warm_and_grows_to_twice_its_peak_after_30_minutes(autojump_clock):
    async with table() as t:
        taken, error = await units_in_a_second(t)
        assert (taken, cause(error)) == (4000, (THROTTLING, "TableWriteKeyRangeThroughputExceeded", ARN))
        assert 120 - await throttled_of(150, lambda n: t.get(n % 10)) in range(85, 95)
        await t.advance("29m")
        assert (await units_in_a_second(t))[0] == 4000
        await t.advance("1m")
        warm = (await t.ask("DescribeTable"))["Table"]["WarmThroughput"]
        assert (warm["ReadUnitsPerSecond"], warm["WriteUnitsPerSecond"]) == (24_000, 8000)
        assert (await units_in_a_second(t))[0] == 8000


@pytest.mark.slow
@fact("throttling.11", "throttling.28", "throttling.37")
async def test_a_table_warmed_to_the_quota_takes_that_at_once_and_never_more(autojump_clock):
    warm = {"WarmThroughput": {"ReadUnitsPerSecond": 40_000, "WriteUnitsPerSecond": 40_000}}
    async with table(GlobalSecondaryIndexes=index("g", **warm), **warm) as t:
        for n in range(25):
            await t.put(n, kb=400, g=n)
        for _ in range(2):
            await t.advance("31m")
            count, error = await until_throttled(
                lambda n: t.ask("GetItem", Key=key(n % 25), ConsistentRead=True, ProjectionExpression="pk")
            )
            assert (count * 100, cause(error)) == (
                40_000,
                ("RequestLimitExceeded", "TableReadAccountLimitExceeded", ARN),
            )
        error = (
            await until_throttled(
                lambda _: t.ask("Scan", IndexName="by-g", Select="COUNT", Segment=_ % 10, TotalSegments=10)
            )
        )[1]
        assert cause(error) == (THROTTLING, "IndexReadAccountLimitExceeded", f"{ARN}/index/by-g")


@fact("throttling.14", "throttling.29", "throttling.36")
async def test_the_maximum_of_an_on_demand_table_or_index_applies_until_it_is_removed(autojump_clock):
    indexes = index("g", OnDemandThroughput={"MaxReadRequestUnits": 1})
    async with table(OnDemandThroughput={"MaxWriteRequestUnits": 3}, GlobalSecondaryIndexes=indexes) as t:
        count, error = await until_throttled(t.put)
        assert (count, cause(error)) == (3 + 1, (THROTTLING, "TableWriteMaxOnDemandThroughputExceeded", ARN))
        assert (
            error.message == "Throughput exceeds the maximum OnDemandThroughput configured on table or index"
        )
        error = (await until_throttled(t.query_index))[1]
        assert cause(error) == (THROTTLING, "IndexReadMaxOnDemandThroughputExceeded", f"{ARN}/index/by-g")
        await t.advance(10)
        assert await admitted(t.put) == 30
        await t.ask("UpdateTable", OnDemandThroughput={"MaxWriteRequestUnits": -1})
        assert await throttled_of(10, t.put) == 0


async def test_a_switch_to_on_demand_ends_the_throttling(autojump_clock):
    async with table(**units(1, 1)) as t:
        await until_throttled(t.put)
        await t.ask("UpdateTable", BillingMode="PAY_PER_REQUEST")
        assert await throttled_of(10, t.put) == 0


# Operations


@fact("throttling.43", "throttling.48")
async def test_a_batch_fails_only_if_none_of_its_parts_is_admitted(autojump_clock):
    async with table(**units(2, 4)) as t:
        await Table(t.cluster, "other").create()
        assert await t.put_many([item(n) for n in range(10)]) == 4 + 1
        assert t.cluster._cluster.meter.snapshot().total(WRITE_THROTTLES) == 5
        assert (await refusal(t.put_many([item("x")]))).code == PROVISIONED
        both = {name: [{"PutRequest": {"Item": item("x")}}] for name in ("ttt", "other")}
        answer = await t.cluster.request("BatchWriteItem", {"RequestItems": both})
        assert answer["UnprocessedItems"] == {"ttt": both["ttt"]}

        keys = {"RequestItems": {"ttt": {"Keys": [key(n) for n in range(40)]}}}
        answer = await t.cluster.request("BatchGetItem", keys)
        assert len(answer["Responses"]["ttt"]) == 4 + 1
        assert answer["UnprocessedKeys"]["ttt"]["Keys"] == [key(n) for n in range(5, 40)]
        assert (await refusal(t.cluster.request("BatchGetItem", keys))).code == PROVISIONED

        statements = [{"Statement": f"INSERT INTO {name} VALUE {{'pk': 'p', 'sk': 's'}}"} for name in both]
        answer = await t.cluster.request("BatchExecuteStatement", {"Statements": statements})
        errors = [each.get("Error") for each in answer["Responses"]]
        assert errors == [{"Code": "ProvisionedThroughputExceeded", "Message": OF_TABLE}, None]


@fact("throttling.44", "throttling.45")
async def test_a_scan_that_is_throttled_in_a_later_partition_ends_its_page(autojump_clock):
    async with table(partitions=4, **units(1, 1000)) as t:
        await t.put_many([item(n, kb=8) for n in range(24)])
        pages = [await t.ask("Scan")]
        assert (
            (await refusal(t.ask("Scan"))).code == (await refusal(t.ask("Query", **OF_A))).code == PROVISIONED
        )
        while "LastEvaluatedKey" in pages[-1]:
            await t.advance(10)
            pages.append(await t.ask("Scan", ExclusiveStartKey=pages[-1]["LastEvaluatedKey"]))
        assert len(pages) > 1
        assert sorted(int(each["pk"]["S"]) for page in pages for each in page["Items"]) == list(range(24))


@fact("throttling.19", "throttling.46")
async def test_a_transaction_is_admitted_whole_or_cancelled_and_then_takes_nothing_from_any_table(
    autojump_clock,
):
    async with table(partition_limit=5, **units(1, 1)) as t:
        other = await Table(t.cluster, "other").create()
        await t.transact(item("a"), item("b"), ClientRequestToken="done")
        puts = [{"Put": {"TableName": name, "Item": item("c")}} for name in ("other", "ttt")]
        error = await refusal(
            t.cluster.request("TransactWriteItems", {"TransactItems": puts, "ClientRequestToken": "new"})
        )
        throttled = {"Code": "ProvisionedThroughputExceeded", "Message": OF_TABLE}
        assert error.members["CancellationReasons"] == [{"Code": "None"}, throttled]
        assert "Item" not in await other.get("c")
        assert await admitted(lambda _: other.put("c")) == 10
        [reason] = (await refusal(other.transact(item("c")))).members["CancellationReasons"]
        assert (reason["Code"], reason["Message"].endswith(f"{HOT_KEY}.")) == ("ThrottlingError", True)

        await t.transact(
            item("a"), item("b"), ClientRequestToken="done"
        )  # to cancel it would deny its effect
        gets = {"TransactItems": [{"Get": {"TableName": name, "Key": key("a")}} for name in ("other", "ttt")]}
        error = await refusal(t.cluster.request("TransactGetItems", gets))
        assert error.members["CancellationReasons"] == [{"Code": "None"}, throttled]


async def test_a_write_that_a_fault_leaves_unprocessed_is_given_its_units_back(autojump_clock):
    async with table(**units(1, 10)) as t:
        t.cluster.faults.unprocessed(items=4, count=1)
        assert await t.put_many([item(n) for n in range(6)]) == 2
        assert await admitted(t.put) == 8 + 1


@pytest.mark.slow
async def test_a_new_leader_allows_one_more_burst_and_then_the_rate(autojump_clock):
    async with table(nodes=3, **units(1, 1)) as t:
        await t.advance(20)
        await until_throttled(t.put)
        await t.cluster.faults.crash("n1")
        await trio.sleep(3)
        assert 20 <= await admitted(t.put) <= 26
        await t.advance(4)
        assert await admitted(t.put) == 4
