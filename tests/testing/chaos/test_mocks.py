"""Chaos in a suite that mocks the SDK. Each faulty function has a correct twin."""

import json
import sys

import pytest

from bugs.chaos.deployment.deploying import allow, function, table
from testing.chaos.chaos_runs import run
from testing.fresh_project import python_run

pytestmark = pytest.mark.slow

APP = """\
import json
from boto3.dynamodb.conditions import Attr, Key

def one_page(table):
    return json.dumps(table.query(KeyConditionExpression=Key("port").eq("Oslo"))["Items"])
def all_pages(table):
    page = table.scan(FilterExpression=Attr("tons").gt(1))
    items = page["Items"]
    while "LastEvaluatedKey" in page:
        page = table.scan(FilterExpression=Attr("tons").gt(1), ExclusiveStartKey=page["LastEvaluatedKey"])
        items += page["Items"]
    return items
def other_filter(table):
    page = table.scan(FilterExpression=Attr("tons").gt(1))
    items = page["Items"]
    while "LastEvaluatedKey" in page:
        page = table.scan(FilterExpression=Attr("crew").gt(1), ExclusiveStartKey=page["LastEvaluatedKey"])
        items += page["Items"]
    return items
def filtered_first(table):
    return table.scan(FilterExpression=Attr("tons").gt(1), Limit=1)["Items"]
def first(table):
    return table.query(KeyConditionExpression=Key("port").eq("Oslo"))["Items"][0]
def whole_key(table):
    return table.query(KeyConditionExpression=Key("port").eq("Oslo") & Key("ship").eq("Fram"))["Items"]
def returns_cursor(table):
    page = table.scan()
    return page["Items"], page["LastEvaluatedKey"]["berth"] if "LastEvaluatedKey" in page else None
def hands_on_cursor(table):
    page = table.scan()
    table.queue.send(page["Items"], page.get("LastEvaluatedKey"))
def hands_on_items(table):
    table.queue.send(table.scan()["Items"])
async def awaits_one_page(table):
    return (await table.scan())["Items"]
def stubbed_page(client):
    return client.scan(TableName="ships")["Items"]
def stubbed_pages(client):
    return [item for page in client.get_paginator("scan").paginate(TableName="ships") for item in page["Items"]]

KEYS = [{"ship": {"S": "Fram"}}, {"ship": {"S": "Maud"}}]
def writes_once(client):
    client.batch_write_item(RequestItems={None: [{"PutRequest": {"Item": key}} for key in KEYS]})
def writes_all(client):
    left = {None: [{"PutRequest": {"Item": key}} for key in KEYS]}
    while left:
        left = client.batch_write_item(RequestItems=left).get("UnprocessedItems")
def reads_once(client):
    return client.batch_get_item(RequestItems={"ships": {"Keys": KEYS}})["Responses"]["ships"]
def reads_all(client):
    left, items = {"ships": {"Keys": KEYS}}, []
    while left:
        response = client.batch_get_item(RequestItems=left)
        left, items = response.get("UnprocessedKeys"), items + response["Responses"].get("ships", [])
    return items

def reserved_word(table):
    table.update_item(Key={"ship": "Fram"}, UpdateExpression="SET status = :s", ExpressionAttributeValues={":s": 1})
def placeholders(table):
    table.update_item(TableName=None, Key={"ship": table.id}, UpdateExpression="ADD tons :t", ExpressionAttributeValues={":t": table.tons})
    table.query(IndexName="", KeyConditionExpression=Key("port").eq(None) & Key("day").between(table.a, None), Limit=1)
    table.get_item(Key=table.key, ProjectionExpression=f"{table.field}")
def passes_on(table, expression):
    table.update_item(Key={"ship": "Fram"}, UpdateExpression=expression)
def accepted(table):
    table.get_item(Key={"ship": "Fram"}, ProjectionExpression="status")  # chaos: accept invalid_request

def unprojected(table):
    ship = table.get_item(Key={"ship": "Fram"}, ProjectionExpression="port")["Item"]
    return None if ship.get("tons", 0) > 400 else ship["port"]
def unprojected_in_page(table):
    return [ship["tons"] for ship in table.scan(ProjectionExpression="port", Limit=5)["Items"]]
def projected(table):
    ship = table.get_item(Key={"ship": "Fram"}, ProjectionExpression="port, #t", ExpressionAttributeNames={"#t": "tons"})["Item"]
    return ship if ship["tons"] > 400 else None
def returns_unrelated_item(table):
    return table.get_item(Key={"ship": "Fram"}, ProjectionExpression="crew")["Item"]

def forbidden(resource):
    resource.Table("books").delete_item(Key={"isbn": "1"})
def allowed(resource):
    resource.Table("books").get_item(Key={"isbn": "1"})
def resends(client):
    left = {"books": [{"PutRequest": {"Item": {"isbn": {"S": "1"}}}}]}
    while left:
        left = client.batch_write_item(RequestItems=left).get("UnprocessedItems")
def takes_a_number(client, year):
    client.put_item(TableName="books", Item={"isbn": {"S": "1"}, "year": {"N": year}})
def writes_back(resource):
    table = resource.Table("books")
    book = table.get_item(Key={"isbn": "1"})["Item"]
    table.put_item(Item=book | {"read": True})
    table.get_item(Key={"isbn": book["sequel"]})
    table.get_item(Key={"isbn": table.next_isbn()})
def wrong_key(resource):
    table = resource.Table("books")
    table.get_item(Key={"title": table.get_item(Key={"isbn": "1"})["Item"]["sequel"]})
def handler(resource):
    forbidden(resource)
    allowed(resource)
"""
TESTS = """\
import asyncio
from unittest.mock import AsyncMock, MagicMock
import boto3, pytest
from botocore.stub import Stubber
from src import app

def page():
    return {"Items": [{"port": "Oslo", "ship": "Fram", "tons": 402}]}

@pytest.mark.parametrize("name", '''one_page all_pages other_filter filtered_first first whole_key returns_cursor hands_on_cursor
    hands_on_items writes_once writes_all resends reads_once reads_all reserved_word placeholders accepted handler
    unprojected unprojected_in_page projected returns_unrelated_item'''.split())
def test_mock(name):
    mock = MagicMock()
    mock.query.return_value = page()
    mock.scan.side_effect = [page()]
    mock.get_item.return_value = {"Item": page()["Items"][0]}
    mock.batch_write_item.return_value = {}
    mock.batch_get_item.return_value = {"Responses": {"ships": [{"tons": {"N": "402"}}, {"tons": {"N": "292"}}]}}
    getattr(app, name)(mock)

def test_simplified_values():
    mock = MagicMock()
    mock.batch_write_item.side_effect = [{"UnprocessedItems": [{"isbn": 1}]}, {"UnprocessedItems": {}}]
    mock.Table.return_value.get_item.return_value = {"Item": {"sequel": 2}}
    app.resends(mock)
    app.takes_a_number(mock, "some year")
    app.writes_back(mock)
    app.wrong_key(mock)

def test_own_pages():
    table, items = MagicMock(), page()["Items"]
    table.scan.side_effect = [{"Items": items, "LastEvaluatedKey": "more"}, page()]
    assert app.all_pages(table) is items
    assert [call[0] for call in table.mock_calls] == ["scan", "scan"]

def test_error():
    table = MagicMock()
    table.scan.side_effect = error = StopIteration()
    with pytest.raises(StopIteration) as caught:
        app.all_pages(table)
    assert caught.value is error

def test_expression():
    app.passes_on(MagicMock(), "some expression")

def test_async():
    table = AsyncMock()
    table.scan.return_value = page()
    assert asyncio.run(app.awaits_one_page(table))
    table.scan.assert_awaited_once_with()

@pytest.mark.parametrize("function", [app.stubbed_page, app.stubbed_pages])
def test_stubber(function):
    client = boto3.client("dynamodb", "us-east-1", endpoint_url="http://127.0.0.1:9", aws_access_key_id="a", aws_secret_access_key="b")
    with Stubber(client) as stubber:
        stubber.add_response("scan", {"Items": app.KEYS}, {"TableName": "ships"})
        assert function(client) == app.KEYS
        stubber.assert_no_pending_responses()
"""


