"""The meter of a cluster counts what requests consume, on both paths."""

from collections import Counter

import orjson
import pytest

from cluster.clusters import running
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.usage import charges
from trinamo.usage.answers import count_answer
from trinamo.usage.charges import READ_UNITS, REQUESTS, WRITE_UNITS, Resource, Units
from trinamo.usage.meter import Meter
from trinamo.usage.snapshot import group_units
from usage.shop import ACCOUNT, ORDERS, PLAIN, REGION, get, item, put, send

BOTH_PATHS = pytest.mark.parametrize("fast", [False, True])
KEY = item(pk="a", sk="1")
ORDER = item(3000, pk="a", sk="1", state="new", day="mon")
OF_A = {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}}
NEW = {"KeyConditions": {"state": {"ComparisonOperator": "EQ", "AttributeValueList": [{"S": "new"}]}}}
PAY = {"AttributeUpdates": {"state": {"Value": {"S": "paid"}}}}
TRANSACTION = {
    "ClientRequestToken": "once",
    "TransactItems": [
        {"Put": put("t", 1500)},
        {"Put": {"TableName": "orders", "Item": item(pk="t", sk="1", state="new")}},
        {"ConditionCheck": get("a", ConditionExpression="attribute_exists(pk)")},
    ],
}
SCRIPT = [
    ("PutItem", put("a", 5000)),
    ("PutItem", put("a", 4500)),
    ("GetItem", get("a")),
    ("GetItem", get("a", ConsistentRead=True)),
    ("GetItem", get("missing")),
    ("PutItem", {"TableName": "orders", "Item": ORDER}),
    ("PutItem", {"TableName": "orders", "Item": ORDER}),
    ("Query", {"TableName": "orders", **OF_A}),
    ("Query", {"TableName": "orders", "IndexName": "by-day", "Select": "ALL_ATTRIBUTES", **OF_A}),
    ("Query", {"TableName": "orders", "IndexName": "by-state", **NEW}),
    ("UpdateItem", {"TableName": "orders", "Key": KEY, **PAY}),
    ("Scan", {"TableName": "plain"}),
    (
        "BatchWriteItem",
        {
            "RequestItems": {
                "plain": [
                    {"PutRequest": {"Item": item(2000, pk="b")}},
                    {"DeleteRequest": {"Key": item(pk="c")}},
                ],
                "orders": [{"PutRequest": {"Item": item(pk="b", sk="1", day="tue")}}],
            }
        },
    ),
    (
        "BatchGetItem",
        {"RequestItems": {"plain": {"Keys": [item(pk="a"), item(pk="z")]}, "orders": {"Keys": [KEY]}}},
    ),
    ("TransactWriteItems", TRANSACTION),
    ("TransactWriteItems", TRANSACTION),
    ("TransactGetItems", {"TransactItems": [{"Get": get("a")}, {"Get": get("z")}]}),
    ("ExecuteStatement", {"Statement": "SELECT * FROM plain WHERE pk IN ['a', 'b']"}),
    ("ExecuteStatement", {"Statement": "SELECT * FROM orders"}),
    ("ExecuteStatement", {"Statement": "UPDATE orders SET state = 'sent' WHERE pk = 'a' AND sk = '1'"}),
    ("BatchExecuteStatement", {"Statements": [{"Statement": "SELECT * FROM plain WHERE pk = 'a'"}]}),
    (
        "BatchExecuteStatement",
        {"Statements": [{"Statement": "DELETE FROM orders WHERE pk = 'b' AND sk = '1'"}]},
    ),
    (
        "ExecuteTransaction",
        {"TransactStatements": [{"Statement": "DELETE FROM orders WHERE pk = 't' AND sk = '1'"}]},
    ),
    ("DeleteItem", {"TableName": "orders", "Key": KEY}),
]


def units_of(meter):
    counts = meter.snapshot().counts.items()
    return {(key[0].name, *key[1:3]): amount for key, amount in counts if key[2] in (READ_UNITS, WRITE_UNITS)}


async def perform_script(fast, **asked):
    async with running(partitions=3) as cluster:
        for table in PLAIN, ORDERS:
            await cluster.ask("CreateTable", table)
        answers = [await send(cluster, operation, given | asked, fast=fast) for operation, given in SCRIPT]
        cluster.meter.fold()  # while its tables have partitions
        return cluster.meter, answers


