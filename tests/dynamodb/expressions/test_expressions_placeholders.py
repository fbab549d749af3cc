"""ExpressionAttributeNames and ExpressionAttributeValues: their errors, and the order of the checks."""

from typing import Any

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import MIXED, SEVERAL_TYPES, VE, Item, P, call, code_and_text, item, refusal
from dynamodb.support.expressions import CONDITION, FILTER, KEYS, PROJECTION, UPDATE

NAMES = "ExpressionAttributeNames"
VALUES = "ExpressionAttributeValues"
KEY = item(1)
V: Item = {":v": {"S": "a"}}
N = {"#a": "a"}
WITHOUT = "can only be specified when using expressions"
BAD_NAME = f'{NAMES} contains invalid key: Syntax error; key: "{{}}"'
BAD_VALUE = f'{VALUES} contains invalid key: Syntax error; key: "{{}}"'
UNUSED_NAMES = f"Value provided in {NAMES} unused in expressions: keys: {{{{{{}}}}}}"
UNUSED_VALUES = f"Value provided in {VALUES} unused in expressions: keys: {{{{{{}}}}}}"
BY_KEY = {KEYS: "pk = :pk", VALUES: {":pk": {"S": "a"}}}


def deep(levels: int) -> Item:
    value: Item = {"S": "a"}
    for _ in range(levels - 1):
        value = {"L": [value]}
    return value


REFUSED: list[Any] = [
    pytest.param("GetItem", {PROJECTION: "a", NAMES: {}}, f"{NAMES} must not be empty", marks=fact("expressions.110")),
    pytest.param("Scan", {FILTER: "a = b", NAMES: {}}, f"{NAMES} must not be empty", marks=fact("expressions.110")),
    pytest.param("DeleteItem", {CONDITION: "a = b", VALUES: {}}, f"{VALUES} must not be empty", marks=fact("expressions.111")),
    *(
        pytest.param(operation, {NAMES: given}, f"{NAMES} {WITHOUT}", marks=fact("expressions.112"))
        for operation in ("PutItem", "GetItem", "UpdateItem", "DeleteItem", "Query", "Scan")
        for given in (N, {})
    ),
    *(
        pytest.param(operation, {VALUES: V}, f"{VALUES} {WITHOUT}", marks=fact("expressions.113"))
        for operation in ("PutItem", "DeleteItem", "UpdateItem", "Query", "Scan")
    ),
    pytest.param("Scan", {PROJECTION: "a", VALUES: V}, f"{VALUES} {WITHOUT}", marks=fact("expressions.113")),
    *(
        pytest.param("GetItem", {PROJECTION: "a", NAMES: {key: "a"}}, BAD_NAME.format(key), marks=fact("expressions.114"))
        for key in ("a", "#", "#a-b", "##a", ":a", "#a ", "#é", "")
    ),
    *(
        pytest.param("DeleteItem", {CONDITION: "a = b", VALUES: {key: V[":v"]}}, BAD_VALUE.format(key), marks=fact("expressions.115"))
        for key in ("v", ":", ":a-b", "::a", "#a", ":a.b", "")
    ),
    pytest.param(
        "DeleteItem", {CONDITION: "a = :v", VALUES: {":v": {"S": "a", "N": "1"}}},
        SEVERAL_TYPES, marks=fact("expressions.117"),
    ),
    pytest.param(
        "UpdateItem", {UPDATE: "SET a = :v", VALUES: {":v": {"SS": []}}},
        f"{P}An string set  may not be empty", marks=fact("expressions.117"),
    ),
    pytest.param(
        "Scan", {FILTER: "a = :v AND b = :n", VALUES: {**V, ":n": {"N": "x"}}},
        "The parameter cannot be converted to a numeric value: x",
        marks=fact("expressions.117"),
    ),
    pytest.param(
        "UpdateItem", {UPDATE: "SET a = :v", VALUES: {":v": deep(33)}},
        "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit",
        marks=fact("expressions.117", "expressions.129"),
    ),
    pytest.param("GetItem", {PROJECTION: "#a", NAMES: {"#c": "c", "#a": "a", "#b": "b"}}, UNUSED_NAMES.format("#c, #b"), marks=fact("expressions.118")),
    pytest.param("Scan", {FILTER: "a = :v", NAMES: N, VALUES: V}, UNUSED_NAMES.format("#a"), marks=fact("expressions.118")),
    pytest.param("PutItem", {CONDITION: "a = :v", VALUES: {":b": V[":v"], **V, ":a": V[":v"]}}, UNUSED_VALUES.format(":b, :a"), marks=fact("expressions.119")),
    pytest.param("Query", {**BY_KEY, VALUES: {":pk": {"S": "a"}, **V}}, UNUSED_VALUES.format(":v"), marks=fact("expressions.119")),
    pytest.param(
        "PutItem", {CONDITION: "a = :v", "Expected": {"a": {"Exists": False}}}, MIXED.format("Expected", CONDITION),
        marks=fact("expressions.121"),
    ),
    pytest.param(
        "UpdateItem", {UPDATE: "x", "Expected": {"a": {"Exists": False}}, "ConditionalOperator": "OR"},
        MIXED.format("Expected, ConditionalOperator", UPDATE), marks=fact("expressions.121", "expressions.122"),
    ),
    pytest.param(
        "UpdateItem", {CONDITION: "x", UPDATE: "x", "AttributeUpdates": {"a": {"Action": "DELETE"}}, "Expected": {}},
        MIXED.format("AttributeUpdates, Expected", f"{UPDATE}, {CONDITION}"), marks=fact("expressions.122"),
    ),
    pytest.param(
        "Scan", {FILTER: "a = b", "AttributesToGet": ["a"]}, MIXED.format("AttributesToGet", FILTER),
        marks=fact("expressions.121"),
    ),
    pytest.param(
        "Query",
        {KEYS: "pk = :v", "KeyConditions": {"pk": {"ComparisonOperator": "EQ", "AttributeValueList": [{"S": "a"}]}}},
        MIXED.format("KeyConditions", KEYS), marks=fact("expressions.121"),
    ),
]  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize(("operation", "members", "reported"), REFUSED)
def test_invalid_placeholders_are_refused(
    client: Any, standing: str, operation: str, members: dict[str, Any], reported: str
) -> None:
    made: dict[str, Any] = {"TableName": standing, **members}
    if operation in ("GetItem", "UpdateItem", "DeleteItem"):
        made["Key"] = KEY
    if operation == "PutItem":
        made["Item"] = KEY
    assert code_and_text(refusal(client, operation, made)) == (VE, reported)


