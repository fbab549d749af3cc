"""Chaos works with what the corpus lacks: global tables, ARNs as names, binary and numeric keys, and files."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

APP = """
import boto3

home, away = (boto3.client("dynamodb", region_name=each) for each in ("us-east-1", "eu-west-1"))
KEY = {"meter": {"B": b"\\xff\\x00"}, "at": {"N": "7" * 38}}

def relay(table):
    home.put_item(TableName=table, Item=KEY, ConditionExpression="attribute_not_exists(meter)")
    for hop, client in enumerate([away, home]):
        client.put_item(TableName=table, Item=KEY | {"hop": {"N": str(hop)}})

def edit(table, folder):
    (folder / "new").mkdir()
    (folder / "new/copy").write_text((folder / "old").read_text())
    item = home.get_item(TableName=table, Key=KEY, ConsistentRead=True)["Item"]
    home.put_item(TableName=table, Item=item | {"unit": {"S": "kWh"}, "log": {"S": "l" * 500}})

def first_page(table):
    return home.scan(TableName=table, ConsistentRead=True)["Count"]

def all_pages(table):
    pages = home.get_paginator("scan").paginate(TableName=table, ConsistentRead=True)
    return sum(page["Count"] for page in pages)

def one_batch(table):
    return home.batch_get_item(RequestItems={table: {"Keys": [KEY], "ConsistentRead": True}})["Responses"]
"""
TESTS = """
import app

def test_meters(dynamodb_url, tmp_path):
    keys = [("meter", "B", "HASH"), ("at", "N", "RANGE")]
    arn = app.home.create_table(
        TableName="meters",
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": code} for name, code, _ in keys],
        KeySchema=[{"AttributeName": name, "KeyType": role} for name, _, role in keys],
        BillingMode="PAY_PER_REQUEST",
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
    )["TableDescription"]["TableArn"]
    app.home.update_table(TableName="meters", ReplicaUpdates=[{"Create": {"RegionName": "eu-west-1"}}])
    app.relay("meters")
    (tmp_path / "old").touch()
    app.edit(arn, tmp_path)
    for function in app.first_page, app.all_pages, app.one_batch:
        function(arn)
"""


@pytest.mark.slow
def test_every_call_is_undone_and_gets_its_verdict(tmp_path):
    tests = f"import pytest\npytestmark = pytest.mark.dynamodb(regions=True)\n{TESTS}"
    write(tmp_path, {"app.py": APP, "test_app.py": tests})
    result = run(tmp_path, "--dynamodb-chaos")
    confirmed = {(each.function, each.kinds[0]) for each in result.findings if each.confirmed}
    expected = {("edit", "race"), ("one_batch", "unprocessed_keys")}
    assert confirmed == expected, result.output
    assert [each.function for each in result.findings if "short_pages" in each.kinds] == ["first_page"]
    for problem in "did not examine", "did not finish", "error in chaos":
        assert problem not in result.output
