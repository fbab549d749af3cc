"""A baseline tells the callers of nested wrappers apart by their whole update, although reports shorten requests."""

import pytest

from testing.fresh_project import pytest_run, write

APP = """
import boto3

DB = boto3.client("dynamodb")

def send(**request):
    DB.update_item(TableName="pages", **request)

def edit(key, update):
    send(Key={"id": {"S": key}}, UpdateExpression=update, ExpressionAttributeValues={":n": {"N": "1"}})

def visit(key):
    edit(key, "ADD visits :n")

def route(key):
    visit(key)

def pay(key):
    edit(key, "ADD paid :n")
"""
TESTS = """
import app
import pytest
from tables import table

pytestmark = pytest.mark.dynamodb(tables=[table("pages")])

def test_visit(): app.visit("a")
def test_route(): app.route("a" * 300)
def test_pay(): app.pay("a" * 300)
"""


@pytest.mark.slow
def test_only_the_caller_with_another_update_fails(tmp_path):
    write(tmp_path, {"app.py": APP, "test_a.py": TESTS})
    options = "--dynamodb-chaos", "--dynamodb-baseline=baseline.json"
    assert "1 passed" in pytest_run(tmp_path, *options, "--dynamodb-update-baseline", "-k", "visit")
    printed = pytest_run(tmp_path, *options)
    assert "1 failed, 2 passed" in printed, printed
    assert "FAILED test_a.py::test_pay" in printed, printed
    assert "app.py:19: confirmed" in printed, printed