@pytest.mark.slow
@BOTH_PATHS
async def test_usage_is_the_sum_of_consumed_capacity_also_if_nobody_asks_for_that(autojump_clock, fast):
    asked, answers = await perform_script(fast, ReturnConsumedCapacity="INDEXES")
    silent, _ = await perform_script(fast)
    expected, from_answers = Counter(), Meter(lambda: 0.0)
    for (operation, given), answer in zip(SCRIPT, answers, strict=True):
        count_answer(from_answers, operation, (ACCOUNT, REGION), given, orjson.dumps(answer))
        consumed = answer["ConsumedCapacity"]
        for each in consumed if isinstance(consumed, list) else [consumed]:
            expected[each["TableName"]] += each["CapacityUnits"]
    snapshot = silent.snapshot()
    for table, units in expected.items():
        assert snapshot.total(READ_UNITS, table=table) + snapshot.total(WRITE_UNITS, table=table) == units
    assert units_of(silent) == units_of(asked) == units_of(from_answers)
    assert (
        units_of(silent)["orders/by-state", "UpdateItem", WRITE_UNITS] == 6
    )  # one entry is deleted, one put
    assert (snapshot.total(REQUESTS), snapshot.total(charges.SCANS)) == (len(SCRIPT), 2)
    for part in snapshot.minutes, snapshot.seconds, snapshot.heat:
        assert sum(part.values()) == pytest.approx(sum(expected.values()))


@pytest.mark.slow
async def test_the_fast_path_counts_indexes_as_the_general_path_does_without_building_charges(
    autojump_clock, monkeypatch
):
    general, _ = await perform_script(False)
    monkeypatch.delattr("trinamo.gateway.fast_path.write_charges")
    fast, _ = await perform_script(True)
    assert fast.snapshot().counts == general.snapshot().counts
    assert fast.snapshot().keys == general.snapshot().keys


