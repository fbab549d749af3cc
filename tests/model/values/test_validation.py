"""Validation of attribute values: canonical forms, sizes, and errors with the service's texts."""

from typing import Any

import orjson
import pytest
from hypothesis import given

from model.attribute_values import items, values
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.json_types import SHAPES
from trinamo.model.values.binaries import decode_binary
from trinamo.model.values.items import AttributeValue, Item, decode_item, encode_item
from trinamo.model.values.sizes import item_size, value_size
from trinamo.model.values.validation import read_attributes

ONE_TYPE = "must contain exactly one of the supported datatypes"
P = "One or more parameter values were invalid: "


def _size(value: AttributeValue) -> int:
    """Return the size of a value, computed as simply as possible."""
    [(code, content)] = value.items()
    if code == "S":
        return len(content.encode())
    if code == "B":
        return len(decode_binary(content))
    if code in ("BOOL", "NULL"):
        return 1
    if code == "N":
        return _number_size(content)
    if code in ("SS", "NS", "BS"):
        return sum(_size({code[0]: member}) for member in content)
    if code == "L":
        return 3 + sum(1 + _size(element) for element in content)
    return 3 + sum(1 + len(name.encode()) + _size(inner) for name, inner in content.items())


def _number_size(text: str) -> int:
    if text == "0":
        return 1
    whole, _, fraction = text.lstrip("-").partition(".")
    whole = whole.strip("0") if not fraction else whole.lstrip("0")
    fraction = fraction.rstrip("0") if whole else fraction.strip("0")
    return 1 + -(-len(whole) // 2) + -(-len(fraction) // 2) + text.startswith("-")


@given(items)
def test_items_in_json_are_accepted_with_their_size(item: Item) -> None:
    read = read_attributes(orjson.loads(orjson.dumps(item)))
    assert read.error is None
    assert read.tree == item
    assert read.size == sum(len(name.encode()) + _size(value) for name, value in item.items())


@pytest.mark.slow
@given(items)
def test_decoded_items_have_the_same_size(item: Item) -> None:
    stored = decode_item(encode_item(item))
    assert stored == item
    assert item_size(stored) == item_size(item)


@given(items)
def test_items_survive_encoding(item: Item) -> None:
    json = orjson.dumps(item)
    assert orjson.dumps(decode_item(encode_item(read_attributes(orjson.loads(json)).tree))) == json


@given(values)
def test_the_size_of_a_value_is_that_in_an_item(value: AttributeValue) -> None:
    assert value_size(value) == item_size({"name": value}) - len("name") == _size(value)


def test_numbers_and_binaries_become_canonical_at_any_depth() -> None:
    raw = {
        "n": {"N": "1.50"},
        "l": {"L": [{"N": "+1"}, {"B": "YWI="}]},
        "m": {"M": {"ns": {"NS": ["1E1", "2"]}, "bs": {"BS": ["YQ=="]}}},
    }
    assert read_attributes(raw).tree == {
        "n": {"N": "1.5"},
        "l": {"L": [{"N": "1"}, {"B": "YWI="}]},
        "m": {"M": {"ns": {"NS": ["2", "10"]}, "bs": {"BS": ["YQ=="]}}},
    }


def test_nulls_and_unknown_members_count_as_absent() -> None:
    read = read_attributes({"a": {"S": "x", "N": None, "Future": 1}})
    assert read.tree == {"a": {"S": "x"}}
    assert (read.size, read.error) == (2, None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "text"),
    [
        ([], "Unrecognized collection type class com.amazonaws.dynamodb.v20120810.AttributeValue"),
        ("x", "Unexpected value type in payload"),
        (1, "Unexpected value type in payload"),
        ({"S": 1}, "NUMBER_VALUE cannot be converted to String"),
        ({"S": 1.5}, "DECIMAL_VALUE cannot be converted to String"),
        ({"S": True}, "TRUE_VALUE cannot be converted to String"),
        ({"S": False}, "FALSE_VALUE cannot be converted to String"),
        ({"S": []}, None),
        ({"S": {}}, "Start of structure or map found where not expected"),
        ({"N": 1}, "NUMBER_VALUE cannot be converted to String"),
        ({"BOOL": "yes"}, "Unexpected token received from parser"),
        ({"BOOL": 1}, "NUMBER_VALUE cannot be converted to Boolean"),
        ({"BOOL": []}, "Unrecognized collection type class java.lang.Boolean"),
        ({"NULL": 0.5}, "DECIMAL_VALUE cannot be converted to Boolean"),
        ({"L": {}}, "Start of structure or map found where not expected"),
        ({"L": 1}, "Unexpected field type"),
        ({"L": ["x"]}, "Unexpected value type in payload"),
        (
            {"M": []},
            f"Unrecognized collection type java.util.Map<java.lang.String, {SHAPES}AttributeValue>",
        ),
        ({"M": "x"}, "Unexpected field type"),
        ({"M": {"a": {"S": 1}}}, "NUMBER_VALUE cannot be converted to String"),
        ({"SS": "x"}, "Unexpected field type"),
        ({"SS": [1]}, "NUMBER_VALUE cannot be converted to String"),
        ({"SS": [{}]}, "Start of structure or map found where not expected"),
    ],
)
def test_wrong_json_types_are_reported_before_invalid_values(value: Any, text: str | None) -> None:
    with pytest.raises(ApiError) as caught:
        read_attributes({"first": {"NULL": False}, "second": value, "third": {}})
    assert (caught.value.code, caught.value.message) == ("SerializationException", text)


