"""The order of checks of PutItem, GetItem, DeleteItem and UpdateItem."""

from dynamodb.checks import Check, Order
from dynamodb.checks.common import (
    BAD_CAPACITY,
    BAD_TABLE_NAME,
    LARGE,
    NO_TABLE,
    mixed,
    names,
    texts,
    unused,
    useless_names,
    values,
    wrong_type,
)
from dynamodb.support.calls import EMPTY_KEY, EMPTY_VALUE, MISMATCH, TABLE, E, P, item

OLD_OR_NONE = "ReturnValues can only be ALL_OLD or NONE"
LONG_KEY = f"{P}Size of hashkey has exceeded the maximum size limit of2048 bytes"
TOO_LARGE = "Item size to update has exceeded the maximum allowed size"

CONDITION = {"ConditionExpression": "attribute_exists(a)"}
CONDITION_TEXTS = texts("ConditionExpression", "attribute_exists(status)")
UPDATE_TEXTS = texts("UpdateExpression", "REMOVE status")
BOTH_TEXTS = [
    UPDATE_TEXTS[0],
    CONDITION_TEXTS[0],
    UPDATE_TEXTS[1],
    CONDITION_TEXTS[1],
    *UPDATE_TEXTS[2:],
    *CONDITION_TEXTS[2:],
]
NO_PLACEHOLDERS = {"ExpressionAttributeNames": None, "ExpressionAttributeValues": None}
TYPES_OF_WRITE = wrong_type("ReturnItemCollectionMetrics")
HALF = {"SS": ["x" * 204_800]}
INVALID_EXPECTED = Check(
    "Expected",
    {"Expected.a": {"Exists": True}, "ConditionExpression": None, **NO_PLACEHOLDERS},
    f"{P}Value must be provided when Exists is true for Attribute: a",
)
KEY_CHECKS = [
    Check("schema", {"Key.extra": {"S": "x"}}, MISMATCH),
    Check("empty key", {"Key.pk": {"S": ""}}, EMPTY_KEY),
]
CONDITION_FALSE = Check(
    "condition", CONDITION, "The conditional request failed", code="ConditionalCheckFailedException"
)

