"""The requests of the benchmarks."""

import json
import re
from collections import Counter
from collections.abc import Iterator
from typing import Any

import pytest

from trinamo.selfcheck.bench.harness import payload


def bodies(operation: str, *sizes: int) -> Iterator[dict[str, Any]]:
    yield from payload.bodies(operation, *sizes)


def schema(filler: str) -> Any:
    return payload.TABLES[filler][0]["KeySchema"]


@pytest.mark.slow
@pytest.mark.parametrize("operation", payload.TARGETS)
def test_requests_have_the_right_content_length(operation: str) -> None:
    for request in payload.requests(operation, "127.0.0.1:8000"):
        head, _, body = request.partition(b"\r\n\r\n")
        assert f"\r\nContent-Length: {len(body)}".encode() in head
        assert b"X-Amz-Target: DynamoDB_20120810." + payload.TARGETS[operation].encode() in head


def test_items_have_about_500_bytes_and_different_keys() -> None:
    puts = list(bodies("put"))
    sizes = [len(json.dumps(body["Item"])) for body in puts]
    assert 450 < min(sizes) <= max(sizes) < 650
    assert len({json.dumps(body) for body in bodies("get")}) == payload.KEYS == len(puts)


def test_signatures_differ_between_requests() -> None:
    signatures = {
        re.findall(rb"Signature=([0-9a-f]{64})\r", each)[0] for each in payload.requests("get", "h:1")
    }
    assert len(signatures) == payload.KEYS


def test_a_lap_of_batches_puts_every_item_once() -> None:
    batches = [body["RequestItems"][payload.TABLE] for body in bodies("batch", 60)]
    assert [len(batch) for batch in batches] == [25, 25, 10]
    assert [put["PutRequest"]["Item"] for batch in batches for put in batch] == list(
        map(payload.item, range(60))
    )


def test_an_answer_with_an_item_is_larger_than_the_minimum() -> None:
    smallest = min(len(json.dumps(payload.item(n), separators=(",", ":"))) for n in range(payload.KEYS))
    assert smallest > payload.ITEM_ANSWER_SIZE_MIN


def test_a_query_selects_stored_items() -> None:
    put = Counter(body["Item"]["customer"]["S"] for body in bodies("append"))
    assert set(put.values()) == {payload.ORDERS}
    for body in bodies("query"):
        values = body["ExpressionAttributeValues"]
        assert values[":customer"]["S"] in put
        assert 0 <= int(values[":first"]["N"]) <= payload.ORDERS - payload.QUERY_LIMIT


@pytest.mark.parametrize(("items", "queries"), [(50, 50), (5000, payload.KEYS)])
def test_queries_are_spread_over_a_large_collection(items: int, queries: int) -> None:
    queried = [body["ExpressionAttributeValues"] for body in bodies("query", items, items)]
    assert len(queried) == queries
    assert len({values[":customer"]["S"] for values in queried}) == 1
    begins = sorted(int(values[":first"]["N"]) for values in queried)
    assert begins[0] < items / 10
    assert begins[-1] > items * 0.4


def test_each_query_of_one_item_selects_another_stored_item() -> None:
    stored = [(body["Item"]["customer"], body["Item"]["order_number"]) for body in bodies("append", 200)]
    assert [tuple(body["ExpressionAttributeValues"].values()) for body in bodies("query-1", 200)] == stored


def test_transactions_over_two_tables_have_no_item_in_common() -> None:
    actions = [[each["Put"] for each in body["TransactItems"]] for body in bodies("transact-2", 50)]
    assert {tuple(put["TableName"] for put in puts) for puts in actions} == {payload.PARTS[:2]}
    assert len({(put["TableName"], put["Item"]["order_id"]["S"]) for puts in actions for put in puts}) == 100


def test_requests_use_the_keys_of_their_tables() -> None:
    for filler, read in (("put", "get"), ("append", "query")):
        keys = {part["AttributeName"] for part in schema(filler)}
        item = next(bodies(filler))["Item"]
        assert keys <= set(item)
        assert next(bodies(read))["TableName"] == payload.TABLES[filler][0]["TableName"]


@pytest.mark.parametrize(
    "operation", ["put", "put-indexed", "trade", "batch", "transact", "transact-2", "transact-10"]
)
def test_every_item_that_is_put_has_a_token(operation: str) -> None:
    _, *items = json.dumps(next(bodies(operation))).partition("ClientRequestToken")[0].split('"Item"')
    assert {item.count(payload.TOKEN) for item in items} == {1}


def test_a_new_item_has_the_token_in_its_key():
    put = next(payload.bodies("put-new"))
    [table] = payload.TABLES["put-new"]
    key = [put["Item"][each["AttributeName"]] for each in table["KeySchema"]]
    assert put["TableName"] == table["TableName"]
    assert {"N": payload.TOKEN} in key


def test_flat_items_have_five_scalar_attributes_and_are_read_from_their_own_table():
    put, get = (next(payload.bodies(operation)) for operation in ("put-flat", "get-flat"))
    assert [kind for value in put["Item"].values() for kind in value] == ["S", "S", "N", "BOOL", "S"]
    assert put["TableName"] == get["TableName"] != payload.TABLE
    assert get["Key"].items() <= put["Item"].items()
