"""Chaos examines the requests that a test's wrapper passes on, and leaves the wrapper's own requests alone."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

PLAIN = ["patched", "autospec", "only_write", "named", "nested", "recorded"]
AWAITED = ["direct", "to_thread", "in_partial", "in_lambda"]
LOSES_A_VOTE = """
{define} {name}(table):
    found = {wait}table.get_item(Key=KEY, ConsistentRead=True)
    {wait}table.put_item(Item=KEY | dict(votes=found["Item"]["votes"] + 1))
"""
APP = """
import asyncio

KEY = {"id": "poll"}

async def in_task(table):
    found = await table.get_item(Key=KEY, ConsistentRead=True)
    await asyncio.gather(table.put_item(Item=KEY | dict(votes=found["Item"]["votes"] + 1)))

def close(table, on_closed=lambda: None):
    table.update_item(Key=KEY, UpdateExpression="SET is_closed = :yes", ExpressionAttributeValues={":yes": True})
    on_closed()

def look(table):
    table.get_item(Key=KEY, ConsistentRead=True)

def announce(listener):
    listener(KEY)

def count(table, **cursor):
    page = table.scan(ConsistentRead=True, **cursor)
    last = page.get("LastEvaluatedKey")
    return page["Count"] + (count(table, ExclusiveStartKey=last) if last else 0)

def store_all(client, names):
    left = {"polls": [{"PutRequest": {"Item": {"id": each}}} for each in names]}
    while left:
        left = client.batch_write_item(RequestItems=left)["UnprocessedItems"]

def reopen(table):
    for _ in range(3):
        try:
            return table.update_item(Key=KEY, UpdateExpression="REMOVE is_closed")
        except TimeoutError:
            pass
"""
SUITE = """
import asyncio, functools
from unittest import mock
import boto3, pytest
from botocore.client import BaseClient
import app, tables

pytestmark = pytest.mark.dynamodb(tables=[tables.table("polls")])
ADD = dict(UpdateExpression="ADD seen :n", ExpressionAttributeValues={":n": 1})

@pytest.fixture
def table():
    table = boto3.resource("dynamodb").Table("polls")
    table.put_item(Item={"id": "poll", "votes": 1})
    return table

def test_patched(table):
    real = BaseClient._make_api_call
    with mock.patch.object(BaseClient, "_make_api_call", lambda self, name, request: real(self, name, request)):
        app.patched(table)

def test_autospec(table):
    real = BaseClient._make_api_call
    def send(self, name, request):
        return real(self, operation_name=name, api_params=request)
    with mock.patch.object(BaseClient, "_make_api_call", autospec=True, side_effect=send):
        app.autospec(table)

def spy(real):
    return lambda *arguments, **request: "é" and real(*arguments, **request)

def test_only_write(table):
    table.put_item = spy(table.put_item)
    app.only_write(table)

def test_nested(table):
    table.put_item = spy(spy(table.put_item))
    app.nested(table)

def test_recorded(table):
    real, seen = table.get_item, []
    def get_item(**request):
        response = real(**request)
        seen.append((request, response.get("Item")))
        return response
    table.get_item = get_item
    app.recorded(table)

def test_own_unprocessed_items(table):
    client = table.meta.client
    real, faked = client.batch_write_item, [{"polls": [{"PutRequest": {"Item": {"id": "x"}}}]}]
    def batch_write_item(**request):
        response = real(**request)
        response["UnprocessedItems"] = faked.pop() if faked else {}
        return response
    client.batch_write_item = batch_write_item
    app.store_all(client, "xyz")

def test_named(table):
    class Narrow:
        get_item = table.get_item
        def put_item(self, Item):
            return (
                table
                .put_item(Item=Item)
            )
    app.named(Narrow())

async def direct(real, **request):
    return real(**request)

async def to_thread(real, **request):
    return await asyncio.to_thread(real, **request)

async def in_partial(real, **request):
    return await asyncio.get_running_loop().run_in_executor(None, functools.partial(real, **request))

async def in_lambda(real, **request):
    return await asyncio.get_running_loop().run_in_executor(None, lambda: real(**request))

@pytest.mark.parametrize("send", [direct, to_thread, in_partial, in_lambda])
def test_awaited(table, send):
    table.get_item, table.put_item = (functools.partial(send, each) for each in (table.get_item, table.put_item))
    asyncio.run(getattr(app, send.__name__)(table))

def test_in_task(table):
    table.get_item, table.put_item = (functools.partial(direct, each) for each in (table.get_item, table.put_item))
    asyncio.run(app.in_task(table))

