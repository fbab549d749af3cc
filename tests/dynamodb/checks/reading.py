"""The order of checks of Query and Scan."""

from dynamodb.checks import Check, Order
from dynamodb.checks.common import (
    BAD_TABLE_NAME,
    NO_TABLE,
    mixed,
    names,
    texts,
    unused,
    useless_names,
    values,
    wrong_type,
)
from dynamodb.support.calls import EMPTY_KEY, EMPTY_VALUE, TABLE, E, P

TYPES = wrong_type("ConsistentRead", "Boolean")
NO_KEY_CONDITION = {"KeyConditionExpression": None, "ExpressionAttributeValues": None}
KEY_CONDITION = {"KeyConditionExpression": "pk = :pk"}
QUERY_EXPRESSIONS = ("KeyConditionExpression", "FilterExpression", "ProjectionExpression")
START = {"ExclusiveStartKey.pk": {"S": "a"}, "ExclusiveStartKey.sk": {"N": "0"}}
FILTER = {"FilterExpression": "attribute_exists(a)"}
TWICE = f"{P}Duplicate value in attribute name: a"
SELECT = "Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES"
BAD_SELECT = (
    f"{E}Value 'X' at 'select' failed to satisfy constraint: Member must satisfy enum value set:"
    " [SPECIFIC_ATTRIBUTES, COUNT, ALL_ATTRIBUTES, ALL_PROJECTED_ATTRIBUTES]"
)
INVALID_START = "The provided starting key is invalid"
LIMIT = Check(
    "limit",
    {"Limit": 0},
    f"{E}Value at 'Limit' failed to satisfy constraint: Member must have value greater than or equal to 1",
)
NO_INDEX = "The table does not have the specified index: idx"
QUERY = [
    TYPES,
    BAD_TABLE_NAME,
    Check("constraints", {"Select": "X"}, BAD_SELECT),
    LIMIT,
    Check("mixing", {"QueryFilter.a": {"ComparisonOperator": "NULL"}}, mixed, KEY_CONDITION),
    useless_names(*QUERY_EXPRESSIONS, "ExpressionAttributeValues"),
    *names(KEY_CONDITION),
    *values(KEY_CONDITION),
    Check(
        "names twice",
        {"AttributesToGet": ["a", "a"], **dict.fromkeys(QUERY_EXPRESSIONS), **NO_KEY_CONDITION},
        TWICE,
    ),
    Check("start's values", {"ExclusiveStartKey.x": {}}, f"{INVALID_START}: {EMPTY_VALUE}", START),
    *texts("FilterExpression", "attribute_exists(status)"),
    *texts("ProjectionExpression", "a, status")[2:],
    *unused(KEY_CONDITION),
    Check("select", {"Select": "SPECIFIC_ATTRIBUTES"}, SELECT),
    Check(
        "key condition is there",
        NO_KEY_CONDITION,
        "Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.",
    ),
    # Unused placeholders are reported only if all expressions are valid, and of two invalid expressions the key condition is
    # reported, though it is checked later if the others are valid. So these are not combined.
    Check(
        "key condition's text",
        {
            "KeyConditionExpression": "pk = :pk OR pk = :pk",
            "FilterExpression": None,
            "ProjectionExpression": None,
            "ExpressionAttributeNames": None,
            "ExpressionAttributeValues": None,
        },
        "Invalid KeyConditionExpression: Invalid operator used in KeyConditionExpression",
    ),
    NO_TABLE,
    Check("index", {"IndexName": "idx"}, NO_INDEX),
    Check(
        "partition key's type",
        {"KeyConditionExpression": "pk > :pk", "ExpressionAttributeValues.:pk": {"N": "1"}},
        f"{P}Condition parameter type does not match schema type",
    ),
    Check(
        "partition key's operator",
        {"KeyConditionExpression": "pk > :pk"},
        "Query key condition not supported",
    ),
    Check("start", {"ExclusiveStartKey.more": {"S": "x"}}, INVALID_START, START),
    Check(
        "key condition",
        {"KeyConditionExpression": "pk = :pk AND x = :pk"},
        "Query condition missed key schema element: sk",
    ),
    Check("empty key", {"ExpressionAttributeValues.:pk": {"S": ""}}, EMPTY_KEY),
    Check(
        "filter",
        {"FilterExpression": "attribute_exists(sk)"},
        "Filter Expression can only contain non-primary key attributes: Primary key attribute: sk",
    ),
]
SCAN = [
    TYPES,
    BAD_TABLE_NAME,
    Check("constraints", {"Select": "X"}, BAD_SELECT),
    LIMIT,
    Check("mixing", {"ScanFilter.a": {"ComparisonOperator": "NULL"}}, mixed, FILTER),
    useless_names("FilterExpression", "ProjectionExpression"),
    *names(FILTER),
    *values(FILTER),
    Check(
        "names twice",
        {"AttributesToGet": ["a", "a"], "FilterExpression": None, "ProjectionExpression": None},
        TWICE,
    ),
    Check("start's values", {"ExclusiveStartKey.x": {}}, f"{INVALID_START}: {EMPTY_VALUE}", START),
    *texts("FilterExpression", "attribute_exists(status)"),
    *texts("ProjectionExpression", "a, status")[2:],
    *unused(FILTER),
    Check("select", {"Select": "SPECIFIC_ATTRIBUTES"}, SELECT),
    Check(
        "segments",
        {"Segment": 0},
        "The TotalSegments parameter is required but was not present in the request when Segment parameter is present",
    ),
    NO_TABLE,
    Check("index", {"IndexName": "idx"}, NO_INDEX),
    Check("start", {"ExclusiveStartKey.more": {"S": "x"}}, INVALID_START, START),
]

