"""Bodies of errors."""

import orjson
import pytest

from trinamo.model.requests.errors import (
    ApiError,
    conditional_check_failed,
    request_error,
    resource_not_found,
    select_error,
    serialization,
    unknown_operation,
    validation,
)

DYNAMODB = "com.amazonaws.dynamodb.v20120810#"


@pytest.mark.parametrize(
    ("error", "body"),
    [
        (
            resource_not_found(),
            {"__type": DYNAMODB + "ResourceNotFoundException", "message": "Requested resource not found"},
        ),
        (validation("x"), {"__type": "com.amazon.coral.validate#ValidationException", "message": "x"}),
        (serialization(), {"__type": "com.amazon.coral.service#SerializationException"}),
        (serialization("x"), {"__type": "com.amazon.coral.service#SerializationException", "Message": "x"}),
        (unknown_operation(), {"__type": "com.amazon.coral.service#UnknownOperationException"}),
        (
            conditional_check_failed({"b": {"B": "YQ=="}}),
            {
                "__type": DYNAMODB + "ConditionalCheckFailedException",
                "message": "The conditional request failed",
                "Item": {"b": {"B": "YQ=="}},
            },
        ),
    ],
)
def test_bodies_have_prefix_code_and_text(error: ApiError, body: dict[str, object]) -> None:
    assert orjson.loads(error.body()) == body
    assert error.body().startswith(b'{"__type":')


PREFIX = "1 validation error detected: "


@pytest.mark.parametrize(
    ("error", "operation", "text"),
    [
        (request_error("wrapped: x", newer="x"), None, "wrapped: x"),
        (request_error("wrapped: x", newer="x"), "PutItem", f"{PREFIX}x"),
        (request_error("wrapped: x", newer="x"), "Query", "x"),
        (request_error("wrapped: x", newer="x"), "BatchWriteItem", "wrapped: x"),
        (request_error("x"), "UpdateItem", f"{PREFIX}x"),
        (request_error("x"), "GetItem", "x"),
        (select_error("x"), "Query", f"{PREFIX}x"),
        (select_error("x"), "Scan", f"{PREFIX}x"),
        (validation("x"), "PutItem", "x"),
    ],
)
def test_the_newer_text_of_an_error_depends_on_the_operation(
    error: ApiError, operation: str | None, text: str
) -> None:
    shown = error if operation is None else error.in_newer_wording(operation)
    assert orjson.loads(shown.body())["message"] == text
