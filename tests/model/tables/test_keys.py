"""Byte keys have the order of DynamoDB, ranges of them are ranges of sort values; errors of keys have the service's texts."""

from base64 import b64decode
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import (
    KeyAttribute,
    KeySchema,
    SortOperator,
    decode_key,
    encode_batch_put_key,
    encode_key_parameter,
    encode_put_key,
    partition_prefix,
    prefix_end,
    sort_range,
    successor,
)
from trinamo.model.values.binaries import encode_binary
from trinamo.model.values.items import AttributeValue, Item, order
from trinamo.model.values.numbers import canonical
from trinamo.wire import from_wire, to_wire

P = "One or more parameter values were invalid: "
MISMATCH = "The provided key element does not match the schema"

# Few characters, so that prefixes, zeros and FF are frequent.
_texts = st.text("\0\1aé\uffff\U0010ffff", min_size=1, max_size=5)
_binaries = st.lists(st.sampled_from([0, 1, 97, 254, 255]), min_size=1, max_size=5).map(
    lambda content: encode_binary(bytes(content))
)
_numbers = st.builds(lambda n, e: canonical(f"{n}E{e}"), st.integers(-110, 110), st.integers(-3, 3))


def _values_of(code: str) -> st.SearchStrategy[AttributeValue]:
    contents: dict[str, st.SearchStrategy[Any]] = {"S": _texts, "N": _numbers, "B": _binaries}
    return st.builds(lambda content: {code: content}, contents[code])


def _schema(partition: str, sort: str | None) -> KeySchema:
    return KeySchema(KeyAttribute("pk", partition), None if sort is None else KeyAttribute("sk", sort))


@st.composite
def _rows(draw: st.DrawFn) -> tuple[KeySchema, list[Item]]:
    partition, code = draw(st.sampled_from("SNB")), draw(st.sampled_from("SNB"))
    schema = _schema(partition, code)
    pks = draw(st.lists(_values_of(partition), min_size=1, max_size=2))
    pairs = draw(st.lists(st.tuples(st.sampled_from(pks), _values_of(code)), min_size=2, max_size=12))
    return schema, [{"pk": pk, "sk": sk} for pk, sk in pairs]


@pytest.mark.slow
@given(_rows())
def test_byte_order_of_keys_is_the_order_of_sort_values(rows: tuple[KeySchema, list[Item]]) -> None:
    schema, items = rows
    for left in items:
        for right in items:
            a, b = encode_put_key(schema, left), encode_put_key(schema, right)
            assert (a == b) == (left == right)
            if left["pk"] == right["pk"]:
                assert order(left["sk"], right["sk"]) == (a > b) - (a < b)


@given(_rows())
def test_keys_survive_encoding(rows: tuple[KeySchema, list[Item]]) -> None:
    schema, items = rows
    for item in items:
        assert decode_key(schema, encode_put_key(schema, item)) == item


@given(st.sampled_from("SNB").flatmap(_values_of))
def test_a_key_without_sort_value_is_the_partition_prefix(value: AttributeValue) -> None:
    schema = _schema(next(iter(value)), None)
    key = encode_put_key(schema, {"pk": value, "other": {"S": "x"}})
    assert key == partition_prefix(schema.partition, value)
    assert decode_key(schema, key) == {"pk": value}


def _meets(sk: AttributeValue, operator: str, low: AttributeValue, high: AttributeValue) -> bool:
    if operator == "begins_with":
        if "B" in sk:
            return b64decode(sk["B"]).startswith(b64decode(low["B"]))
        return bool(sk["S"].startswith(low["S"]))
    below, above = order(sk, low), order(sk, high)
    assert below is not None
    assert above is not None
    checks = {"=": below == 0, "<": below < 0, "<=": below <= 0, ">": below > 0, ">=": below >= 0}
    return checks.get(operator, below >= 0 >= above)


@pytest.mark.slow
@given(_rows(), st.data())
def test_ranges_contain_exactly_the_keys_that_meet_the_condition(
    rows: tuple[KeySchema, list[Item]], data: st.DataObject
) -> None:
    schema, items = rows
    assert schema.sort is not None
    operators = ["=", "<", "<=", ">", ">=", "BETWEEN", *(["begins_with"] if schema.sort.type != "N" else [])]
    operator: SortOperator = data.draw(st.sampled_from(operators))
    low, high = data.draw(_values_of(schema.sort.type)), data.draw(_values_of(schema.sort.type))
    pk = items[0]["pk"]
    start, end = sort_range(partition_prefix(schema.partition, pk), operator, low, high)
    for item in items:
        expected = item["pk"] == pk and _meets(item["sk"], operator, low, high)
        assert (start <= encode_put_key(schema, item) < end) == expected


