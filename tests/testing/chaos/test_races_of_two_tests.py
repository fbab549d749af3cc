"""Races that need two tests are found, and no other test hides them."""

import pytest

from testing.chaos.chaos_runs import run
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


def _get(boat):
    return table.get_item(Key={"id": boat}, ConsistentRead=True)["Item"]


def _set(boat, name, value, **more):
    table.update_item(Key={"id": boat}, UpdateExpression=f"SET {name} = :v", ExpressionAttributeValues={":v": value}, **more)


def launch(boat):
    if _get(boat)["hull"] != "holed":
        _set(boat, "hull", "wet")


def launch_with_a_condition(boat):
    if _get(boat)["hull"] != "holed":
        _set(boat, "hull", "wet", ConditionExpression=Attr("hull").ne("holed"))


def wash(boat):
    _get(boat)
    _set(boat, "hull", "clean")


def hit_a_rock(boat):
    _set(boat, "hull", "holed")


def rent(boat, till):
    _set(boat, "trips", _get(boat)["trips"] + 1)  # the first race
    _set(till, "trips", _get(till)["trips"] + 5)  # the second race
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


@pytest.mark.parametrize("name", ["launch", "launch_with_a_condition", "wash", "hit_a_rock"])
def test_hull(name):
    app.table.put_item(Item={"id": name, "hull": "dry"})
    getattr(app, name)(name)


@pytest.mark.parametrize("boat", ["teal", "tern"])
def test_rent(boat):
    for key in boat, "till":
        app.table.put_item(Item={"id": key, "trips": 0})
    app.rent(boat, "till")
"""


@pytest.fixture(scope="module")
def boats(tmp_path_factory):
    write(folder := tmp_path_factory.mktemp("boats"), {"app.py": APP, "test_boats.py": SUITE})
    return run(folder, "--trinamo", "--dynamodb-chaos-only=race", AWS_DEFAULT_REGION="us-east-1")


def test_a_replayed_caller_that_does_not_fit_leaves_its_turn_to_one_that_does(boats):
    races = [each for each in boats.findings if each.function == "paint" and "dock" in each.text]
    assert len(races) == 1, boats.output
    assert "did not finish" not in boats.output


def test_a_replaced_text_is_a_race_only_if_the_call_checks_it_without_a_condition(boats):
    found = [(each.function, each.confirmed) for each in boats.findings if "hull" in each.code]
    assert found == [("launch", False)], boats.output


def test_a_confirmed_race_hides_no_other_race_of_its_call(boats):
    found = [
        each.code.partition("# ")[2] for each in boats.findings if each.function == "rent" and each.confirmed
    ]
    assert found == ["the first race", "the second race"], boats.output


@pytest.mark.parametrize(
    ("unrelated", "write_back"),
    [
        ("ADD {} :v", '_set("swan", "trips", _get("swan")["trips"])'),
        ("SET {} = :v", 'table.put_item(Item=_get("swan"))'),
    ],
)
def test_updates_of_other_attributes_do_not_hide_a_lost_count(tmp_path, unrelated, write_back):
    others = "oars", "sails", "masts", "flags"
    updates = {name: unrelated.format(name) for name in others} | {"sail": "ADD trips :v"}
    app = APP + f"def audit():\n    {write_back}\n"
    for name, text in updates.items():
        arguments = f'UpdateExpression="{text}", ExpressionAttributeValues={{":v": 1}}'
        app += f'def {name}():\n    table.update_item(Key={{"id": "swan"}}, {arguments})\n'
    suite = f"""{SUITE}
@pytest.mark.parametrize("name", {[*updates, "audit"]})
def test_one_boat(name):
    app.table.put_item(Item=dict.fromkeys({others}, 1) | dict(id="swan", trips=2))
    getattr(app, name)()
"""
    write(tmp_path, {"app.py": app, "test_boats.py": suite})
    flags = "--trinamo", "--dynamodb-chaos-only=race", "-k", "one_boat"
    ended = run(tmp_path, *flags, AWS_DEFAULT_REGION="us-east-1")
    assert [each.confirmed for each in ended.of("test_one_boat[audit]")] == [True], ended.output
