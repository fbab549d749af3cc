"""Attribute values: all types, invalid values, nesting and numbers."""

from typing import Any

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import (
    EMPTY_VALUE,
    EVERY_TYPE,
    SEVERAL_TYPES,
    VE,
    E,
    Item,
    P,
    call,
    code_and_text,
    item,
    raw_refusal,
    refusal,
)

NOT_NUMERIC = "The parameter cannot be converted to a numeric value"
TOO_MANY_DIGITS = "Attempting to store more than 38 significant digits in a Number"
OVERFLOW = "Number overflow. Attempting to store a number with magnitude larger than supported range"
UNDERFLOW = "Number underflow. Attempting to store a number with magnitude smaller than supported range"
TOO_DEEP = (
    "Nesting Levels have exceeded supported limits:"
    " Attributes in the item have nested levels beyond supported limit"
)


def nested(containers: int, value: Item | None = None) -> Item:
    """Return a value nested in lists and maps, alternately."""
    found = {"S": "x"} if value is None else value
    for level in range(containers):
        found = {"L": [found]} if level % 2 else {"M": {"k": found}}
    return found


# --- valid values


def sets_sorted(attributes: Item) -> Item:
    """Return an item with sorted sets, since their elements have no order."""
    return {
        name: {
            kind: sorted(value, key=repr) if kind in ("SS", "NS", "BS") else value
            for kind, value in each.items()
        }
        for name, each in attributes.items()
    }


@fact("values.1", "values.16", "values.17", "values.18", "values.23", "items.10", "items.12")
def test_values_of_all_types_are_returned_as_written(client: Any, standing: str) -> None:
    client.put_item(TableName=standing, Item=item(1, **EVERY_TYPE))
    for consistent in (True, False):
        found = client.get_item(TableName=standing, Key=item(1), ConsistentRead=consistent)["Item"]
        assert sets_sorted(found) == sets_sorted(item(1, **EVERY_TYPE))


@fact("values.23")
def test_names_and_values_are_case_sensitive_and_can_have_any_characters(client: Any, standing: str) -> None:
    names = ["a", "A", " ", ".", "#", "a.b[0]", "\u00e9", "e\u0301", "\U0001f600", "\x00", "status", "0"]
    attributes = {name: {"S": name} for name in names}
    client.put_item(TableName=standing, Item={**item(1), **attributes})
    assert call(client, "GetItem", {"TableName": standing, "Key": item(1)}) == {
        "Item": {**item(1), **attributes}
    }
    client.put_item(TableName=standing, Item=item(1, pk="A"))
    assert call(client, "GetItem", {"TableName": standing, "Key": item(1, pk="A")}) == {
        "Item": item(1, pk="A")
    }


@fact("values.22")
def test_names_have_up_to_65535_bytes(client: Any, standing: str) -> None:
    long = {**item(1), "é" * 32_767 + "a": {"NULL": True}}
    client.put_item(TableName=standing, Item=long)
    assert call(client, "GetItem", {"TableName": standing, "Key": item(1)}) == {"Item": long}
    for name in ("é" * 32_768, ""):
        for attributes in ({name: {"NULL": True}}, {"m": {"M": {name: {"NULL": True}}}}):
            code, text = code_and_text(
                refusal(client, "PutItem", {"TableName": standing, "Item": {**item(1), **attributes}})
            )
            assert code == VE
            assert name or text == "Empty attribute name"


# --- invalid values


FAULTS = [
    pytest.param({}, EMPTY_VALUE, marks=fact("values.2")),
    pytest.param({"S": "a", "N": "1"}, SEVERAL_TYPES, marks=fact("values.3")),
    pytest.param(
        {"NULL": False}, f"{P}Null attribute value types must have the value of true", marks=fact("values.4")
    ),
    pytest.param({"SS": []}, f"{P}An string set  may not be empty", marks=fact("values.5")),
    pytest.param({"NS": []}, f"{P}An number set  may not be empty", marks=fact("values.6")),
    pytest.param({"BS": []}, f"{P}Binary sets should not be empty", marks=fact("values.7")),
    pytest.param(
        {"SS": ["b", "a", "b"]},
        f'{P}Input collection ["a", "b", "b"] contains duplicates.',
        marks=fact("values.8"),
    ),
    pytest.param(
        {"BS": [b"a", b"a"]},
        f'{P}Input collection ["YQ==","YQ=="]of type BS contains duplicates.',
        marks=fact("values.9"),
    ),
    pytest.param(
        {"NS": ["1", "2", "1.0"]}, f"{P}Input collection contains duplicates.", marks=fact("values.10")
    ),
]
BAD_NUMBERS = [
    pytest.param({"N": ""}, f"{NOT_NUMERIC}: ", marks=fact("values.32")),
    pytest.param({"S": "a", "N": "1e126"}, OVERFLOW, marks=fact("values.25")),
    *[
        pytest.param({"N": text}, f"{NOT_NUMERIC}: {text}", marks=fact("values.31"))
        for text in (
            "one",
            " 1",
            "1 ",
            "1\n",
            "0x1F",
            "NaN",
            "Infinity",
            "-Infinity",
            "1e",
            ".",
            "+",
            "1.2.3",
            "1_0",
            "²",
        )
    ],
    pytest.param({"NS": ["1", "x"]}, f"{NOT_NUMERIC}: x", marks=fact("values.31")),
    *[
        pytest.param({"N": text}, TOO_MANY_DIGITS, marks=fact("values.33"))
        for text in (
            "1" * 39,
            "-" + "1" * 39,
            "0." + "9" * 39,
            "1" + "0" * 37 + "1",
            "0." + "1" * 39 + "E100",
        )
    ],
    *[
        pytest.param({"N": text}, OVERFLOW, marks=fact("values.34"))
        for text in (
            "1E126",
            "-1E126",
            "9.9999999999999999999999999999999999999E126",
            "10E125",
            "1E999999999999",
        )
    ],
    *[
        pytest.param({"N": text}, reported, marks=fact("values.42"))
        for text, reported in (("0E126", OVERFLOW), ("0E-131", UNDERFLOW))
    ],
    *[
        pytest.param({"N": text}, UNDERFLOW, marks=fact("values.35"))
        for text in ("1E-131", "-1E-131", "9.9E-131", "0.1E-130", "1E-999999999999")
    ],
]


