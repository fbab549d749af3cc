"""A read of a GSI before a write gets no advice if the write's transaction checks a marker item for the same value."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3, hashlib, uuid
from boto3.dynamodb.conditions import Key

users = boto3.resource("dynamodb", "us-east-1").Table("users")

def put(item, is_checked=True):
    condition = {"ConditionExpression": "attribute_not_exists(id)"} if is_checked else {}
    return {"Put": {"TableName": "users", "Item": item, **condition}}

def count(key):
    limit = {"ConditionExpression": "attribute_not_exists(n) OR n < :one", "ExpressionAttributeValues": {":one": 1}}
    return {"Update": {"TableName": "users", "Key": {"id": key}, "UpdateExpression": "ADD n :one", **limit}}
"""
SIGN_UP = """
def {name}(email, request):
    if not users.query(IndexName="by_email", KeyConditionExpression=Key("email").eq(email))["Items"]:
        users.meta.client.transact_write_items(TransactItems=[put({{"id": str(uuid.uuid4()), "email": email}}), {part}])
"""
GUARDS = {
    "marker": 'put({"id": "EMAIL#" + email.upper()})',
    "hashed_marker": 'put({"id": hashlib.sha256(email.encode()).hexdigest()})',
    "counter": 'count("seats#" + email)',
}
OTHERS = {
    "unchecked_marker": 'put({"id": email}, False)',
    "random_item": 'put({"id": str(uuid.uuid4())})',
    "marker_of_the_request": 'put({"id": request})',
}
TESTS = f"""
import app, pytest
from tables import table

KEYS = [{{"AttributeName": name, "AttributeType": "S"}} for name in ("id", "email")]
KEY = [{{"AttributeName": "email", "KeyType": "HASH"}}]
INDEX = {{"IndexName": "by_email", "KeySchema": KEY, "Projection": {{"ProjectionType": "ALL"}}}}

@pytest.mark.dynamodb(tables=[table("users", AttributeDefinitions=KEYS, GlobalSecondaryIndexes=[INDEX])])
@pytest.mark.parametrize("name", {list(GUARDS | OTHERS)})
def test_sign_up(name):
    getattr(app, name)("ann@example.com", "request-7")
"""


def test_only_a_checked_item_for_the_value_prevents_the_advice(tmp_path):
    functions = (SIGN_UP.format(name=name, part=part) for name, part in (GUARDS | OTHERS).items())
    write(tmp_path, {"app.py": APP + "".join(functions), "test_app.py": TESTS})
    result = run(tmp_path, "--dynamodb-chaos-only=index_lag")
    assert not result.failed, result.output
    assert {each.function for each in result.findings} == OTHERS.keys()


def test_a_test_s_item_without_its_marker_is_no_bug_of_the_code(tmp_path):
    functions = (SIGN_UP.format(name=name, part=part) for name, part in (GUARDS | OTHERS).items())
    seeded = TESTS.replace(
        "    getattr(", '    app.users.put_item(Item={"id": "0", "email": "ann@example.com"})\n    getattr('
    )
    write(tmp_path, {"app.py": APP + "".join(functions), "test_app.py": seeded})
    result = run(tmp_path, "--dynamodb-chaos-only=index_lag")
    assert {each.function for each in result.findings} == OTHERS.keys(), result.output
