"""Two callers that read back the same number are only a confirmed race if one of them loses its item."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3

table = boto3.resource("dynamodb", "us-east-1").Table("desks")

def plus(key, name):
    return {"Key": {"id": key}, "UpdateExpression": f"ADD {name} :one", "ExpressionAttributeValues": {":one": 1}}

def draw(name):
    table.update_item(**plus("counter", name))
    return table.get_item(Key={"id": "counter"}, ConsistentRead=True)["Item"][name]

def spread():
    table.update_item(**plus(f"desk#{draw('turn') % 4}", "visitors"))

def refresh():
    table.put_item(Item={"id": f"menu#{draw('generation')}", "text": "soup"})

def bill():
    put = {"TableName": "desks", "Item": {"id": f"bill#{draw('serial')}"}}
    table.meta.client.transact_write_items(TransactItems=[{"Update": plus("sum", "bills") | {"TableName": "desks"}}, {"Put": put}])
"""
TESTS = """
import app, pytest, tables

@pytest.mark.dynamodb(tables=[tables.table("desks")])
@pytest.mark.parametrize("name", ["spread", "refresh", "bill"])
def test(name):
    getattr(app, name)()
"""


def test_an_addition_and_the_item_of_a_generation_get_only_advice(tmp_path):
    write(tmp_path, {"app.py": APP, "test_app.py": TESTS})
    ended = run(tmp_path, "--dynamodb-chaos-only=race")
    levels = {each.function: each.confirmed for each in ended.findings}
    assert levels == {"spread": False, "refresh": False, "bill": True}, ended.output
