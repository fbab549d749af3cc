"""A condition counts as a guard only if it stops a second caller, and a retry is the same write from any line."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3, uuid
from boto3.dynamodb.conditions import Attr
from botocore.exceptions import ClientError

table = boto3.resource("dynamodb", "us-east-1").Table("clubs")
KEY = {"id": "chess"}

def club():
    return table.get_item(Key=KEY, ConsistentRead=True)["Item"]

def members(names, version=None):
    values = {":names": names} | ({":next": version + 1} if version else {})
    expression = "SET members = :names" + (", version = :next" if version else "")
    return {"Key": KEY, "UpdateExpression": expression, "ExpressionAttributeValues": values}

def late_version(name):
    names = [*club()["members"], name]
    version = club()["version"]
    table.update_item(**members(names, version), ConditionExpression=Attr("version").eq(version))

def late_version_of_a_put(name):
    item = club() | {"chair": name}
    version = club()["version"]
    table.put_item(Item=item | {"version": version + 1}, ConditionExpression=Attr("version").eq(version))

def only_a_status(name):
    table.update_item(**members([*club()["members"], name]), ConditionExpression=Attr("phase").eq("open"))

def only_a_status_of_a_put(name):
    table.put_item(Item=club() | {"chair": name}, ConditionExpression=Attr("phase").eq("open"))

def lock_after_a_check(name):
    if club()["phase"] == "open":
        item = club()
        table.update_item(**members([*item["members"], name], item["version"]), ConditionExpression=Attr("version").eq(item["version"]))

def lock_before_a_second_read(name):
    item = club()
    if club()["phase"] == "open":
        table.put_item(Item=item | {"chair": name, "version": item["version"] + 1}, ConditionExpression=Attr("version").eq(item["version"]))

def lease(name):
    table.update_item(**members(sorted({*club()["members"], "eve"})), ConditionExpression=Attr("holder").eq(name))

def order(name, phase="placed"):
    return {"id": str(uuid.uuid4()), "buyer": name, "phase": phase}

def retry_by_recursion(name, attempts=2):
    try:
        table.put_item(Item=order(name))
    except ClientError:
        if attempts == 1:
            raise
        retry_by_recursion(name, attempts - 1)

def retry_in_except(name):
    try:
        table.put_item(Item=order(name))
    except ClientError:
        table.put_item(Item=order(name))

def save(item):
    table.put_item(Item=item)

def record_of_the_failure(name):
    try:
        save(order(name))
    except ClientError:
        save(order(name, "unknown"))
        raise
"""
TESTS = """
import app, pytest
from tables import table

@pytest.mark.dynamodb(tables=[table("clubs")])
@pytest.mark.parametrize("name", {})
def test_call(name):
    app.KEY["id"] = name  # so that no other function is caller B
    app.table.put_item(Item=app.KEY | dict(members=["bob"], version=1, phase="open", holder="ann", motto="Think"))
    getattr(app, name)("ann")
"""


def findings_of(tmp_path, kind, functions):
    write(tmp_path, {"app.py": APP, "test_app.py": TESTS.format(functions)})
    result = run(tmp_path, f"--dynamodb-chaos-only={kind}")
    assert f"chaos examined {len(functions)} tests" in result.output, result.output
    return {test[len("test_call[") : -1]: each.confirmed for each in result.findings for test in each.tests}


def test_a_condition_that_lets_the_second_caller_pass_hides_no_race(tmp_path):
    faulty = ["late_version", "late_version_of_a_put", "only_a_status", "only_a_status_of_a_put"]
    correct = ["lock_after_a_check", "lock_before_a_second_read", "lease"]
    assert findings_of(tmp_path, "race", faulty + correct) == dict.fromkeys(faulty, True)


def test_a_retry_is_the_same_write_from_any_line(tmp_path):
    retries = ["retry_by_recursion", "retry_in_except"]
    assert findings_of(tmp_path, "lost_answer", [*retries, "record_of_the_failure"]).keys() == {*retries}