# Checks of a global index, which come after those of the table.
OF_INDEX = [
    NO_TABLE,
    Check("index", {"IndexName": "idx"}, NO_INDEX),
    Check(
        "consistency",
        {"ConsistentRead": True},
        "Consistent reads are not supported on global secondary indexes",
    ),
    Check(
        "Select",
        {"Select": "ALL_ATTRIBUTES"},
        f"{P}Select type ALL_ATTRIBUTES is not supported for global secondary index gsi"
        " because its projection type is not ALL",
    ),
    Check(
        "projection",
        {"ProjectionExpression": "a", "Select": None},
        f"{P}Global secondary index gsi does not project [a]",
    ),
]
QUERY_OF_INDEX = [
    *OF_INDEX,
    Check("partition key", {"KeyConditionExpression": "x > :x"}, "Query key condition not supported"),
    Check("start", {"ExclusiveStartKey": {"x": {"S": "a"}}}, INVALID_START),
    Check(
        "filter",
        {"FilterExpression": "attribute_exists(x)"},
        "Filter Expression can only contain non-primary key attributes: Primary key attribute: x",
    ),
]
SCAN_OF_INDEX = [*OF_INDEX, Check("start", {"ExclusiveStartKey": {"x": {"S": "a"}}}, INVALID_START)]

BY_KEY = {"TableName": TABLE, **KEY_CONDITION, "ExpressionAttributeValues": {":pk": {"S": "a"}}}
INDEX = {"TableName": TABLE, "IndexName": "gsi"}
BY_INDEX_KEY = {**INDEX, "KeyConditionExpression": "x = :x", "ExpressionAttributeValues": {":x": {"S": "a"}}}
ORDERS = (
    Order("Query", BY_KEY, QUERY, ("reading.50",)),
    Order("Query", BY_INDEX_KEY, QUERY_OF_INDEX, ("reading.50",), "indexed"),
    Order("Scan", {"TableName": TABLE}, SCAN, ("reading.51",)),
    Order("Scan", INDEX, SCAN_OF_INDEX, ("reading.51",), "indexed"),
)
