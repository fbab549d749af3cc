"""Checks that several operations on items make: constraints, expressions and their placeholders."""

from dynamodb.checks import Check, Request
from dynamodb.support.calls import EMPTY_VALUE, MIXED, NOT_FOUND, RNF, E

# In the order in which the service lists them.
LEGACY = (
    "AttributesToGet",
    "AttributeUpdates",
    "Expected",
    "ConditionalOperator",
    "KeyConditions",
    "QueryFilter",
    "ScanFilter",
)
EXPRESSIONS = (
    "UpdateExpression",
    "ConditionExpression",
    "ProjectionExpression",
    "FilterExpression",
    "KeyConditionExpression",
)
LARGE = {"S": "x" * 409_600}


def mixed(request: Request) -> str:
    legacy = ", ".join(name for name in LEGACY if name in request)
    expressions = ", ".join(name for name in EXPRESSIONS if name in request)
    return MIXED.format(legacy, expressions)


def wrong_type(member: str, expected: str = "String") -> Check:
    """Return the check of JSON types."""
    text = f"NUMBER_VALUE cannot be converted to {expected}"
    return Check("types", {member: 1}, text, code="SerializationException")


BAD_TABLE_NAME = Check(
    "table name",
    {"TableName": "a!b"},
    f"{E}Value 'a!b' at 'tableName' failed to satisfy constraint:"
    " Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+",
)
BAD_CAPACITY = Check(
    "constraints",
    {"ReturnConsumedCapacity": "X"},
    f"{E}Value 'X' at 'returnConsumedCapacity' failed to satisfy constraint:"
    " Member must satisfy enum value set: [INDEXES, TOTAL, NONE]",
)
NO_TABLE = Check("table", {"TableName": "no.such"}, NOT_FOUND, code=RNF)


def useless_names(*parameters: str) -> Check:
    """Return the check of names without an expression, which removes all expressions of the operation."""
    return Check(
        "names without expression",
        {"ExpressionAttributeNames.#a": "a", **dict.fromkeys(parameters)},
        "ExpressionAttributeNames can only be specified when using expressions",
    )


def names(needs: dict[str, str]) -> list[Check]:
    return [
        Check(
            "no names", {"ExpressionAttributeNames": {}}, "ExpressionAttributeNames must not be empty", needs
        ),
        Check(
            "name of a name",
            {"ExpressionAttributeNames.a": "a"},
            'ExpressionAttributeNames contains invalid key: Syntax error; key: "a"',
            needs,
        ),
    ]


def values(needs: dict[str, str]) -> list[Check]:
    return [
        Check(
            "no values",
            {"ExpressionAttributeValues": {}},
            "ExpressionAttributeValues must not be empty",
            needs,
        ),
        Check(
            "name of a value",
            {"ExpressionAttributeValues.v": {"S": "x"}},
            'ExpressionAttributeValues contains invalid key: Syntax error; key: "v"',
            needs,
        ),
        Check(
            "value of a value",
            {"ExpressionAttributeValues.:empty": {}},
            EMPTY_VALUE,
            needs,
        ),
    ]


# An expression with a syntax error and a reserved word, the token in the error, and the text near it.
SYNTAX = {
    "ConditionExpression": ("status !", "!", "status !"),
    "FilterExpression": ("status !", "!", "status !"),
    "ProjectionExpression": ("status,", "<EOF>", ","),
    "UpdateExpression": ("REMOVE status !", "!", "status !"),
}


def texts(parameter: str, meaning: str) -> list[Check]:
    """Return the checks of an expression: empty, size, syntax, and other rules, with a reserved word as the example.

    Each of these errors has the next one too.
    """
    broken, token, near = SYNTAX[parameter]
    errors = [
        ("empty", "" if parameter == "UpdateExpression" else " " * 4097, "The expression can not be empty;"),
        ("size", broken.ljust(4097), "Expression size has exceeded the maximum allowed size;"),
        ("syntax", broken, f'Syntax error; token: "{token}", near: "{near}"'),
        ("meaning", meaning, "Attribute name is a reserved keyword; reserved keyword: status"),
    ]
    return [
        Check(f"{parameter} {name}", {parameter: text}, f"Invalid {parameter}: {reported}")
        for name, text, reported in errors
    ]


def unused(needs: dict[str, str]) -> list[Check]:
    return [
        Check(
            "unused name",
            {"ExpressionAttributeNames.#unused": "a"},
            "Value provided in ExpressionAttributeNames unused in expressions: keys: {#unused}",
            needs,
        ),
        Check(
            "unused value",
            {"ExpressionAttributeValues.:unused": {"S": "x"}},
            "Value provided in ExpressionAttributeValues unused in expressions: keys: {:unused}",
            needs,
        ),
    ]
