"""Exact sizes of items, found with ConsumedCapacity, and the limit of 400 KB."""

from typing import Any

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import VE, Item, call, code_and_text, item, refusal

ITEM_MAX = 409_600
KEY_SIZE = 7  # of item(1): pk, a, sk, and a number of one digit
TOO_LARGE = "Item size has exceeded the maximum allowed size"
UPDATE_TOO_LARGE = "Item size to update has exceeded the maximum allowed size"


def sized(size: int, sk: int = 1, **attributes: Any) -> Item:
    """An item of a key and a string, of this size together; `sk` is one digit, not 0."""
    return item(sk, x={"S": "x" * (size - KEY_SIZE - 1)}, **attributes)


def units(client: Any, operation: str, request: dict[str, Any]) -> float:
    answer = call(client, operation, {**request, "ReturnConsumedCapacity": "TOTAL"})
    found: float = answer["ConsumedCapacity"]["CapacityUnits"]
    return found


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "size"),
    [
        pytest.param({"S": ""}, 0, marks=fact("values.71")),
        pytest.param({"S": "abc"}, 3, marks=fact("values.71")),
        pytest.param({"S": "é\U0001f600"}, 6, marks=fact("values.71")),
        pytest.param({"B": b""}, 0, marks=fact("values.72")),
        pytest.param({"B": b"\x00\xff\x80"}, 3, marks=fact("values.72")),
        pytest.param({"N": "0"}, 1, marks=fact("values.74")),
        pytest.param({"N": "-0.00"}, 1, marks=fact("values.74")),
        pytest.param({"N": "1"}, 2, marks=fact("values.73")),
        pytest.param({"N": "12"}, 2, marks=fact("values.73")),
        pytest.param({"N": "123"}, 3, marks=fact("values.73")),
        pytest.param({"N": "-1"}, 3, marks=fact("values.73")),
        pytest.param({"N": "1.5"}, 3, marks=fact("values.73")),
        pytest.param({"N": "-12.34"}, 4, marks=fact("values.73")),
        pytest.param({"N": "123.456"}, 5, marks=fact("values.73")),
        pytest.param({"N": "9" * 38}, 20, marks=fact("values.73")),
        pytest.param({"N": "-" + "9" * 37 + ".9"}, 22, marks=fact("values.73")),
        pytest.param({"N": "1000"}, 2, marks=fact("values.74")),
        pytest.param({"N": "1E125"}, 2, marks=fact("values.74")),
        pytest.param({"N": "1E-130"}, 2, marks=fact("values.74")),
        pytest.param({"N": "0.001"}, 2, marks=fact("values.74")),
        pytest.param({"N": "0.0123"}, 3, marks=fact("values.74")),
        pytest.param({"N": "100.5"}, 4, marks=fact("values.74")),
        pytest.param({"N": "100.001"}, 5, marks=fact("values.74")),
        pytest.param({"N": "00100.5000"}, 4, marks=fact("values.74")),
        pytest.param({"BOOL": False}, 1, marks=fact("values.75")),
        pytest.param({"NULL": True}, 1, marks=fact("values.75")),
        pytest.param({"SS": ["", "a", "é"]}, 3, marks=fact("values.76")),
        pytest.param({"NS": ["1", "-2", "0.5"]}, 7, marks=fact("values.76")),
        pytest.param({"BS": [b"", b"12"]}, 2, marks=fact("values.76")),
        pytest.param({"L": []}, 3, marks=fact("values.77")),
        pytest.param({"L": [{"S": "ab"}, {"NULL": True}]}, 8, marks=fact("values.77")),
        pytest.param({"L": [{"L": [{"N": "1"}]}]}, 10, marks=fact("values.77")),
        pytest.param({"M": {}}, 3, marks=fact("values.78")),
        pytest.param({"M": {"é": {"S": "ab"}, "n": {"N": "1"}}}, 12, marks=fact("values.78")),
        pytest.param({"M": {"m": {"M": {"k": {"BOOL": True}}}}}, 11, marks=fact("values.78")),
    ],
)
@fact("values.70", "values.85")
def test_a_value_has_its_size_to_the_byte(client: Any, standing: str, value: Item, size: int) -> None:
    """An item of a whole number of kilobytes consumes one unit less than an item with one byte more."""
    for filling, expected in ((4096 - KEY_SIZE - 3 - size, 1), (4097 - KEY_SIZE - 3 - size, 2)):
        client.delete_item(TableName=standing, Key=item(1))
        whole = {**item(1), "é": value, "f": {"S": "f" * filling}}
        written = units(client, "PutItem", {"TableName": standing, "Item": whole})
        assert written == 3 + expected
        read = {"TableName": standing, "Key": item(1), "ConsistentRead": True}
        assert units(client, "GetItem", read) == expected


