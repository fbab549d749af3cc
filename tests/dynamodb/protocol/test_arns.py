"""ARNs in requests that are malformed, or of another Region or account."""

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import VE, E, call, code_and_text, item, refusal

OWN = "arn:aws:dynamodb:us-east-1:000000000000:table/"
FORMAT = (
    "Valid ARN format is 'arn:<awsPartition>:<vendor>:<region>:<subscriber>:resourceType/resourceName', where Resource"
    " name must have length less than or equal to 255, Resource name must have length greater than or equal to 3,"
    " Resource name must satisfy regular expression pattern: [a-zA-Z0-9_.-]+"
)


@fact("protocol.214", "protocol.215")
@pytest.mark.parametrize(
    ("arn", "constraint"),
    [
        ("arn:aws:s3:::orders", FORMAT),
        (OWN + "ab", FORMAT),
        (OWN.replace("dynamodb", "") + "orders", FORMAT),
        (OWN.replace("table/", "view/") + "orders", "Invalid resource type"),
        (OWN + "orders/index/by-day", FORMAT),
        ("arn:aws:glue::12:table/my orders", "Invalid vendor code"),
        ("arn:aws:dynamodb::12:table/my orders", "Invalid AWS region"),
        (OWN.replace("us-east-1", "sa-east-1") + "orders", "Invalid AWS region"),
        (
            "arn:aws:dynamodb:us-east-1:12:table/my orders",
            "Table name of ARN must satisfy regular expression pattern: [a-zA-Z0-9_.-]+",
        ),
        ("arn:aws:dynamodb:us-east-1:12:table/orders", "Invalid subscriber ID"),
    ],
)
def test_the_first_fault_of_an_arn_is_reported(client, arn, constraint):
    get = {"TableName": arn, "Key": item(1)}
    for operation, request, path in [
        ("GetItem", get, "tableName"),
        ("Scan", {"TableName": arn}, "tableName"),
        ("TransactGetItems", {"TransactItems": [{"Get": get}]}, "transactItems.1.member.get.tableName"),
    ]:
        text = f"{E}Value '{arn}' at '{path}' failed to satisfy constraint: {constraint}"
        assert code_and_text(refusal(client, operation, request)) == (VE, text)


@fact("protocol.216")
def test_the_tables_of_one_request_are_of_one_account(client, table):
    def requests(second):
        gets = [{"TableName": name, "Key": item(at)} for at, name in enumerate((table, second))]
        yield "TransactGetItems", {"TransactItems": [{"Get": each} for each in gets]}
        yield "TransactWriteItems", {"TransactItems": [{"Delete": each} for each in gets]}
        yield "BatchGetItem", {"RequestItems": {each["TableName"]: {"Keys": [each["Key"]]} for each in gets}}
        deletes = {each["TableName"]: [{"DeleteRequest": {"Key": each["Key"]}}] for each in gets}
        yield "BatchWriteItem", {"RequestItems": deletes}

    for operation, request in requests(OWN + table):
        call(client, operation, request)
    for operation, request in requests(OWN.replace("0" * 12, "4" * 12) + table):
        assert code_and_text(refusal(client, operation, request)) == (
            VE,
            "Invalid request! All tables in the request must be from a single account.",
        )


@fact("protocol.215", "protocol.217")
@pytest.mark.parametrize("change", [(":aws:", ":aws-us-gov:"), ("us-east-1", "sa-east-1")])
def test_a_stream_of_another_partition_or_region_is_invalid(streams, change):
    arn = f"{OWN}orders/stream/2026-03-04T00:00:00.000".replace(*change)
    code, text = code_and_text(refusal(streams, "DescribeStream", {"StreamArn": arn}))
    assert (code, text.startswith("Invalid StreamArn")) == (VE, True)


@fact("protocol.218")
def test_the_pitr_setting_of_another_region_is_not_served(client, standing):
    arn = OWN.replace("us-east-1", "sa-east-1") + standing
    enable = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    for operation, more in (("DescribeContinuousBackups", {}), ("UpdateContinuousBackups", enable)):
        error = refusal(client, operation, {"TableName": arn, **more})
        assert code_and_text(error) == (VE, f"{E}Invalid AWS region in '{arn}'")
