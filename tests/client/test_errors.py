"""Errors: the exception for each answer."""

import orjson
import pytest

from trinamo.client import errors
from trinamo.client.errors import DynamoError, error_of


@pytest.mark.parametrize(
    ("status", "body", "kind", "code", "message"),
    [
        (400, b'{"__type":"com.amazon.coral.validate#ValidationException","message":"m"}', errors.ValidationError, "ValidationException", "m"),
        (400, b'{"__type":"ResourceNotFoundException:http://x/","Message":"m"}', errors.ResourceNotFound, "ResourceNotFoundException", "m"),
        (400, b'{"__type":"x#RequestLimitExceeded"}', errors.RequestLimitExceeded, "RequestLimitExceeded", ""),
        (400, b'{"__type":"x#NewException","message":"m"}', DynamoError, "NewException", "m"),
        (500, b'{"__type":"x#InternalServerError","message":"m"}', errors.ServerError, "InternalServerError", "m"),
        (503, b"<html>", errors.ServerError, "HTTP status 503", ""),
        (429, b"slower", errors.Throttled, "HTTP status 429", ""),
        (413, b"", DynamoError, "HTTP status 413", ""),
        (400, b"[]", DynamoError, "HTTP status 400", ""),
    ],
)  # fmt: skip
def test_each_error_code_has_its_class(
    status: int, body: bytes, kind: type[DynamoError], code: str, message: str
) -> None:
    error = error_of(status, body)
    assert (type(error), error.code, error.message, error.status) == (kind, code, message, status)


def test_an_error_has_the_further_members_of_the_answer() -> None:
    failed = error_of(400, b'{"__type":"x#ConditionalCheckFailedException","Item":{"a":{"S":"b"}}}')
    assert isinstance(failed, errors.ConditionalCheckFailed)
    assert failed.item == {"a": "b"}
    throttled = error_of(400, b'{"__type":"x#ThrottlingException","throttlingReasons":[{"reason":"r"}]}')
    assert isinstance(throttled, errors.Throttled)
    assert throttled.reasons == [{"reason": "r"}]
    assert error_of(400, b'{"__type":"x#ThrottlingException"}').members == {}


def canceled(*codes: str) -> DynamoError:
    """Return the error for a transaction with these reasons."""
    reasons = [{"Code": code, "Message": f"m {code}", "Item": {"a": {"S": "b"}}} for code in codes]
    return error_of(
        400, orjson.dumps({"__type": "x#TransactionCanceledException", "CancellationReasons": reasons})
    )


@pytest.mark.parametrize(
    ("code", "kind"),
    [
        ("ConditionalCheckFailed", errors.ConditionalCheckFailed),
        ("ItemCollectionSizeLimitExceeded", errors.ItemCollectionTooLarge),
        ("TransactionConflict", errors.TransactionConflict),
        ("ProvisionedThroughputExceeded", errors.ProvisionedThroughputExceeded),
        ("ThrottlingError", errors.Throttled),
        ("ValidationError", errors.ValidationError),
        ("DuplicateItem", errors.DuplicateItem),
        ("AccessDenied", errors.NotAuthorized),
        ("New", DynamoError),
    ],
)
def test_a_canceled_transaction_has_an_error_for_each_action(code: str, kind: type[DynamoError]) -> None:
    error = canceled("None", code, "ConditionalCheckFailed")
    assert isinstance(error, errors.TransactionCanceled)
    innocent, reason, failed = error.reasons
    assert innocent is None
    assert (type(reason), str(reason)) == (kind, f"{code}: m {code}")
    assert isinstance(failed, errors.ConditionalCheckFailed)
    assert failed.item == {"a": "b"}


def test_a_transaction_with_only_temporary_reasons_can_be_retried() -> None:
    assert type(canceled("None", "TransactionConflict", "ThrottlingError")) is errors.TransactionConflict
    assert type(canceled("ThrottlingError", "None")) is errors.Throttled
    for codes in ((), ("None",), ("TransactionConflict", "ConditionalCheckFailed")):
        assert type(canceled(*codes)) is errors.TransactionCanceled


def test_only_server_errors_leave_the_outcome_unknown() -> None:
    kinds = [
        kind for kind in vars(errors).values() if isinstance(kind, type) and issubclass(kind, DynamoError)
    ]
    assert {kind.__name__ for kind in kinds if not kind.undone} == {"ServerError"}


@pytest.mark.parametrize(
    ("message", "passes"),
    [
        ("Rate exceeded for shard", True),
        ("Too many operations for a given subscriber.", True),
        (
            "Subscriber limit exceeded: Only 500 tables can be created, updated, or deleted simultaneously",
            True,
        ),
        ("Subscriber limit exceeded: Table tags are being updated: orders", True),
        ("Subscriber limit exceeded: There is a limit of 50 tags per resource", False),
        (
            "The requested WriteCapacityUnits, 50000, is above the per table maximum for the account in x.",
            False,
        ),
        ("The requested ReadCapacityUnits for index i, 50000, is above the per index maximum for the", False),
        (
            "This request would have caused the ReadCapacityUnits limit to be exceeded for the account in x.",
            False,
        ),
        ("Limit exceeded for replica in x. Updates to TableClass are limited to 2 times in 30 day(s)", False),
        (
            "Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table",
            False,
        ),
    ],
)
def test_only_limits_that_pass_soon_are_retried(message, passes):
    error = errors.error_of(400, f'{{"__type":"x#LimitExceededException","message":"{message}"}}'.encode())
    assert isinstance(error, errors.LimitExceeded)
    assert (error.retryable, error.undone) == (passes, True)
