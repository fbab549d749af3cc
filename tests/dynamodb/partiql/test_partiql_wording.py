"""Statements have the same errors with `--wording older`, because no other texts of AWS are recorded."""

import json
from urllib.request import Request, urlopen

import boto3
import pytest

from dynamodb.support.calls import VE, P
from dynamodb.support.statements import refused, request
from permissions.requests import allow, only, policy

TABLE = "partiql-wording"
WF = "Statement wasn't well formed, can't be processed: "
LEFT_OVER = f"{WF}Unexpected token after expression"


@pytest.fixture(scope="module")
def db(older):
    keys = [{"AttributeName": "g", "KeyType": "HASH"}]
    older.create_table(
        TableName=TABLE,
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "g")],
        GlobalSecondaryIndexes=[
            {"IndexName": "by-g", "KeySchema": keys, "Projection": {"ProjectionType": "ALL"}}
        ],
    )
    yield older
    older.delete_table(TableName=TABLE)


@pytest.mark.parametrize(
    ("statement", "text"),
    [
        ("SELECT a, b", f"{WF}Expected FROM after SELECT list"),
        ("SLECT * FROM TABLE", f"{WF}Expected data manipulation"),
        ("UPSERT INTO TABLE VALUE {}", LEFT_OVER),
        ("INSERT INTO TABLE VALUE {'pk': 'a'", f"{WF}Expected RIGHT_CURLY"),
        (
            "UPDATE TABLE SET a = a * 2 WHERE pk = 'a'",
            "Unsupported operator in Update Expression. Operator: *",
        ),
        (
            "UPDATE TABLE SET a = a / 2 WHERE pk = 'a'",
            "Unsupported operator in Update Expression. Operator: /",
        ),
        pytest.param(
            f"INSERT INTO TABLE VALUE {{'pk': 'a', 'g': '{'x' * 2049}'}}",
            f"{P}Size limit exceeded for Index Key g Actual Size: 2049 bytes Max Size: 2048 bytes IndexName: by-g",
            id="long index key",
        ),
    ],
)
def test_a_statement_has_the_text_of_aws_alone_and_in_a_batch(db, statement, text) -> None:
    assert refused(db, statement, TABLE) == (VE, text)
    [response] = db.batch_execute_statement(Statements=[request(statement, TABLE)])["Responses"]
    assert response["Error"]["Message"] == text


@pytest.mark.parametrize("where", ["pk = 'a' LIMIT 5", "pk = 'a' AND attribute_type(a, 'X')"])
def test_a_policy_does_not_change_the_text(db, where) -> None:
    url, statement = db.meta.endpoint_url, f"SELECT * FROM TABLE WHERE {where}"
    body = json.dumps({"policy": policy(allow(Condition=only("LeadingKeys", "a")) | {"Resource": "*"})})
    with urlopen(
        Request(f"{url}/_trinamo/credentials", body.encode(), {"Content-Type": "application/json"})
    ) as response:
        key = json.load(response)
    keys = {"aws_access_key_id": key["AccessKeyId"], "aws_secret_access_key": key["SecretAccessKey"]}
    judged = boto3.client("dynamodb", db.meta.region_name, endpoint_url=url, **keys)
    assert refused(judged, statement, TABLE) == refused(db, statement, TABLE)
