"""The order of checks of TransactWriteItems and TransactGetItems.

The actions are checked one after the other, each with the checks of the single operation.
"""

from typing import Any

from dynamodb.checks import Check, Order, within
from dynamodb.checks.common import (
    BAD_CAPACITY,
    LARGE,
    names,
    texts,
    unused,
    values,
    wrong_type,
)
from dynamodb.checks.items import BOTH_TEXTS, CONDITION, CONDITION_TEXTS, PROJECTION
from dynamodb.support.calls import EMPTY_KEY, EMPTY_VALUE, NOT_FOUND, RNF, TABLE, E, item

FIRST, SECOND, THIRD = (f"TransactItems.{position}" for position in range(3))
TWICE = "Transaction request cannot include multiple operations on one item"


def cancelled(error: dict[str, Any], code: str) -> Check:
    """Return the check of keys and conditions, whose errors are reasons why the transaction is cancelled."""
    text = (
        f"Transaction cancelled, please refer cancellation reasons for specific reasons [None, None, {code}]"
    )
    return Check(code, error, text, code="TransactionCanceledException")


WRITE = [
    wrong_type("ReturnItemCollectionMetrics"),
    Check(
        "token",
        {"ClientRequestToken": "x" * 37},
        f"{E}Value at 'ClientRequestToken' failed to satisfy constraint:"
        " Member must have length less than or equal to 36",
    ),
    BAD_CAPACITY,
    *within(
        f"{FIRST}.Put",
        Check("values", {"Item.empty": {}}, EMPTY_VALUE),
        *names(CONDITION),
        *values(CONDITION),
        *CONDITION_TEXTS,
        *unused(CONDITION),
        Check("size", {"Item.large": LARGE}, "Item size has exceeded the maximum allowed size"),
    ),
    *within(
        f"{SECOND}.Update",
        Check("key's values", {"Key.sk": {}}, EMPTY_VALUE),
        *names(CONDITION),
        *values(CONDITION),
        *BOTH_TEXTS,
        *unused(CONDITION),
    ),
    Check("items", {f"{SECOND}.Update.Key": item(0)}, TWICE),
    Check("table", {f"{THIRD}.ConditionCheck.TableName": "no.such"}, NOT_FOUND, code=RNF),
    Check("empty key", {f"{THIRD}.ConditionCheck.Key.pk": {"S": ""}}, EMPTY_KEY),
    cancelled(
        {f"{THIRD}.ConditionCheck.ConditionExpression": "attribute_exists(a)"}, "ConditionalCheckFailed"
    ),
]
GET = [
    wrong_type(f"{THIRD}.Get.ProjectionExpression"),
    BAD_CAPACITY,
    *(
        check
        for action in (FIRST, SECOND)
        for check in within(
            f"{action}.Get",
            *names(PROJECTION),
            Check("key's values", {"Key.sk": {}}, EMPTY_VALUE),
            *texts("ProjectionExpression", "a, status"),
            unused(PROJECTION)[0],
        )
    ),
    Check("items", {f"{SECOND}.Get.Key": item(0)}, TWICE),
    Check("table", {f"{THIRD}.Get.TableName": "no.such"}, NOT_FOUND, code=RNF),
    cancelled({f"{THIRD}.Get.Key": {}}, "ValidationError"),
]

WRITES = [
    {"Put": {"TableName": TABLE, "Item": item(0)}},
    {"Update": {"TableName": TABLE, "Key": item(1), "UpdateExpression": "REMOVE a"}},
    {
        "ConditionCheck": {
            "TableName": TABLE,
            "Key": item(2),
            "ConditionExpression": "attribute_not_exists(a)",
        }
    },
]
GETS = [{"Get": {"TableName": TABLE, "Key": item(sk)}} for sk in range(3)]
ORDERS = (
    Order("TransactWriteItems", {"TransactItems": WRITES}, WRITE, ("transactions.18", "transactions.19")),
    Order("TransactGetItems", {"TransactItems": GETS}, GET, ("transactions.73", "transactions.75")),
)
