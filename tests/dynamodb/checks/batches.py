"""The order of checks of BatchGetItem and BatchWriteItem."""

from dynamodb.checks import Check, Order
from dynamodb.checks.common import BAD_CAPACITY, LARGE, wrong_type
from dynamodb.support.calls import EMPTY_VALUE, MISMATCH, MIXED, NOT_FOUND, RNF, TABLE, E, item

TABLES = "RequestItems"
BATCH_GET = [
    wrong_type(f"{TABLES}.{TABLE}.ConsistentRead", "Boolean"),
    BAD_CAPACITY,
    Check(
        "counts",
        {f"{TABLES}.{TABLE}.Keys": [item(0)] * 101},
        f"{E}Value at 'RequestItems.{TABLE}.member.Keys' failed to satisfy constraint:"
        " Member must have length less than or equal to 100",
    ),
    Check(
        "mixing",
        {f"{TABLES}.{TABLE}.AttributesToGet": ["a"]},
        MIXED.format("AttributesToGet", "ProjectionExpression"),
        {f"{TABLES}.{TABLE}.ProjectionExpression": "a"},
    ),
    Check(
        "names",
        {f"{TABLES}.{TABLE}.ExpressionAttributeNames": {}},
        "ExpressionAttributeNames must not be empty",
        {f"{TABLES}.{TABLE}.ProjectionExpression": "a"},
    ),
    Check("values", {f"{TABLES}.{TABLE}.Keys": [item(0), {"pk": {}}]}, EMPTY_VALUE),
    Check(
        "projection",
        {f"{TABLES}.{TABLE}.ProjectionExpression": "a,"},
        'Invalid ProjectionExpression: Syntax error; token: "<EOF>", near: ","',
    ),
    Check(
        "duplicates",
        {f"{TABLES}.{TABLE}.Keys": [item(0)] * 2},
        "Provided list of item keys contains duplicates",
    ),
    Check("table", {f"{TABLES}.no-such.Keys": [item(0)]}, NOT_FOUND, code=RNF),
    Check("schema", {f"{TABLES}.{TABLE}.Keys": [{"pk": {"S": "a"}}]}, MISMATCH),
]
BATCH_WRITE = [
    wrong_type("ReturnItemCollectionMetrics"),
    BAD_CAPACITY,
    Check(
        "counts",
        {f"{TABLES}.other": [{"DeleteRequest": {"Key": item(sk)}} for sk in range(25)]},
        "Too many items requested for the BatchWriteItem call",
    ),
    Check("values", {f"{TABLES}.{TABLE}.0.PutRequest.Item.a": {}}, EMPTY_VALUE),
    Check(
        "item's size",
        {f"{TABLES}.{TABLE}.1.PutRequest.Item.large": LARGE},
        "Item size has exceeded the maximum allowed size",
    ),
    Check(
        "duplicates",
        {f"{TABLES}.{TABLE}.2.DeleteRequest.Key": item(0)},
        "Provided list of item keys contains duplicates",
    ),
    Check("table", {f"{TABLES}.no-such": [{"DeleteRequest": {"Key": item(0)}}]}, NOT_FOUND, code=RNF),
    Check("schema", {f"{TABLES}.{TABLE}.3.DeleteRequest.Key": {}}, MISMATCH),
]

GET_ONE = {TABLES: {TABLE: {"Keys": [item(0)]}}}
WRITES = [
    {"PutRequest": {"Item": item(0)}},
    {"PutRequest": {"Item": item(1)}},
    {"DeleteRequest": {"Key": item(2)}},
    {"DeleteRequest": {"Key": item(3)}},
]
ORDERS = (
    Order("BatchGetItem", GET_ONE, BATCH_GET, ("batches.19",)),
    Order("BatchWriteItem", {TABLES: {TABLE: WRITES}}, BATCH_WRITE, ("batches.48",)),
)