@given(_rows())
def test_a_partition_prefix_selects_exactly_its_items(rows: tuple[KeySchema, list[Item]]) -> None:
    schema, items = rows
    prefix = partition_prefix(schema.partition, items[0]["pk"])
    for item in items:
        assert (prefix <= encode_put_key(schema, item) < prefix_end(prefix)) == (item["pk"] == items[0]["pk"])


@given(st.binary(max_size=4), st.binary(max_size=4))
def test_nothing_lies_between_a_key_and_its_successor(key: bytes, other: bytes) -> None:
    assert not key < other < successor(key)


EMPTY_KEY = (
    "One or more parameter values are not valid. The AttributeValue for a key attribute"
    " cannot contain an empty string value. Key: pk"
)
PUT_ERRORS: list[tuple[Item, str]] = [
    ({"sk": {"N": "1"}}, P + "Missing the key pk in the item"),
    ({"pk": {"S": "a"}}, P + "Missing the key sk in the item"),
    ({"pk": {"N": "1"}, "sk": {"N": "1"}}, P + "Type mismatch for key pk expected: S actual: N"),
    ({"pk": {"N": "1"}}, P + "Missing the key sk in the item"),
    ({"pk": {"S": "a"}, "sk": {"NULL": True}}, P + "Type mismatch for key sk expected: N actual: NULL"),
    (
        {"pk": {"S": ""}, "sk": {"N": "1"}},
        EMPTY_KEY,
    ),
    (
        {"pk": {"S": "é" * 1025}, "sk": {"N": "1"}},
        P + "Size of hashkey has exceeded the maximum size limit of2048 bytes",
    ),
]


@pytest.mark.parametrize(("item", "text"), PUT_ERRORS)
def test_put_refuses_invalid_keys(item: Item, text: str) -> None:
    with pytest.raises(ApiError) as caught:
        encode_put_key(_schema("S", "N"), item)
    assert (caught.value.code, caught.value.message) == ("ValidationException", text)


@pytest.mark.parametrize(
    "key",
    [
        {},
        {"pk": {"S": "a"}},
        {"pk": {"S": "a"}, "sk": {"S": "1"}},
        {"pk": {"S": "a"}, "sx": {"N": "1"}},
        {"pk": {"S": "a"}, "sk": {"N": "1"}, "x": {"S": "b"}},
    ],
)
def test_a_key_parameter_must_have_exactly_the_key_attributes(key: Item) -> None:
    with pytest.raises(ApiError) as caught:
        encode_key_parameter(_schema("S", "N"), key)
    assert caught.value.message == MISMATCH


def test_batches_report_invalid_keys_of_puts_as_a_mismatch() -> None:
    with pytest.raises(ApiError) as caught:
        encode_batch_put_key(_schema("S", "N"), {"pk": {"N": "1"}, "sk": {"N": "1"}, "x": {"S": ""}})
    assert caught.value.message == MISMATCH


def test_sizes_of_keys_count_raw_bytes_not_encoded_ones() -> None:
    schema = _schema("B", "B")
    encode_put_key(schema, {"pk": {"B": encode_binary(bytes(2048))}, "sk": {"B": encode_binary(bytes(1024))}})
    with pytest.raises(ApiError, match="limit of2048 bytes"):
        encode_put_key(schema, {"pk": {"B": encode_binary(bytes(2049))}, "sk": {"B": "eA=="}})
    with pytest.raises(ApiError, match="limit of 1024 bytes"):
        encode_put_key(schema, {"pk": {"B": "eA=="}, "sk": {"B": encode_binary(bytes(1025))}})
    with pytest.raises(ApiError, match=r"an empty binary value\. Key: sk"):
        encode_put_key(schema, {"pk": {"B": "eA=="}, "sk": {"B": ""}})


def test_a_key_schema_survives_encoding() -> None:
    for schema in (_schema("S", "N"), _schema("B", None)):
        assert from_wire(to_wire(schema)) == schema