def test_own_requests_of_a_patch(table):
    real = BaseClient._make_api_call
    def send(self, name, request):
        if request["Key"] == app.KEY:
            real(self, name, dict(TableName="polls", Key={"id": "log"}, **ADD))
            table.update_item(Key={"id": "log"}, **ADD)
        return real(self, name, request)
    with mock.patch.object(BaseClient, "_make_api_call", send):
        app.close(table)

def test_own_requests_of_callbacks(table):
    def bound(**request):
        return lambda: table.update_item(**request)
    app.close(table, bound(Key=app.KEY, **ADD))
    app.close(table, lambda **more: table.update_item(Key=app.KEY, **ADD, **more))
    app.announce(lambda key: table.update_item(**ADD, Key=key))
    app.announce(lambda key: spy(table.update_item)(Key=key, **ADD))

def test_own_write_to_the_received_key(table):
    real = table.get_item
    def get_item(Key, ConsistentRead):
        table.update_item(Key=Key, **ADD)
        return real(Key=Key, ConsistentRead=ConsistentRead)
    table.get_item = get_item
    app.look(table)
    app.announce(lambda Key: table.update_item(Key=Key, **ADD))

def test_own_read_of_the_received_key(table):
    real = table.update_item
    def update_item(Key, **request):
        real(Key=Key, **request)
        assert table.get_item(Key=Key)["Item"]["is_closed"]
    table.update_item = update_item
    app.close(table)

def test_own_write_in_an_event_handler(table):
    def compete(key=app.KEY, **_):
        table.update_item(**ADD, Key=key)
    table.meta.client.meta.events.register("after-call.dynamodb.GetItem", compete)
    app.look(table)

def test_own_signature_without_a_cursor(table):
    table.put_item(Item={"id": "other"})
    real = table.scan
    table.scan = lambda ConsistentRead: real(ConsistentRead=ConsistentRead)
    assert app.count(table) == 2

def test_own_count_of_attempts(table):
    real, attempts = table.update_item, []
    def fail_once(**request):
        attempts.append(request)
        if len(attempts) == 1:
            raise TimeoutError
        return real(**request)
    table.update_item = fail_once
    app.reopen(table)
    assert len(attempts) == 2
"""


@pytest.fixture(scope="module")
def polls(tmp_path_factory):
    app = APP + "".join(LOSES_A_VOTE.format(define="def", wait="", name=each) for each in PLAIN)
    app += "".join(LOSES_A_VOTE.format(define="async def", wait="await ", name=each) for each in AWAITED)
    write(folder := tmp_path_factory.mktemp("polls"), {"app.py": app, "test_polls.py": SUITE})
    return run(folder, "--dynamodb-chaos-only=race,lost_answer,short_pages,stale_reads,unprocessed_items")


@pytest.mark.parametrize("function", [*PLAIN, *AWAITED, "in_task"])
def test_a_lost_update_behind_a_wrapper_is_confirmed(polls, function):
    found = [(each.kinds[0], each.confirmed) for each in polls.findings if each.function == function]
    assert found == [("race", True)], polls.output


def test_the_own_requests_of_wrappers_and_callbacks_get_no_finding(polls):
    assert {each.function for each in polls.findings} <= {*PLAIN, *AWAITED, "in_task"}, polls.output
    assert not [each for each in polls.failed if each.startswith("test_own")], polls.output


AROUND_EVERY_TEST = """
import logging
import boto3, pytest
from botocore.client import BaseClient
import app, tables

def note(name, response):
    logging.warning("%s: %s", name, response)

@pytest.fixture(autouse=True)
def spy(monkeypatch):
    real = BaseClient._make_api_call
    def send(self, name, request):
        response = real(self, name, request)
        STATEMENT
        return response
    monkeypatch.setattr(BaseClient, "_make_api_call", send)

@pytest.mark.dynamodb(tables=[tables.table("polls")])
def test_store():
    app.store_all(boto3.resource("dynamodb").meta.client, "xyz")
"""


@pytest.mark.parametrize("edits", [False, True])
def test_a_suite_whose_requests_all_pass_through_a_spy_is_examined(tmp_path, edits):
    statement = "response['UnprocessedItems'] = {}" if edits else "note(name, response)"
    write(tmp_path, {"app.py": APP, "test_polls.py": AROUND_EVERY_TEST.replace("STATEMENT", statement)})
    result = run(tmp_path, "--dynamodb-chaos")
    assert "chaos examined 1 test" in result.output, result.output
    assert not result.failed, result.output
    assert ("unprocessed_items" in result.output) != edits, result.output
    assert ("pages and batches behind test_polls.py:" in result.output) == edits, result.output