@pytest.mark.parametrize("text", ["Y", "YR", "YR==", "Y%==", "YQ==\n", "é==="])
def test_binaries_are_strict_base64(text: str) -> None:
    with pytest.raises(ApiError, match="Base64") as caught:
        read_attributes({"a": {"B": text}})
    assert caught.value.code == "SerializationException"


def test_the_padding_of_a_binary_may_be_missing() -> None:
    assert read_attributes({"a": {"B": "YQ"}, "b": {"BS": ["YWI"]}}) == read_attributes(
        {"a": {"B": "YQ=="}, "b": {"BS": ["YWI="]}}
    )


ERRORS: list[tuple[Any, str]] = [
    ({}, f"Supplied AttributeValue is empty, {ONE_TYPE}"),
    ({"X": 1}, f"Supplied AttributeValue is empty, {ONE_TYPE}"),
    (
        {"S": "a", "N": "1"},
        f"Supplied AttributeValue has more than one datatypes set, {ONE_TYPE}",
    ),
    ({"S": "a", "N": "x"}, "The parameter cannot be converted to a numeric value: x"),
    ({"NULL": False}, P + "Null attribute value types must have the value of true"),
    ({"SS": []}, P + "An string set  may not be empty"),
    ({"NS": []}, P + "An number set  may not be empty"),
    ({"BS": []}, P + "Binary sets should not be empty"),
    ({"SS": ["a", "a"]}, P + "Input collection [a, a] contains duplicates."),
    ({"BS": ["YQ==", "YQ=="]}, P + "Input collection [YQ==, YQ==]of type BS contains duplicates."),
    ({"NS": ["1", "1.0"]}, "Input collection contains duplicates"),
    ({"NS": ["1", "x"]}, "The parameter cannot be converted to a numeric value: x"),
    ({"N": ""}, "The parameter cannot be converted to a numeric value"),
    (
        {"N": "1E126"},
        "Number overflow. Attempting to store a number with magnitude larger than supported range",
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize(("value", "text"), ERRORS)
@pytest.mark.parametrize("depth", [0, 1, 5])
def test_invalid_values_have_the_service_text_at_any_depth(value: Any, text: str, depth: int) -> None:
    value = orjson.loads(orjson.dumps(value))  # validation changes it in place
    for level in range(depth):
        value = {"L": [value]} if level % 2 else {"M": {"k": value}}
    error = read_attributes({"fine": {"N": "01"}, "bad": value, "b": {"B": "YQ=="}}).error
    assert error is not None
    assert (error.text, error.entry) == (text, "bad")


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ({"SS": ["c", "a", "b", "a", "0", "b"]}, f'{P}Input collection ["a", "b", "c", "a", "0", "b"] contains duplicates.'),
        ({"BS": ["/w==", "AA==", "AA=="]}, f'{P}Input collection ["AA==","/w==","AA=="]of type BS contains duplicates.'),
        ({"NS": ["1", "1.0"]}, f"{P}Input collection contains duplicates."),
        ({"N": ""}, "The parameter cannot be converted to a numeric value: "),
        ({"N": "1e3000000000"}, "Number overflow. Attempting to store a number with magnitude larger than supported range"),
        ({"SS": []}, f"{P}An string set  may not be empty"),
    ],
)  # fmt: skip
def test_some_invalid_values_have_a_newer_text(value: Any, text: str) -> None:
    error = read_attributes({"bad": value}).error
    assert error is not None
    assert error.newer_text == text


def test_a_null_instead_of_a_value_is_reported_with_its_name() -> None:
    error = read_attributes({"fine": {"N": "1"}, "bad": None}).error
    assert error is not None
    assert error.text == "The supplied Item contains a null AttributeValue: bad is null"


def test_null_false_is_reported_before_other_errors() -> None:
    error = read_attributes({"a": {"SS": []}, "b": {"L": [{"NULL": False}]}}).error
    assert error is not None
    assert error.text == P + "Null attribute value types must have the value of true"


def _nested(containers: int, innermost: str) -> Any:
    value: Any = {"S": "x"}
    for level in range(containers):
        value = {"L": [value]} if (level % 2 == 0) == (innermost == "L") else {"M": {"k": value}}
    return value


@pytest.mark.parametrize("innermost", ["L", "M"])
def test_a_scalar_can_be_nested_in_at_most_31_containers(innermost: str) -> None:
    assert read_attributes({"a": _nested(31, innermost)}).error is None
    for containers in (32, 33, 300):
        error = read_attributes({"a": _nested(containers, innermost)}).error
        assert error is not None
        assert error.nested_too_deep


def test_empty_names_and_names_beyond_64_kilobytes_are_refused() -> None:
    assert read_attributes({"": {"S": "x"}}).error is not None
    assert read_attributes({"a": {"M": {"": {"S": "x"}}}}).error is not None
    assert read_attributes({"é" * 32_768: {"S": "x"}}).error is not None
    assert read_attributes({"a": {"L": [{"M": {"é" * 32_768: {"S": "x"}}}]}}).error is not None
    assert read_attributes({"a" * 65_535: {"S": "x"}}).error is None
