"""After a lost response, chaos gets the SDK's retry or says that it did not, and sees what that retry sets off."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

HEAD = """
import boto3, uuid
from botocore.config import Config

def connect(**retries):
    return boto3.resource("dynamodb", "us-east-1", config=Config(retries=retries)).Table("seats")

seats = connect(mode="standard")
Taken = seats.meta.client.exceptions.ConditionalCheckFailedException
NEW = {"ConditionExpression": "attribute_not_exists(id)"}

def plus(n):
    values = {":n": n, ":stamp": str(uuid.uuid4())}
    return {"Key": {"id": "a"}, "UpdateExpression": "ADD sold :n SET stamp = :stamp", "ExpressionAttributeValues": values}
"""
TESTS_HEAD = """
import app, asyncio, boto3, pytest
from tables import table

pytestmark = pytest.mark.dynamodb(tables=[table("seats")])
"""
APP = """
def book():
    seats.put_item(Item={"id": "seat", "state": "held", "stamp": str(uuid.uuid4())})
    try:
        seats.put_item(Item={"id": "ticket"}, **NEW)
    except Taken:
        seats.put_item(Item={"id": "seat", "state": "free", "stamp": str(uuid.uuid4())})
        raise

def enroll():
    seats.put_item(Item=(member := {"id": str(uuid.uuid4())}))
    try:
        seats.put_item(Item={"id": "name"}, **NEW)
    except Taken:
        seats.delete_item(Key=member)

def undo_both():
    seats.put_item(Item={"id": "member"})
    try:
        seats.put_item(Item={"id": "name"}, **NEW)
    except Taken:
        seats.delete_item(Key={"id": "member"})
        seats.delete_item(Key={"id": "name"})
        raise

def locked():
    seats.put_item(Item={"id": "lock"}, **NEW)
    try:
        seats.put_item(Item={"id": "name"}, **NEW)
    finally:
        seats.delete_item(Key={"id": "lock"})

def never_retry():
    connect(total_max_attempts=1).update_item(**plus(1))

async def with_own_client(client):
    await client.call("PutItem", {"TableName": "seats", "Item": {"id": {"S": "a"}}, **NEW})

def with_client_of_test(table):
    table.update_item(**plus(1))
"""
TESTS = """
@pytest.mark.parametrize("name", ["book", "enroll", "undo_both", "locked", "never_retry"])
def test_function(name):
    app.seats.put_item(Item={"id": "seat", "state": "free"})
    getattr(app, name)()

def test_own_client(dynamodb):
    asyncio.run(app.with_own_client(dynamodb))

def test_client_of_test():
    config = app.Config(retries={"total_max_attempts": 1})
    app.with_client_of_test(boto3.resource("dynamodb", "us-east-1", config=config).Table("seats"))
"""


def chaos(folder, app, tests):
    write(folder, {"app.py": HEAD + app, "test_app.py": TESTS_HEAD + tests})
    return run(folder, "--dynamodb-chaos-only=lost_answer")


@pytest.fixture(scope="module")
def result(tmp_path_factory):
    result = chaos(tmp_path_factory.mktemp("seats"), APP, TESTS)
    assert result.failed <= {"test_function[enroll]"}, result.output
    return result


def test_a_rollback_that_leaves_the_retried_write_is_advice_unless_the_call_hides_it(result):
    assert {each.function: each.confirmed for each in result.findings} == {"book": False, "enroll": True}
    assert all("undid an earlier write" in " ".join(each.text.split()) for each in result.findings)


def test_a_missing_retry_is_listed_unless_the_application_intends_it(result):
    assert "did not finish 1 check: the SDK did not retry" in result.output, result.output
    assert f"lost_answer for UpdateItem at app.py:{len((HEAD + APP).splitlines())}" in result.output


@pytest.mark.parametrize("count", [8, pytest.param(500, marks=pytest.mark.soak)])
def test_a_double_charge_is_confirmed_in_the_first_and_the_last_function(tmp_path, count):
    charge, create = "seats.update_item(**plus(5))", "seats.put_item(Item={'id': 'a'}, **NEW)"
    bodies = [charge, *[create] * (count - 2), charge]
    app = "".join(f"def f{n}():\n    {body}\n" for n, body in enumerate(bodies))
    tests = "".join(f"def test_{n}():\n    app.f{n}()\n" for n in range(count))
    if count < 100:  # two retries then use up the quota
        tests += "from botocore.retries import standard\nstandard.RetryQuotaChecker._RETRY_COST = 200\n"
    result = chaos(tmp_path, app, tests)
    assert {each.function: each.confirmed for each in result.findings} == {"f0": True, f"f{count - 1}": True}
    assert "did not" not in result.output
