"""A call of another test that takes its key from a counter never replaces an item of this test."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
from uuid import uuid4

import boto3

table = boto3.resource("dynamodb").Table("parcels")


def _get(key):
    return table.get_item(Key={"id": key}, ConsistentRead=True)["Item"]


def _set(key, name, value, **more):
    table.update_item(Key={"id": key}, UpdateExpression=f"SET {name} = :v", ExpressionAttributeValues={":v": value}, **more)


def _count(key):
    add = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": 1}}
    return int(table.update_item(Key={"id": key}, **add, ReturnValues="UPDATED_NEW")["Attributes"]["n"])


def by_put(city):
    table.put_item(Item={"id": (key := f"P{1000 + _count('puts')}"), "city": city})
    return key


def by_update(city):
    _set(key := f"parcel#{_count('updates'):04}", "label = :v, city", city)
    return key


def label_after_put(key):
    _set(key, "label", "to " + _get(key)["city"], ConditionExpression="attribute_exists(id)")


def label_after_update(key):
    _set(key, "label", "for " + _get(key)["city"], ConditionExpression="attribute_exists(id)")


def by_code(city):
    number = _count("codes")
    table.put_item(Item={"id": (key := "ABCDEF"[number]), "number": number, "city": city})
    return key


def label_after_code(key):
    _set(key, "label", "via " + _get(key)["city"], ConditionExpression="attribute_exists(id)")


def revise(key, city):
    table.put_item(Item={"id": key, "city": city, "revision": _count("revisions"), "archived": False})


def archive(key):
    table.put_item(Item=_get(key) | {"archived": True})


def scan(depot):
    table.put_item(Item={"id": uuid4().hex, "number": _count(depot)})


def round_down(depot):
    _set(depot, "n", _get(depot)["n"] // 10 * 10, ConditionExpression="attribute_exists(id)")
"""
SUITE = """
import boto3, pytest

import app, tables

pytestmark = pytest.mark.dynamodb(tables=[tables.table("parcels")])


@pytest.fixture
def put():
    return app.by_put("Turin")


@pytest.fixture
def updated():
    return app.by_update("Turin")


def test_put():
    app.by_put("Oslo")


def test_update():
    app.by_update("Oslo")


def test_label_after_put(put):
    app.label_after_put(put)


def test_label_after_update(updated):
    app.label_after_update(updated)


@pytest.fixture
def coded():
    return app.by_code("Turin")


def test_code():
    app.by_code("Oslo")


def test_label_after_code(coded):
    app.label_after_code(coded)


def test_revise():
    app.table.put_item(Item={"id": "route", "city": "Turin", "revision": 1, "archived": False})
    app.table.put_item(Item={"id": "revisions", "n": 1})
    app.revise("route", "Oslo")


def test_archive():
    app.table.put_item(Item={"id": "route", "city": "Turin", "revision": 1, "archived": False})
    app.archive("route")


def test_scan():
    app.scan("depot")


def test_round_down():
    app.table.put_item(Item={"id": "depot", "n": 19})
    app.round_down("depot")
"""


@pytest.fixture(scope="module")
def parcels(tmp_path_factory):
    write(folder := tmp_path_factory.mktemp("parcels"), {"app.py": APP, "test_parcels.py": SUITE})
    return run(folder, "--trinamo", "--dynamodb-chaos-only=race", AWS_DEFAULT_REGION="us-east-1")


@pytest.mark.parametrize("function", ["label_after_put", "label_after_update", "label_after_code"])
def test_the_creator_of_the_next_item_is_no_second_caller(parcels, function):
    assert f"test_{function}" in parcels.tests
    assert not parcels.of(f"test_{function}"), parcels.output


def test_a_caller_that_counts_and_adds_an_item_still_races_for_its_counter(parcels):
    [found] = parcels.of("test_round_down")
    assert found.confirmed, parcels.output
    assert "a call of scan" in found.text


def test_a_caller_that_stores_its_number_under_a_fixed_key_still_races(parcels):
    [found] = parcels.of("test_archive")
    assert found.confirmed, parcels.output
    assert "a call of revise" in found.text
