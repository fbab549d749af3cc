"""The helper that a report tells Python users to save sends its token only while DynamoDB knows it."""

import runpy
from types import SimpleNamespace

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError, HTTPClientError

from project.sources import ROOT

STOCK = {
    "TableName": "stock",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.mark.dynamodb(tables=[STOCK])
@pytest.mark.parametrize(("verb", "error"), [("lost_answer", ClientError), ("drop_reply", HTTPClientError)])
@pytest.mark.parametrize(("seconds", "attempt_s", "attempts"), [(20, 650, 1), (3600, 200, 2), (20, 60, 2)])
def test_no_attempt_begins_that_could_outlast_the_token(
    dynamodb_faults, verb, error, seconds, attempt_s, attempts
):
    transact = runpy.run_path(str(ROOT / "docs/recipes/transact.py"))["transact"]
    db = boto3.client("dynamodb", config=Config(retries={"total_max_attempts": 1}))
    sent = []
    db.meta.events.register("before-send", lambda **_: sent.append(1))
    transact.__globals__["time"] = SimpleNamespace(
        monotonic=lambda: len(sent) * attempt_s, sleep=lambda _: None
    )
    dynamodb_faults.add(verb, operation="TransactWriteItems", count=5)
    with pytest.raises(error):
        transact(db, [{"Put": {"TableName": "stock", "Item": {"id": {"S": "tea"}}}}], seconds)
    assert len(sent) == attempts
