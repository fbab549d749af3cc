"""A lock that is checked with a read and taken without a condition is a race. The corpus has its plain forms."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import time
from contextlib import contextmanager
from uuid import uuid4

import boto3

table = boto3.resource("dynamodb").Table("rooms")


class Occupied(Exception):
    pass


def _get(key):
    return table.get_item(Key={"id": key}, ConsistentRead=True).get("Item")


@contextmanager
def in_a_block(key):
    if _get(key):
        raise Occupied
    table.put_item(Item={"id": key, "guest": uuid4().hex})
    try:
        yield
    finally:
        table.delete_item(Key={"id": key})


def in_a_transaction(key):
    if _get(key):
        raise Occupied
    table.meta.client.transact_write_items(TransactItems=[{"Put": {"TableName": "rooms", "Item": {"id": key}}}])
    table.delete_item(Key={"id": key})


def until_it_expires(key):
    while (item := _get(key)) and item["ends"] > time.time():
        time.sleep(100)
    table.put_item(Item={"id": key, "ends": int(time.time()) + 600})
    table.delete_item(Key={"id": key})


def inside_a_lock_that_works(key):
    table.put_item(Item={"id": "floor"}, ConditionExpression="attribute_not_exists(id)")
    if _get(key):
        raise Occupied
    table.put_item(Item={"id": key})
    table.delete_item(Key={"id": key})
    table.delete_item(Key={"id": "floor"})


def before_a_lock_that_works(key):
    if _get(key):
        raise Occupied
    table.put_item(Item={"id": key})
    table.put_item(Item={"id": "floor"}, ConditionExpression="attribute_not_exists(id)")
    table.delete_item(Key={"id": "floor"})
    table.delete_item(Key={"id": key})


def with_a_careful_release(key):
    if _get(key):
        raise Occupied
    table.put_item(Item={"id": key, "guest": "ann"})
    table.delete_item(Key={"id": key}, ConditionExpression="attribute_exists(guest)")


def after_reading_pages(key):
    start = {}
    while cursor := table.scan(Limit=1, ConsistentRead=True, **start).get("LastEvaluatedKey"):
        start = {"ExclusiveStartKey": cursor}
    table.put_item(Item={"id": key})
    table.delete_item(Key={"id": key})


def with_a_random_key(key):
    if _get(key := key + uuid4().hex):
        raise Occupied
    table.put_item(Item={"id": key})
    table.delete_item(Key={"id": key})
"""
SUITE = """
import pytest

import app, tables

pytestmark = pytest.mark.dynamodb(tables=[tables.table("rooms")])


def test_before_a_lock_that_works():
    app.before_a_lock_that_works("attic")


def test_in_a_block():
    with app.in_a_block("attic"):
        assert app.table.scan()["Count"] == 1
"""
BROKEN = ["in_a_transaction", "until_it_expires", "with_a_careful_release"]
CORRECT = ["inside_a_lock_that_works", "with_a_random_key", "after_reading_pages"]


@pytest.fixture(scope="module")
def rooms(tmp_path_factory):
    tests = (f"\n\ndef test_{name}():\n    app.{name}('attic')\n" for name in (*BROKEN, *CORRECT))
    write(
        folder := tmp_path_factory.mktemp("rooms"), {"app.py": APP, "test_rooms.py": SUITE + "".join(tests)}
    )
    return run(folder, "--trinamo", "--dynamodb-chaos-only=race", AWS_DEFAULT_REGION="us-east-1")


@pytest.mark.parametrize("name", ["in_a_block", *BROKEN])
def test_the_write_that_takes_the_lock_is_confirmed(rooms, name):
    [found] = rooms.of(f"test_{name}")
    assert found.confirmed, rooms.output
    assert "Item={" in found.code or "Put" in found.code
    assert "A took it too" in " ".join(found.text.split())


@pytest.mark.parametrize("name", CORRECT)
def test_an_item_that_two_callers_cannot_take_gets_no_finding(rooms, name):
    assert f"test_{name}" in rooms.tests
    assert not rooms.of(f"test_{name}"), rooms.output
    assert f"test_{name}" not in rooms.failed


def test_a_flag_in_front_of_a_conditional_write_gets_only_advice(rooms):
    assert [each.confirmed for each in rooms.of("test_before_a_lock_that_works")] == [False], rooms.output
