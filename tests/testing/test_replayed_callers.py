"""A test whose call does not fit as a replayed caller B hides no race with the same function in another test."""

import pytest

from testing.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3
from boto3.dynamodb.conditions import Attr

table = boto3.resource("dynamodb").Table("boats")


def paint(boat):
    item = table.get_item(Key={"id": boat}, ConsistentRead=True)["Item"]
    if item["color"] != "red":
        table.put_item(Item=item | {"color": "red"}, ConditionExpression=Attr("color").ne("red"))


def move(boat, old, new):
    table.update_item(
        Key={"id": boat},
        UpdateExpression="SET berth = :new",
        ConditionExpression="berth = :old",
        ExpressionAttributeValues={":old": old, ":new": new},
    )
"""
SUITE = """
import boto3, pytest

import app, tables


@pytest.fixture(scope="module", autouse=True)
def table():
    boto3.client("dynamodb").create_table(**tables.table("boats"))


def moor(berth):
    app.table.put_item(Item={"id": "swan", "color": "blue", "berth": berth})


@pytest.mark.parametrize("berth", ["north", "east"])
def test_move(berth):
    moor(berth)
    app.move("swan", berth, "dock")


@pytest.mark.parametrize("berth", ["west", "east"])
def test_paint(berth):
    moor(berth)
    app.paint("swan")
"""


def test_the_only_pair_of_tests_that_fits_shows_its_race(tmp_path):
    write(tmp_path, {"app.py": APP, "test_boats.py": SUITE})
    boats = run(tmp_path, "--trinamo", "--dynamodb-chaos-only=race", AWS_DEFAULT_REGION="us-east-1")
    races = [each for each in boats.findings if each.function == "paint" and "dock" in each.text]
    assert len(races) == 1, boats.output
    assert "did not finish" not in boats.output
