"""Errors of expressions and legacy parameters whose newer text differs in more than the prefix."""

from typing import Any

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import VE, E, P, item, refusal
from dynamodb.support.expressions import CONDITION, FILTER, KEYS, UPDATE

NAMES = "ExpressionAttributeNames"
VALUES = "ExpressionAttributeValues"
ONE = {"N": "1"}
KEY = {"Key": item(1)}
LONG = "n" * 255
LONG_KEY = "contains invalid key: The expression attribute map contains a key that is too long; size of key:"
SIZE = "Invalid ConditionExpression: Expression size has exceeded the maximum allowed size;"
OPERATOR = "Invalid operator used in KeyConditionExpression"
NOT_INDEXABLE = "Attempted conditional constraint is not an indexable operation"
OVERLAP = (
    "Invalid UpdateExpression: Two document paths overlap with each other;"
    " must remove or rewrite one of these paths; path one: {}, path two: {}"
)


def row(held: str, operation: str, members: dict[str, Any], newer_text: str, older_text: str) -> Any:
    return pytest.param(operation, members, newer_text, older_text, marks=fact(held), id=held)


ROWS = [
    *(row("expressions.64", write, {**members, CONDITION: "a" * 4097}, E + SIZE, f"{SIZE} expression size: 4097")
      for write, members in (("PutItem", {"Item": item(1)}), ("UpdateItem", KEY), ("DeleteItem", KEY))),
    row("expressions.93", "UpdateItem", {**KEY, UPDATE: "REMOVE a, a.b"},
        E + OVERLAP.format("[a]", "[a, b]"), OVERLAP.format("[a, b]", "[a]")),
    row("expressions.126", "Scan", {FILTER: "a = b", VALUES: {f":{LONG}": ONE}},
        f"{VALUES} {LONG_KEY} 256", f'{VALUES} contains invalid key: The key is too long; key: ":{LONG}"'),
    row("expressions.126", "Scan", {FILTER: "a = b", NAMES: {f"#{LONG}-": "a"}},
        f"{NAMES} {LONG_KEY} 257", f'{NAMES} contains invalid key: Syntax error; key: "#{LONG}-"'),
    row("expressions.128", "UpdateItem", {**KEY, CONDITION: "a = :v", VALUES: {":v": {"S": "x" * 2**21}}},
        f"{E}{VALUES} exceeds max size", f"{NAMES} and {VALUES} exceed 2097152 bytes together"),
    row("expressions.245", "DeleteItem", {**KEY, "ConditionalOperator": "OR"},
        f"{E}ConditionalOperator cannot be used without Filter or Expected",
        "ConditionalOperator can only be used when Filter or Expected has two or more elements"),
    row("expressions.44", "Query", {KEYS: "pk <> :v", VALUES: {":v": ONE}},
        f"Invalid {KEYS}: {OPERATOR}", f"{OPERATOR}: <>"),
    row("expressions.270", "Query", {"KeyConditions": {"sk": {"ComparisonOperator": "NULL"}}},
        P + NOT_INDEXABLE, NOT_INDEXABLE),
]  # fmt: skip


@pytest.mark.parametrize(("operation", "members", "newer_text", "older_text"), ROWS)
def test_each_wording_has_its_own_text(
    client: Any, older: Any, operation: str, members: dict[str, Any], newer_text: str, older_text: str
) -> None:
    for caller, text in ((older, older_text), (client, newer_text)):
        error = refusal(caller, operation, {"TableName": "missing", **members}).response["Error"]
        assert (error["Code"], error["Message"]) == (VE, text)