@fact("expressions.116")
@pytest.mark.parametrize("name", ["", "a" * 65_536])
def test_a_placeholder_must_stand_for_a_valid_name(client: Any, standing: str, name: str) -> None:
    made = {"TableName": standing, "Key": item(404), PROJECTION: "#a", NAMES: {"#a": name}}
    code, reported = code_and_text(refusal(client, "GetItem", made))
    assert (code, reported.startswith(f"{NAMES} contains invalid value: ")) == (VE, True)
    assert ("65535" if name else "Empty attribute name") in reported
    assert call(client, "GetItem", {**made, NAMES: {"#a": "a" * 65_535}}) == {}


@fact("expressions.120")
def test_a_placeholder_may_be_used_by_any_expression_of_the_request(client: Any, standing: str) -> None:
    client.put_item(TableName=standing, Item=item(1, a={"S": "a"}, b={"N": "1"}))
    made = {
        "TableName": standing,
        KEYS: "#pk = :v",
        FILTER: "#a = :v",
        PROJECTION: "#b, #a",
        NAMES: {"#pk": "pk", "#a": "a", "#b": "b"},
        VALUES: V,
    }
    assert call(client, "Query", made)["Items"] == [{"a": {"S": "a"}, "b": {"N": "1"}}]


@fact("expressions.126")
def test_placeholders_have_up_to_255_bytes(client: Any, standing: str) -> None:
    for length, right in ((254, True), (255, False)):
        name, value = "#" + "n" * length, ":" + "v" * length
        read = {"TableName": standing, "Key": item(7), PROJECTION: name, NAMES: {name: "a"}}
        scan = {"TableName": standing, FILTER: f"a = {value}", VALUES: {value: {"S": "a"}}}
        if right:
            assert call(client, "GetItem", read) == {}
            call(client, "Scan", scan)
        else:
            assert code_and_text(refusal(client, "GetItem", read))[0] == VE
            assert code_and_text(refusal(client, "Scan", scan))[0] == VE


@fact("expressions.128")
def test_names_and_values_together_have_up_to_two_megabytes(client: Any, standing: str) -> None:
    def scan(sizes: list[int]) -> dict[str, Any]:
        values = {f":{i}": {"S": "x" * size} for i, size in enumerate(sizes)}
        text = " OR ".join(f"a = {placeholder}" for placeholder in values)
        return {"TableName": standing, FILTER: text, VALUES: values}

    call(client, "Scan", scan([390_000] * 5))
    assert code_and_text(refusal(client, "Scan", scan([390_000] * 6)))[0] == VE
