"""The adviser under pytest, in several processes, and on the command line."""

import json
import re
import shutil
from pathlib import Path

import boto3
import pytest

from bugs.advice.test_rules import KEY, ORDERS
from cli.calls import error_of, output_of
from dynamodb.support.server import serving
from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

SHOP = """\
import boto3

def table():
    return boto3.resource("dynamodb").Table("stock")

def count(sku):
    return table().get_item(Key={"sku": sku})["Item"]["count"]

def store(sku, count):
    table().put_item(Item={"sku": sku, "count": count})

def sell(sku):
    store(sku, count(sku) - 1)

def view(sku):
    add = {"Key": {"sku": sku}, "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": 1}}
    table().update_item(**add)  # advice: accept applied-twice
    table().update_item(**add)  # chaos: accept lost_answer
"""
TESTS = """
import pytest
import shop

pytestmark = pytest.mark.dynamodb(tables=[{
    "TableName": "stock", "BillingMode": "PAY_PER_REQUEST",
    "KeySchema": [{"AttributeName": "sku", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("sku", "shelf")],
    "GlobalSecondaryIndexes": [{
        "IndexName": "by-shelf", "Projection": {"ProjectionType": "ALL"},
        "KeySchema": [{"AttributeName": "shelf", "KeyType": "HASH"}],
    }],
}])

@pytest.mark.parametrize("sku", ["tea", "ink"])
def test_a_sale(sku):
    shop.store(sku, 2)
    shop.sell(sku)

def test_what_a_test_does_is_no_mistake_of_the_code():
    for sku in "abcdefghijkl":
        shop.store(sku, 1)
    for sku in "abcdefghijkl":
        assert shop.count(sku) == 1
    shop.store("l", 2)
    shop.view("l")
    with shop.table().batch_writer() as batch:
        for number in range(100):
            batch.put_item({"sku": str(number), "shelf": "top"})
    shop.table().update_item(Key={"sku": "a"}, UpdateExpression="ADD n :n", ExpressionAttributeValues={":n": 1})
"""


@pytest.mark.soak_cases("more0")
@pytest.mark.parametrize("more", [("-n", "2"), ("--dynamodb-chaos-only", "throttle")])
def test_pytest_ends_with_the_line_of_each_mistake_of_the_code_under_test(tmp_path, more):
    write(tmp_path, {"shop.py": SHOP, "test_shop.py": TESTS})
    output = pytest_run(tmp_path, "--dynamodb-advice", *more)
    assert "3 passed" in output
    assert re.search(r"^shop.py:13: advice: .* \[race\]$", output, re.MULTILINE), output
    assert "through:  shop.py:10 in store\n" in output
    assert "GetItem at shop.py:7 found the item with sku=" in output
    assert all(f" test_shop.py::test_a_sale[{sku}]\n" in output for sku in ("tea", "ink"))
    assert "\n1 finding: 0 confirmed, 1 advice\n" in output
    assert re.search(
        r"the adviser examined 3 tests, 30 calls and requests from 4 lines\n  skipped \d+ req", output
    )


def test_the_examples_get_no_wrong_advice(tmp_path):
    folder = shutil.copytree(
        Path(__file__).resolve().parents[3] / "docs" / "examples",
        tmp_path / "examples",
        ignore=shutil.ignore_patterns("test_least_policy.py"),
    )
    output = pytest_run(folder, "-o", "trio_mode=false", "--dynamodb-advice", "-W", "ignore")
    blamed = re.findall(r"^(\w+)\.py:\d+: advice", output, re.MULTILINE)
    assert set(blamed) == {"library_faulty"}, output
    assert f"\n{len(blamed)} findings: " in output


def test_the_command_shows_what_several_processes_have_seen():
    with serving("--processes") as server:
        url = "--endpoint", server.url
        assert "the cluster is not watching" in error_of("advise", *url, status=1)
        assert output_of("advise", "--start", *url) == []

        def connect():  # the system gives each connection to any process
            keys = {"aws_access_key_id": "a", "aws_secret_access_key": "b"}
            return boto3.resource("dynamodb", "us-east-1", endpoint_url=server.url, **keys)

        connect().create_table(**ORDERS)
        for _ in range(8):
            add = {"UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": 1}}
            connect().Table("orders").update_item(Key=KEY, **add)
        [finding] = map(json.loads, output_of("advise", "--stop", *url))
        assert (finding["rule"], finding["times"]) == ("applied-twice", 8)
        logged = [row["advice_id"] for row in server.view("requests")["requests"][-8:]]
        assert len(set(logged)) == 8
        assert [each["id"] for each in finding["requests"] + finding["latest_requests"]] == [
            logged[0],
            logged[-1],
        ]
        assert not server.view("advice")["watching"]
        assert server.complaints() == ""