async def test_index_writes_of_different_sizes_keep_their_own_units(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", ORDERS)
        await send(cluster, "GetItem", {"TableName": "orders", "Key": KEY})
        for size in 500, 3000:
            order = item(size, pk=str(size), sk="1", state="new")
            await send(cluster, "PutItem", {"TableName": "orders", "Item": order}, fast=True)
        assert units_of(cluster.meter)["orders/by-state", "PutItem", WRITE_UNITS] == 1 + 3


async def test_a_recording_lists_a_write_once_with_the_units_of_its_indexes(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", ORDERS)
        await send(cluster, "GetItem", {"TableName": "orders", "Key": KEY})
        cluster.meter.begin_recording("test")
        await send(cluster, "PutItem", {"TableName": "orders", "Item": ORDER}, fast=True)
        assert [each.write_units for each in cluster.meter.snapshot(recording="test").log] == [3 + 3 + 1]


@pytest.mark.slow
@BOTH_PATHS
async def test_failed_conditions_and_cancelled_transactions_cost_units(autojump_clock, fast):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN)
        await send(cluster, "PutItem", put("a", 2500), fast=fast)
        refused = put("a", 3500, ConditionExpression="attribute_not_exists(pk)")
        assert (await send(cluster, "PutItem", refused, fast=fast)).code == "ConditionalCheckFailedException"
        snapshot = cluster.meter.snapshot()
        assert (snapshot.total(WRITE_UNITS), snapshot.total(charges.FAILED_WRITE_UNITS)) == (3 + 4, 4)
        assert (snapshot.total(charges.FAILED_CONDITIONS), snapshot.total(charges.USER_ERRORS)) == (1, 0)
        error = await send(
            cluster, "TransactWriteItems", {"TransactItems": [{"Put": refused}, {"Put": put("b")}]}
        )
        assert error.code == "TransactionCanceledException"
        assert cluster.meter.snapshot().total(charges.FAILED_WRITE_UNITS) == 4 + 8 + 2


@pytest.mark.slow
async def test_a_request_that_leaves_the_fast_path_counts_once(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN)
        await cluster.ask("PutItem", put("large", 300_000), background=True)
        await send(cluster, "GetItem", get("large", ConsistentRead=True), fast=True)
        impossible = get("large", UpdateExpression="SET n = missing")
        assert (await send(cluster, "UpdateItem", impossible, fast=True)).code == "ValidationException"
        await send(cluster, "GetItem", get("a", TableName="nowhere"), fast=True)
        snapshot = cluster.meter.snapshot()
        assert [snapshot.total(each) for each in (REQUESTS, READ_UNITS, WRITE_UNITS)] == [3, 74, 0]
        assert [snapshot.total(charges.USER_ERRORS, table=name) for name in ("plain", "")] == [1, 1]


@pytest.mark.slow
async def test_the_fast_path_counts_the_indexes_of_an_old_item_with_many_values(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", ORDERS)
        many = KEY | item(state="new") | {"list": {"L": [{"NULL": True}] * 50_000}}
        await cluster.ask("PutItem", {"TableName": "orders", "Item": many})
        written = cluster.meter.snapshot().total(WRITE_UNITS, index="by-state")
        cluster.layers.set_engine(None)  # the general path would fail
        assert await send(cluster, "DeleteItem", {"TableName": "orders", "Key": KEY}, fast=True) == {}
        assert cluster.meter.snapshot().total(WRITE_UNITS, index="by-state") == 2 * written > 100


@pytest.mark.slow
async def test_throttles_count_by_item_and_a_batch_is_a_throttled_request_only_as_a_whole(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN)
        batch = {"RequestItems": {"plain": [{"PutRequest": {"Item": item(pk=pk)}} for pk in "abcde"]}}
        cluster.faults.unprocessed(table="plain", items=2)
        assert len((await send(cluster, "BatchWriteItem", batch))["UnprocessedItems"]["plain"]) == 2
        cluster.faults.clear()
        cluster.faults.throttle(table="plain")
        for operation, given in (
            ("GetItem", get("a")),
            ("TransactWriteItems", {"TransactItems": [{"Put": put("a")}]}),
        ):
            assert isinstance(await send(cluster, operation, given), ApiError)
        snapshot = cluster.meter.snapshot()
        measures = WRITE_UNITS, charges.WRITE_THROTTLES, charges.READ_THROTTLES, charges.THROTTLED_REQUESTS
        assert [snapshot.total(each, table="plain") for each in measures] == [3, 3, 1, 2]
        assert snapshot.total(charges.USER_ERRORS) == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("operation", "given", "expected"),
    [
        ("PutItem", put("a"), [("a", 1)]),
        ("GetItem", get("a"), [("a", 1)]),
        ("DeleteItem", get("a"), [("a", 1)]),
        ("Query", {"TableName": "orders", **OF_A}, [("a", 1)]),
        ("Query", {"TableName": "orders", "IndexName": "by-state", **NEW}, [("new", 1)]),
        ("ExecuteStatement", {"Statement": "DELETE FROM orders WHERE pk = 'a' AND sk = '1'"}, [("a", 1)]),
        ("BatchGetItem", {"RequestItems": {"orders": {"Keys": [KEY, item(pk="a", sk="2")]}}}, [("a", 2)]),
        ("TransactWriteItems", {"TransactItems": [{"Put": put("a")}]}, [("a", 1)]),
        ("Scan", {"TableName": "plain"}, []),
        ("Query", {"TableName": "plain", "KeyConditionExpression": "pk = = :a"}, []),
        *(
            ("GetItem", {"TableName": "plain", "Key": key}, [])
            for key in ({}, 5, {"pk": 5}, {"pk": {"N": "5"}}, {"pk": {"S": 5}}, {"pk": {"S": "a" * 5000}})
        ),
    ],
)
async def test_an_injected_throttle_counts_for_its_key(autojump_clock, operation, given, expected):
    async with running() as cluster:
        for table in PLAIN, ORDERS:
            await cluster.ask("CreateTable", table)
        cluster.faults.throttle()
        assert (await send(cluster, operation, given)).status == 400
        report = cluster.usage.report_here()
        keys = [(*each["key"].values(), each["throttles"]) for each in report["hot_keys"]]
        assert keys == [({"S": key}, throttles) for key, throttles in expected]
        throttles = report["totals"]["read_throttles"] + report["totals"]["write_throttles"]
        assert throttles == (expected[0][1] if expected else 1)


@pytest.mark.slow
@BOTH_PATHS
async def test_the_time_by_which_the_clock_is_set_back_leaves_the_usage(autojump_clock, fast):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN)
        began = cluster.wall_clock.now()
        await send(cluster, "PutItem", put("a"), fast=fast)
        for seconds in 3600, 86_400:
            await cluster.wall_clock.advance(seconds)
            await send(cluster, "PutItem", put("a"), fast=fast)
        assert cluster.usage.report_here()["seconds"] > 90_000
        await cluster.wall_clock.set_back()
        report = cluster.usage.report(await cluster.usage.snapshot(), series=True)
        [table] = report["tables"]
        assert table["seconds"] <= report["now"] - began + 2
        assert table["idle_seconds"] == 0
        series = table["series"]
        for points in series["seconds"], series["minutes"], series["partitions"][0]["seconds"]:
            assert sum(point[2] for point in points) == 3
            assert all(began - 60 <= point[0] <= report["now"] for point in points)