PUT = [
    TYPES_OF_WRITE,
    BAD_TABLE_NAME,
    BAD_CAPACITY,
    Check(
        "NULL", {"Item.null": {"NULL": False}}, f"{P}Null attribute value types must have the value of true"
    ),
    Check("values", {"Item.empty": {}}, EMPTY_VALUE),
    Check("mixing", {"Expected.a": {"Exists": False}}, mixed, CONDITION),
    useless_names("ConditionExpression"),
    *names(CONDITION),
    *values(CONDITION),
    *CONDITION_TEXTS,
    *unused(CONDITION),
    Check("returned", {"ReturnValues": "ALL_NEW"}, OLD_OR_NONE),
    INVALID_EXPECTED,
    NO_TABLE,
    Check("item's size", {"Item.large": LARGE}, "Item size has exceeded the maximum allowed size"),
    Check("key is there", {"Item.sk": None}, f"{P}Missing the key sk in the item"),
    Check("key's type", {"Item.pk": {"N": "1"}}, f"{P}Type mismatch for key pk expected: S actual: N"),
    Check("empty key", {"Item.pk": {"S": ""}}, EMPTY_KEY),
    Check("key's size", {"Item.pk": {"S": "x" * 2049}}, LONG_KEY),
    Check(
        "index key's type",
        {"Item.x": {"N": "1"}},
        f"{P}Type mismatch for Index Key x Expected: S Actual: N IndexName: gsi",
    ),
    CONDITION_FALSE,
]
PROJECTION = {"ProjectionExpression": "a"}
GET = [
    wrong_type("ConsistentRead", "Boolean"),
    BAD_CAPACITY,
    Check("mixing", {"AttributesToGet": ["a"]}, mixed, PROJECTION),
    useless_names("ProjectionExpression"),
    *names(PROJECTION),
    Check("key's values", {"Key.sk": {}}, EMPTY_VALUE),
    *texts("ProjectionExpression", "a, status"),
    unused(PROJECTION)[0],
    NO_TABLE,
    *KEY_CHECKS,
    Check("key's size", {"Key.pk": {"S": "x" * 2049}}, LONG_KEY),
]
DELETE = [
    TYPES_OF_WRITE,
    BAD_TABLE_NAME,
    BAD_CAPACITY,
    Check("mixing", {"Expected.a": {"Exists": False}}, mixed, CONDITION),
    Check("key's values", {"Key.sk": {}}, EMPTY_VALUE),
    *CONDITION_TEXTS,
    *unused(CONDITION),
    Check("returned", {"ReturnValues": "UPDATED_NEW"}, OLD_OR_NONE),
    NO_TABLE,
    *KEY_CHECKS,
    CONDITION_FALSE,
]
UPDATE = [
    TYPES_OF_WRITE,
    BAD_TABLE_NAME,
    Check("constraints", BAD_CAPACITY.error, str(BAD_CAPACITY.text).removeprefix(E)),
    Check("mixing", {"AttributeUpdates.a": {"Action": "DELETE"}}, mixed, {"UpdateExpression": "REMOVE a"}),
    Check("key's values", {"Key.sk": {}}, EMPTY_VALUE),
    Check(
        "AttributeUpdates",
        {
            "AttributeUpdates.a": {"Action": "PUT"},
            "UpdateExpression": None,
            "ConditionExpression": None,
            **NO_PLACEHOLDERS,
        },
        f"{P}Only DELETE action is allowed when no attribute value is specified",
    ),
    useless_names("UpdateExpression", "ConditionExpression"),
    *names(CONDITION),
    *values(CONDITION),
    *BOTH_TEXTS,
    *unused(CONDITION),
    NO_TABLE,
    *KEY_CHECKS,
    # Each of these errors of the update has the next one too.
    Check(
        "updated keys",
        {"UpdateExpression": "REMOVE pk SET y = :large", "ExpressionAttributeValues.:large": LARGE},
        f"{P}Cannot update attribute pk. This attribute is part of the key",
    ),
    Check(
        "size of the values",
        {"UpdateExpression": "SET y = :large, a = b", "ExpressionAttributeValues.:large": LARGE},
        TOO_LARGE,
    ),
    CONDITION_FALSE,
    Check(
        "missing attribute",
        {
            "UpdateExpression": "SET a = b ADD c :half, d :half",
            "ExpressionAttributeValues.:half": HALF,
        },
        "The provided expression refers to an attribute that does not exist in the item",
    ),
    Check(
        "size of the item",
        {
            "UpdateExpression": "SET x = :n ADD c :half, d :half",
            "ExpressionAttributeValues.:half": HALF,
            "ExpressionAttributeValues.:n": {"N": "1"},
        },
        TOO_LARGE,
    ),
    Check(
        "index key's type",
        {"UpdateExpression": "SET x = :n", "ExpressionAttributeValues.:n": {"N": "1"}},
        f"{P}Type mismatch for Index Key x Expected: S Actual: N IndexName: gsi",
    ),
]

ONE_ITEM = {"TableName": TABLE, "Item": item(0)}
ONE_KEY = {"TableName": TABLE, "Key": item(0)}
ORDER_OF_EXPRESSIONS = ("expressions.123", "expressions.124", "expressions.125", "expressions.127")
ORDERS = (
    Order("PutItem", ONE_ITEM, PUT, ("items.40",), "indexed"),
    Order("GetItem", ONE_KEY, GET, ("items.43",)),
    Order("DeleteItem", ONE_KEY, DELETE, ("items.44",)),
    Order("UpdateItem", ONE_KEY, UPDATE, ("items.46", *ORDER_OF_EXPRESSIONS), "indexed"),
)