@pytest.mark.slow
@fact("values.12")
@pytest.mark.parametrize("containers", [0, 1, 2, 7])
@pytest.mark.parametrize(("value", "text"), [*FAULTS, *BAD_NUMBERS])
def test_an_invalid_value_is_refused_at_any_depth(
    client: Any, standing: str, value: Item, text: str, containers: int
) -> None:
    attributes = {"fine": {"N": "01"}, "bad": nested(containers, value)}
    assert code_and_text(
        refusal(client, "PutItem", {"TableName": standing, "Item": {**item(1), **attributes}})
    ) == (
        VE,
        text,
    )
    write = {standing: [{"PutRequest": {"Item": {**item(1), **attributes}}}]}
    assert code_and_text(refusal(client, "BatchWriteItem", {"RequestItems": write}))[0] == VE


@fact("values.2")
def test_unknown_members_count_as_absent(url: str, standing: str) -> None:
    """Raw HTTP, since boto3 does not send unknown members."""
    request = {"TableName": standing, "Item": item(1, bad={"X": "y"})}
    assert raw_refusal(url, "PutItem", request) == (VE, EMPTY_VALUE)


@fact("values.26")
def test_a_null_is_no_value(url: str, standing: str) -> None:
    request = {"TableName": standing, "Item": item(1, bad=None)}
    text = "The supplied Item contains a null AttributeValue: bad is null"
    assert raw_refusal(url, "PutItem", request) == (VE, E + text)


@pytest.mark.slow
@fact("values.13")
@pytest.mark.parametrize(("value", "text"), [*FAULTS, *BAD_NUMBERS])
def test_an_invalid_expression_value_has_the_same_error(
    client: Any, standing: str, value: Item, text: str
) -> None:
    request = {
        "TableName": standing,
        "Key": item(1),
        "UpdateExpression": "SET a = :x",
        "ExpressionAttributeValues": {":x": nested(1, value)},
    }
    assert code_and_text(refusal(client, "UpdateItem", request)) == (VE, text)


@pytest.mark.slow
@fact("values.15", "reading.40")
@pytest.mark.parametrize("operation", ["Query", "Scan"])
@pytest.mark.parametrize(
    ("value", "text"),
    [
        *FAULTS,
        *BAD_NUMBERS,
    ],
)
def test_an_invalid_value_of_a_starting_key_is_reported_before_errors_of_the_table(
    client: Any, operation: str, value: Item, text: str
) -> None:
    request: dict[str, Any] = {"TableName": "no.such", "ExclusiveStartKey": {"pk": value}}
    if operation == "Query":
        request |= {"KeyConditionExpression": "pk = :v", "ExpressionAttributeValues": {":v": {"S": "a"}}}
    if text in (EMPTY_VALUE, SEVERAL_TYPES):
        text = f"The provided starting key is invalid: {text}"
    assert code_and_text(refusal(client, operation, request)) == (VE, text)


# --- depth


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "fits"),
    [
        (nested(31), True),
        (nested(31, {"SS": ["x"]}), True),
        (nested(31, {"L": []}), True),
        (nested(32), False),
        (nested(31, {"L": [{"S": "x"}]}), False),
        (nested(33), False),
        (nested(200), False),
    ],
)
@fact("values.11", "values.14", "values.19", "values.20")
def test_values_have_at_most_32_levels(client: Any, standing: str, value: Item, fits: bool) -> None:
    put = {"TableName": standing, "Item": item(1, v=value)}
    update = {
        "TableName": standing,
        "Key": item(1),
        "UpdateExpression": "SET v = :v",
        "ExpressionAttributeValues": {":v": value},
    }
    if not fits:
        assert code_and_text(refusal(client, "PutItem", put)) == (VE, TOO_DEEP)
        assert code_and_text(refusal(client, "UpdateItem", update)) == (VE, TOO_DEEP)
        return
    for operation, request in (("PutItem", put), ("UpdateItem", update)):
        assert call(client, operation, request) == {}
        assert client.get_item(TableName=standing, Key=item(1))["Item"] == item(1, v=value)