@pytest.fixture(scope="module")
def result(tmp_path_factory):
    folder = tmp_path_factory.mktemp("mocked")
    (folder / "src").mkdir()
    (folder / "src/app.py").write_text(APP)
    (folder / "test_app.py").write_text(TESTS)
    resources = {
        "Books": table(),
        "Handler": function(allow("GetItem PutItem BatchWriteItem"), Handler="app.handler"),
    }
    (folder / "template.json").write_text(json.dumps({"Resources": resources}))
    return run(folder, "--dynamodb-chaos", "--dynamodb-advice")


def test_only_the_faulty_twins_get_findings(result):
    assert {each.function: set(each.kinds) for each in result.findings} == {
        "one_page": {"short_pages"},
        "other_filter": {"short_pages"},
        "filtered_first": {"empty_pages"},
        "hands_on_items": {"short_pages"},
        "awaits_one_page": {"short_pages"},
        "stubbed_page": {"short_pages"},
        "writes_once": {"unprocessed_items"},
        "reads_once": {"unprocessed_keys"},
        "reserved_word": {"invalid_request"},
        "unprojected": {"unprojected_attribute"},
        "unprojected_in_page": {"unprojected_attribute"},
        "wrong_key": {"table_mismatch"},
        "forbidden": {"missing_permission"},
    }, result.output


def test_findings_are_advice_and_assertions_on_mocks_hold(result):
    assert not result.failed, result.output
    assert not any(each.confirmed for each in result.findings)


def test_every_site_is_examined(result):
    assert not any(
        text in result.output for text in ("did not examine", "did not finish", "error in chaos", "run fails")
    )


def test_trinamo_run_examines_a_suite_that_only_mocks(result):
    command = "run", "--chaos", "-v", "--", sys.executable, "-m", "pytest", "-k", "one_page"
    output = python_run(result.folder, "-m", "trinamo.cli.main", *command)
    assert "[short_pages]" in output, output
    assert "chaos examined 1 test and 1 request site in 1 extra execution" in output, output
    assert "error:" not in output