@pytest.mark.slow
@BOTH_PATHS
async def test_minutes_follow_the_clock_of_the_cluster_and_a_reset_clears_them(autojump_clock, fast):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN)
        await cluster.wall_clock.advance(61 - cluster.wall_clock.now() % 60)
        first = int(cluster.wall_clock.now() // 60)
        await send(cluster, "PutItem", put("a"), fast=fast)
        await cluster.wall_clock.advance(300)
        await send(cluster, "GetItem", get("a"), fast=fast)
        table = Resource(TableAddress(ACCOUNT, REGION, "plain"))
        assert await cluster.usage.minutes() == {table: {first: Units(write=1), first + 5: Units(read=0.5)}}
        assert await cluster.usage.minutes((first + 1) * 60) == {table: {first + 5: Units(read=0.5)}}
        await cluster.reset(region="eu-west-1")
        assert cluster.meter.snapshot().total(REQUESTS) == 2
        await cluster.reset()
        assert (await cluster.usage.minutes(), cluster.meter.snapshot().counts) == ({}, {})


@pytest.mark.slow
async def test_keys_are_counted_by_partition_key_in_tables_and_global_indexes(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", ORDERS)
        for pk, sk in "a1", "a2", "b1":
            await send(cluster, "PutItem", {"TableName": "orders", "Item": item(pk=pk, sk=sk, state="new")})
        await send(cluster, "Query", {"TableName": "orders", **OF_A})
        await send(cluster, "Scan", {"TableName": "orders"})
        assert group_units(cluster.meter.snapshot().keys, lambda key: (key[0].name, key[1])) == {
            ("orders", '{"pk":{"S":"a"}}'): Units(0.5, 2),
            ("orders", '{"pk":{"S":"b"}}'): Units(0, 1),
            ("orders/by-state", '{"state":{"S":"new"}}'): Units(0, 3),
        }


@pytest.mark.slow
@BOTH_PATHS
async def test_a_table_may_be_replaced_at_once_by_one_with_another_type_of_key(autojump_clock, fast):
    async with running() as cluster:
        for code in "SN":
            types = [{"AttributeName": "pk", "AttributeType": code}]
            await cluster.ask("CreateTable", PLAIN | {"AttributeDefinitions": types})
            await send(cluster, "PutItem", {"TableName": "plain", "Item": {"pk": {code: "7"}}}, fast=fast)
            await cluster.ask("DeleteTable", {"TableName": "plain"})
        assert {key[1] for key in cluster.meter.snapshot().keys} == {'{"pk":{"S":"7"}}', '{"pk":{"N":"7"}}'}


@pytest.mark.slow
@BOTH_PATHS
async def test_items_at_the_limit_of_a_unit_are_told_apart(autojump_clock, fast):
    async with running() as cluster:
        await cluster.ask("CreateTable", PLAIN)
        for pk, size in zip("abcd", (1024, 1025, 4096, 4097), strict=True):
            await send(cluster, "PutItem", put(pk, size - len("pk" + pk + "pad")), fast=fast)
            for consistent in True, False:
                await send(cluster, "GetItem", get(pk, ConsistentRead=consistent), fast=fast)
        snapshot = cluster.meter.snapshot()
        assert (snapshot.total(WRITE_UNITS), snapshot.total(READ_UNITS)) == (
            1 + 2 + 4 + 5,
            1.5 * (1 + 1 + 1 + 2),
        )