@fact("values.21")
def test_an_update_cannot_create_deeper_values(client: Any, standing: str) -> None:
    client.put_item(TableName=standing, Item=item(1, v={"M": {}}))
    for containers, fits in ((30, True), (31, False)):
        request = {
            "TableName": standing,
            "Key": item(1),
            "UpdateExpression": "SET v.w = :v",
            "ExpressionAttributeValues": {":v": nested(containers)},
        }
        if fits:
            assert call(client, "UpdateItem", request) == {}
        else:
            assert code_and_text(refusal(client, "UpdateItem", request))[0] == VE
    assert client.get_item(TableName=standing, Key=item(1))["Item"] == item(1, v={"M": {"w": nested(30)}})


# --- numbers


NINES = "9.9999999999999999999999999999999999999E125"  # 38 digits


@pytest.mark.slow
@fact("values.30", "values.33", "values.34", "values.35", "values.39", "values.40", "values.43")
@pytest.mark.parametrize(
    ("given", "canonical"),
    [
        ("+1.50", "1.5"),
        ("1.5E2", "150"),
        ("1.5e+2", "150"),
        ("1e-3", "0.001"),
        ("0012", "12"),
        ("-１٢.5", "-12.5"),
        ("-0", "0"),
        ("-0.0E5", "0"),
        ("0E125", "0"),
        (".5", "0.5"),
        ("-.5", "-0.5"),
        ("5.", "5"),
        ("1E125", "1" + "0" * 125),
        ("1E-130", "0." + "0" * 129 + "1"),
        ("-1E-130", "-0." + "0" * 129 + "1"),
        (NINES, "9" * 38 + "0" * 88),
        ("-" + NINES, "-" + "9" * 38 + "0" * 88),
        ("1." + "2" * 37 + "E-92", "0." + "0" * 91 + "1" + "2" * 37),
        ("9" * 38, "9" * 38),
        ("1" + "0" * 100, "1" + "0" * 100),
        ("000" + "1" * 38 + ".000", "1" * 38),
        ("0.000" + "1" * 38 + "000", "0.000" + "1" * 38),
    ],
)
def test_numbers_are_returned_in_canonical_form(
    client: Any, standing: str, given: str, canonical: str
) -> None:
    client.put_item(TableName=standing, Item=item(1, n={"N": given}, ns={"NS": [given]}))
    found = client.get_item(TableName=standing, Key=item(1))["Item"]
    assert (found["n"], found["ns"]) == ({"N": canonical}, {"NS": [canonical]})


TINY = "0." + "0" * 129 + "1"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("left", "operator", "right", "result"),
    [
        pytest.param("0.1", "+", "0.2", "0.3", marks=fact("values.36")),
        pytest.param("1", "-", "1.000", "0", marks=fact("values.36")),
        pytest.param("9" * 38, "+", "1", "1" + "0" * 38, marks=fact("values.36")),
        pytest.param("1" + "0" * 37, "+", "1", "1" + "0" * 36 + "1", marks=fact("values.36")),
        pytest.param(
            "0." + "0" * 37 + "1", "-", "0." + "0" * 37 + "2", "-0." + "0" * 37 + "1", marks=fact("values.36")
        ),
        pytest.param(TINY, "-", TINY, "0", marks=fact("values.36")),
        pytest.param("9E125", "+", "1E125", OVERFLOW, marks=fact("values.37")),
        pytest.param("-9E125", "-", "1E125", OVERFLOW, marks=fact("values.37")),
        pytest.param("8" * 38 + "E88", "+", "8" * 38 + "E88", OVERFLOW, marks=fact("values.37")),
        pytest.param("1" + "0" * 38, "+", "1", OVERFLOW, marks=fact("values.38")),
        pytest.param("1E125", "+", "1E-130", OVERFLOW, marks=fact("values.38")),
        pytest.param("1" * 38, "-", "0.1", OVERFLOW, marks=fact("values.38")),
    ],
)
def test_arithmetic_is_exact_or_refused(
    client: Any, standing: str, left: str, operator: str, right: str, result: str
) -> None:
    key = {"TableName": standing, "Key": item(1)}
    for update in (f"SET n = n {operator} :d", *(["ADD n :d"] if operator == "+" else [])):
        client.put_item(TableName=standing, Item=item(1, n={"N": left}))
        before = call(client, "GetItem", key)
        request = {
            **key,
            "UpdateExpression": update,
            "ExpressionAttributeValues": {":d": {"N": right}},
            "ReturnValues": "UPDATED_NEW",
        }
        if result[0] in "-0123456789":
            assert call(client, "UpdateItem", request) == {"Attributes": {"n": {"N": result}}}
            continue
        code, text = code_and_text(refusal(client, "UpdateItem", request))
        assert code == VE
        assert text == result
        assert call(client, "GetItem", key) == before
