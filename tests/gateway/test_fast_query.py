"""A small Query on the fast path has the response, the receipt and the usage that it has on the general path."""

import itertools

import orjson
import pytest
import structlog.testing
import trio

from cluster.clusters import HERE, running
from gateway.test_fast_path import (
    NAMES,
    ONE,
    OPTIONS,
    VALUES,
    assert_nothing_in_flight,
    fast,
    request,
    response,
)
from trinamo.gateway.fast_path import QUERY_SIZE_MAX
from trinamo.gateway.memory_budget import SMALL_SIZE

A = {"S": "a"}
ITEMS = [
    {"pk": {"S": pk}, "sk": {"N": str(sk)}, "text": {"S": f"t{sk % 2}"}, "note": {"S": "x" * 1_500 * sk}}
    for pk in "ab"
    for sk in range(1, 5)
]


def keys(partition, sort):
    return [{"AttributeName": partition, "KeyType": "HASH"}, {"AttributeName": sort, "KeyType": "RANGE"}]


async def fill(cluster, items=ITEMS):
    types = {"pk": "S", "sk": "N", "text": "S"}
    table = {
        "TableName": "tab",
        "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": keys("pk", "sk"),
        "AttributeDefinitions": [
            {"AttributeName": name, "AttributeType": code} for name, code in types.items()
        ],
        "LocalSecondaryIndexes": [
            {
                "IndexName": "Local",
                "KeySchema": keys("pk", "text"),
                "Projection": {"ProjectionType": "KEYS_ONLY"},
            }
        ],
        "GlobalSecondaryIndexes": [
            {"IndexName": "Global", "KeySchema": keys("text", "sk"), "Projection": {"ProjectionType": "ALL"}}
        ],
    }
    await cluster.ask("CreateTable", table)
    await trio.sleep(5)
    for item in items:
        await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
    await trio.sleep(0.5)


OF_A = {"KeyConditionExpression": "pk = :a", VALUES: {":a": A}}
IN_GSI = {
    "IndexName": "Global",
    "KeyConditionExpression": "#t = :t",
    NAMES: {"#t": "text"},
    VALUES: {":t": {"S": "t1"}},
}
SOURCES = [
    OF_A,
    {"KeyConditionExpression": "pk = :a AND sk > :one", VALUES: {":a": A, ":one": ONE}},
    {"KeyConditionExpression": "pk = :a", VALUES: {":a": {"S": "absent"}}},
    {"KeyConditions": {"pk": {"ComparisonOperator": "EQ", "AttributeValueList": [{"S": "b"}]}}},
    OF_A | {"IndexName": "Local"},
    IN_GSI,
]
QUERY_OPTIONS = [
    {},
    {"Limit": 2},
    {"Limit": 4, "ScanIndexForward": False},
    {"ConsistentRead": True},
    {"Select": "COUNT"},
    {"Select": "ALL_ATTRIBUTES"},
    {"ProjectionExpression": "note"},
    {"FilterExpression": "attribute_not_exists(note)"},
    {"FilterExpression": "attribute_exists(note)", "ProjectionExpression": "sk", "Limit": 3},
    {"ExclusiveStartKey": {"pk": A, "sk": {"N": "2"}}},
]
INVALID = [{"Limit": 0}, {"IndexName": "absent"}, {"IndexName": []}, {"FilterExpression": "sk = sk"}]
CASES = [
    *(
        source | option | {"ReturnConsumedCapacity": "INDEXES"}
        for source, option in itertools.product(SOURCES, QUERY_OPTIONS)
    ),
    *(OF_A | option for option in (*OPTIONS, *INVALID)),
]


async def perform_all(cluster, *, is_fast):
    """Return the response and the receipt of each case, and the usage of all."""
    cluster.meter.clear()
    results = []
    for case in CASES * 2:  # the meter counts a repeated request in another way
        given = request("Query", case)
        result = await fast(cluster, given) if is_fast else None
        if result is None:
            given = request("Query", case)
            result = await cluster.handle(given)
            assert not (is_fast and isinstance(result, bytes)), case
        results.append((response(result), given.receipt))
    usage = cluster.meter.snapshot()
    return results, usage.counts, usage.keys, sum(usage.heat.values())


