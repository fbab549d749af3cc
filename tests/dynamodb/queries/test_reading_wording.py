"""Errors of Query and Scan whose texts differ between the newer and the older wording."""

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import EMPTY_KEY, MISMATCH, MIXED, VE, E, P, code_and_text, item, refusal

TABLE = "reading-wording"
QUERY = {"KeyConditionExpression": "pk = :v", "ExpressionAttributeValues": {":v": {"S": "a"}}}
START = {"pk": {"S": "a"}, "sk": {"B": b"a"}}
INVALID = "The provided starting key is invalid"
NOT_VALID = "One or more parameter values are not valid."


@pytest.fixture(scope="module")
def texts(client, older):
    """A function that returns the newer and the older text of a request's ValidationException."""

    def schema(sort):
        return [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": sort, "KeyType": "RANGE"}]

    def both(operation, **request):
        errors = [refusal(each, operation, {"TableName": TABLE, **request}) for each in (client, older)]
        assert {error.response["Error"]["Code"] for error in errors} == {VE}
        return tuple(error.response["Error"]["Message"] for error in errors)

    for each in (client, older):
        each.create_table(
            TableName=TABLE,
            KeySchema=schema("sk"),
            AttributeDefinitions=[
                {"AttributeName": name, "AttributeType": code}
                for name, code in {"pk": "S", "sk": "B", "g": "S"}.items()
            ],
            GlobalSecondaryIndexes=[
                {"IndexName": "by-g", "KeySchema": schema("g"), "Projection": {"ProjectionType": "ALL"}}
            ],
            BillingMode="PAY_PER_REQUEST",
        )
    yield both
    for each in (client, older):
        each.delete_table(TableName=TABLE)


@fact("reading.48")
@pytest.mark.parametrize(
    ("key", "value", "kind", "on"),
    [
        ("pk", {"S": ""}, "string", {}),
        ("sk", {"B": b""}, "binary", {}),
        ("g", {"S": ""}, "string", {"IndexName": "by-g"}),
    ],
)
def test_an_empty_value_in_a_starting_key_is_named(texts, key, value, kind, on) -> None:
    request = {**on, "ExclusiveStartKey": {**START, key: value}}
    empty = f"The AttributeValue for a key attribute cannot contain an empty {kind} value."
    plain = f"{NOT_VALID} {empty} Key: {key}"
    assert texts("Query", **QUERY, **request) == (plain, f"{INVALID}: {plain}")
    unsupported = "A value specified for a secondary index key is not supported."
    assert texts("Scan", **request) == (
        f"{NOT_VALID} {unsupported} {empty} IndexName: by-g, IndexKey: {key}",
        f"{INVALID}: {plain}",
    )


@fact("reading.48")
def test_a_scan_without_an_index_blames_the_starting_key_for_an_empty_value(client, standing) -> None:
    request = {"TableName": standing, "ExclusiveStartKey": item(1, "")}
    assert code_and_text(refusal(client, "Scan", request)) == (VE, f"{INVALID}: {EMPTY_KEY}")


@fact("reading.42")
@pytest.mark.parametrize("start", [{"pk": START["pk"]}, {**START, "g": {"S": ""}}])
def test_only_the_older_scan_says_that_a_starting_key_of_another_length_does_not_match(texts, start) -> None:
    assert texts("Scan", ExclusiveStartKey=start) == (INVALID, f"{INVALID}: {MISMATCH}")


@fact("reading.43")
@pytest.mark.parametrize(
    ("start", "on", "text"),
    [
        ({**START, "sk": {"S": ""}}, {}, f"{INVALID}: {MISMATCH}"),
        ({**START, "g": {"N": "1"}}, {"IndexName": "by-g"}, MISMATCH),
        ({**START, "g": {"S": "a"}, "sk": {"N": "1"}}, {"IndexName": "by-g"}, f"{INVALID}: {MISMATCH}"),
    ],
)
def test_scan_says_that_a_starting_key_of_another_type_does_not_match(texts, start, on, text) -> None:
    assert texts("Scan", ExclusiveStartKey=start, **on) == (text, text)


@fact("reading.74")
def test_scan_has_the_prefix_before_errors_of_select(texts) -> None:
    text = "Cannot specify the AttributesToGet when choosing to get only the Count"
    assert texts("Scan", Select="COUNT", AttributesToGet=["a"]) == (E + text, text)


@fact("reading.84")
def test_the_newer_wording_does_not_show_a_number_of_segments(texts) -> None:
    rule = "failed to satisfy constraint: Member must have value less than or equal to 1000000"
    assert texts("Scan", Segment=0, TotalSegments=1_000_001) == (
        f"{E}Value at 'TotalSegments' {rule}",
        f"{E}Value '1000001' at 'totalSegments' {rule}",
    )


@fact("reading.64")
def test_mixed_parameters_are_listed_in_the_order_of_the_wording(texts) -> None:
    test = {"a": {"ComparisonOperator": "NULL"}}
    mixed = {"ConditionalOperator": "OR", "FilterExpression": "a = b", "ProjectionExpression": "a"}
    newer, older = "ProjectionExpression, FilterExpression", "FilterExpression, ProjectionExpression"
    assert texts("Scan", **mixed, ScanFilter=test, AttributesToGet=["a"]) == (
        MIXED.format("AttributesToGet, ScanFilter, ConditionalOperator", newer),
        MIXED.format("AttributesToGet, ConditionalOperator, ScanFilter", older),
    )
    assert texts("Query", **mixed, **QUERY, QueryFilter=test, KeyConditions=test) == (
        MIXED.format("QueryFilter, ConditionalOperator, KeyConditions", f"{newer}, KeyConditionExpression"),
        MIXED.format("ConditionalOperator, KeyConditions, QueryFilter", f"{older}, KeyConditionExpression"),
    )


@fact("expressions.253")
@pytest.mark.parametrize("bounds", [[{"B": b"\x81"}, {"B": b"\x02"}], [{"N": "10"}, {"N": "9"}]])
def test_the_newer_scan_calls_reversed_legacy_bounds_invalid_parameters(texts, bounds) -> None:
    text = "The BETWEEN condition was provided a range where the lower bound is greater than the upper bound"
    between = {"ComparisonOperator": "BETWEEN", "AttributeValueList": bounds}
    assert texts("Scan", ScanFilter={"a": between}) == (P + text, text)


@fact("expressions.79")
def test_the_newer_wording_reports_a_path_that_attribute_type_repeats(texts) -> None:
    newer, older = texts(
        "Scan", FilterExpression="attribute_type(a.b, #a.b)", ExpressionAttributeNames={"#a": "a"}
    )
    assert newer == (
        "Invalid FilterExpression: The first operand must be distinct from the remaining operands"
        " for this operator or function; operator: attribute_type, first operand: [a, b]"
    )
    assert texts("Scan", FilterExpression="attribute_type(a.b, a.c)") == (older, older)