@fact("values.79")
def test_an_item_has_at_most_409600_bytes(client: Any, standing: str) -> None:
    largest = sized(ITEM_MAX)
    assert units(client, "PutItem", {"TableName": standing, "Item": largest}) == 400.0
    assert call(client, "GetItem", {"TableName": standing, "Key": item(1)}) == {"Item": largest}
    larger = {"TableName": standing, "Item": sized(ITEM_MAX + 1)}
    assert code_and_text(refusal(client, "PutItem", larger)) == (VE, TOO_LARGE)
    named = {**sized(ITEM_MAX - 10), "0123456789": {"S": ""}}
    assert call(client, "PutItem", {"TableName": standing, "Item": named}) == {}
    named = {**sized(ITEM_MAX - 9), "0123456789": {"S": ""}}
    assert code_and_text(refusal(client, "PutItem", {"TableName": standing, "Item": named})) == (
        VE,
        TOO_LARGE,
    )


@fact("items.40")
def test_the_older_wording_reports_the_size_before_a_missing_table(older: Any) -> None:
    request = {"TableName": "no.such", "Item": sized(ITEM_MAX + 1)}
    assert code_and_text(refusal(older, "PutItem", request)) == (VE, TOO_LARGE)


@fact("values.80", "batches.37", "batches.41")
def test_a_batch_with_an_item_that_is_too_large_is_refused(client: Any, table: str) -> None:
    puts = [{"PutRequest": {"Item": sized(size, sk)}} for sk, size in enumerate((ITEM_MAX, ITEM_MAX + 1), 1)]
    assert code_and_text(refusal(client, "BatchWriteItem", {"RequestItems": {table: puts}})) == (
        VE,
        TOO_LARGE,
    )
    assert client.scan(TableName=table)["Count"] == 0
    assert call(client, "BatchWriteItem", {"RequestItems": {table: puts[:1]}}) == {"UnprocessedItems": {}}


@fact("values.81", "values.82")
@pytest.mark.parametrize(("more", "fits"), [(0, True), (1, False)])
def test_an_update_may_make_an_item_of_exactly_the_maximum_size(
    client: Any, standing: str, more: int, fits: bool
) -> None:
    client.put_item(TableName=standing, Item=item(1, y={"S": "y"}, n={"N": "1"}))
    request = {
        "TableName": standing,
        "Key": item(1),
        "UpdateExpression": "SET x = :x, n = n + :one REMOVE y",
        "ExpressionAttributeValues": {
            ":x": {"S": "x" * (ITEM_MAX - KEY_SIZE - 3 - 1 + more)},
            ":one": {"N": "1"},
        },
    }
    if fits:
        assert call(client, "UpdateItem", request) == {}
    else:
        assert code_and_text(refusal(client, "UpdateItem", request)) == (VE, UPDATE_TOO_LARGE)


@fact("values.109")
@pytest.mark.parametrize(
    ("text", "length"),
    [
        ("SET x = if_not_exists(pk, :x)", ITEM_MAX),
        ("SET x = if_not_exists(pk, :x), y = if_not_exists(pk, :x)", ITEM_MAX // 2),
    ],
)
def test_the_values_of_set_fit_into_an_item_together(
    client: Any, standing: str, text: str, length: int
) -> None:
    client.put_item(TableName=standing, Item=item(1))
    request = {"TableName": standing, "Key": item(1), "UpdateExpression": text}
    for size, fits in ((length, False), (length - 1, True)):
        values = {":x": {"S": "x" * size}}
        if fits:
            assert call(client, "UpdateItem", {**request, "ExpressionAttributeValues": values}) == {}
        else:
            found = refusal(client, "UpdateItem", {**request, "ExpressionAttributeValues": values})
            assert code_and_text(found) == (VE, UPDATE_TOO_LARGE)