@pytest.mark.parametrize("is_recorded", [False, True])
async def test_both_paths_give_the_same_responses_and_count_the_same_usage(autojump_clock, is_recorded):
    async with running(nodes=1, partitions=3) as cluster:
        await fill(cluster)
        found = []
        for is_fast in False, True:
            if is_recorded:
                cluster.meter.begin_recording(str(is_fast))
            with structlog.testing.capture_logs() as logs:
                results = await perform_all(cluster, is_fast=is_fast)
            assert not [line for line in logs if line["log_level"] == "error"]
            listed = cluster.meter.snapshot(recording=str(is_fast)).log
            found.append((*results, [each[1:] for each in listed]))
        assert found[0] == found[1]
        assert {status for (status, _), _ in found[0][0]} == {200, 400}


@pytest.mark.slow
async def test_the_leader_may_be_on_another_node(autojump_clock):
    async with running() as cluster:
        await fill(cluster)
        await cluster.faults.transfer("tab", "n2")
        assert orjson.loads(await fast(cluster, request("Query", OF_A)))["Items"] == ITEMS[:4]
        await assert_nothing_in_flight(cluster)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("note", "count"),
    [("x" * (QUERY_SIZE_MAX // 2), 3), ("\x01" * (SMALL_SIZE // 5), 1)],
    ids=["size", "JSON"],
)
async def test_a_large_page_is_left_to_the_general_path_and_is_not_counted(autojump_clock, note, count):
    async with running(nodes=1) as cluster:
        await fill(cluster, [item | {"note": {"S": note}} for item in ITEMS[:count]])
        cluster.meter.clear()
        assert await fast(cluster, request("Query", OF_A)) is None
        assert not cluster.meter.snapshot().counts


@pytest.mark.slow
async def test_a_page_that_continues_in_another_partition_is_left_to_the_general_path(autojump_clock):
    items = [{"pk": A, "sk": {"N": str(sk)}, "text": {"S": "t1"}} for sk in range(40)]
    async with running(nodes=1, split_bytes=300) as cluster:
        await fill(cluster, items)
        await trio.sleep(30)
        assert len(cluster.nodes[0].view.tables[HERE].indexes[0].partitions) > 1
        for forward in True, False:
            query = IN_GSI | {"ScanIndexForward": forward}
            assert await fast(cluster, request("Query", query)) is None
            found = await cluster.ask("Query", {"TableName": "tab", **query})
            assert found["Items"] == (items if forward else items[::-1])
            first = orjson.loads(await fast(cluster, request("Query", query | {"Limit": 1})))
            assert first["Items"] == found["Items"][:1]


async def test_a_gsi_is_read_only_after_it_has_all_writes(autojump_clock):
    async with running(nodes=1) as cluster:
        await fill(cluster, [])
        results = []
        cluster.start_fast([(request("PutItem", {"Item": ITEMS[0]}), results.append)])
        cluster.start_fast([(request("Query", IN_GSI), results.append)])
        assert results == [b"{}", None]
        await trio.sleep(0.1)
        assert orjson.loads(await fast(cluster, request("Query", IN_GSI)))["Items"] == ITEMS[:1]


async def test_faults_of_pages_are_not_bypassed(autojump_clock):
    async with running(nodes=1) as cluster:
        await fill(cluster)
        cluster.faults.small_pages(items=1)
        assert await fast(cluster, request("Query", OF_A)) is None


async def test_in_realistic_mode_only_a_strong_query_takes_the_fast_path(autojump_clock):
    async with running(nodes=1, mode="realistic") as cluster:
        await fill(cluster)
        assert await fast(cluster, request("Query", OF_A)) is None
        assert (
            orjson.loads(await fast(cluster, request("Query", OF_A | {"ConsistentRead": True})))["Count"] == 4
        )
