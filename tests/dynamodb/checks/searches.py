"""The order of checks of SearchVectors, for the index `vectors` with the HASH attribute h."""

from dynamodb.checks import Check, Order, joined
from dynamodb.checks.common import BAD_TABLE_NAME
from dynamodb.support.calls import NOT_FOUND, RNF, TABLE

CONDITION = "SearchConditionExpression"
NOT_SEARCHED = f"{CONDITION} must not contain any attributes that is not in SearchSchema. Invalid attribute: "
SEARCH = [
    BAD_TABLE_NAME,
    Check(
        "TopK",
        {"TopK": 101},
        "Provided TopK value '101' is out of valid range. The value must be between 1 and 100 inclusive",
    ),
    Check(
        "syntax",
        {f"{CONDITION}.end": " !"},
        f'Invalid {CONDITION}: Syntax error; token: "!", near: ":h !"',
    ),
    Check("table", {"TableName": "no.such"}, NOT_FOUND, code=RNF),
    Check("index", {"IndexName": "idx"}, "The table does not have the specified index: idx"),
    Check(
        "dimensions",
        {"SearchVector": [{"N": "1"}]},
        "Input search vector dimension 1 does not match vector index dimension 2",
    ),
    Check(
        "HASH",
        {f"{CONDITION}.hash": "h <> :h"},
        f"{CONDITION} must use = on the HASH attribute, not inside OR or NOT; HASH attribute: h",
    ),
    Check("attribute", {f"{CONDITION}.first": " AND x = :h"}, f"{NOT_SEARCHED}x"),
    Check("later attribute", {f"{CONDITION}.second": " AND y = :h"}, f"{NOT_SEARCHED}y"),
]
REQUEST = {
    "TableName": TABLE,
    "IndexName": "vectors",
    "SearchVector": [{"N": "1"}, {"N": "2"}],
    "TopK": 1,
    CONDITION: {"hash": "h = :h", "first": "", "second": "", "end": ""},
    "ExpressionAttributeValues": {":h": {"S": "a"}},
}
ORDERS = (Order("SearchVectors", REQUEST, SEARCH, ("vectors.26",), "searched", finish=joined(CONDITION)),)
