"""Chaos fails the test that shows a bug, and its report can be followed from the working folder."""

import re

import pytest

from testing.fresh_project import python_run, write

pytestmark = pytest.mark.slow

APP = """
import boto3

table = boto3.resource("dynamodb", "us-east-1").Table("rooms")

def book(room, guest):
    if "Item" not in table.get_item(Key={"id": room}):
        table.put_item(Item={"id": room, "guest": guest})

def clean(room):
    item = table.get_item(Key={"id": room}, ConsistentRead=True)["Item"]
    values = {":yes": True, ":guests": item["guests"], ":about": item["about_0"] * 9}
    changes = "SET about_0 = about_0, clean = :yes, guests = :guests, about_1 = if_not_exists(about_1, :about)"
    table.update_item(Key={"id": room}, UpdateExpression=changes, ExpressionAttributeValues=values)

def move_in(room):
    table.update_item(Key={"id": room}, UpdateExpression="ADD guests :one", ExpressionAttributeValues={":one": 1})
"""
TESTS = """
import pytest, rooms
from tables import table

pytestmark = pytest.mark.dynamodb(tables=[table("rooms")])
ROOM = {"id": "r2", **{f"about_{n}": "x" * 30 for n in range(8)}, "clean": False, "guests": 1}

def test_a_free_room():
    rooms.book("r1", "ann")

def test_a_taken_room():
    rooms.table.put_item(Item={"id": "r1", "guest": "ann"})
    rooms.book("r1", "bob")

def test_moving_in():
    rooms.table.put_item(Item=ROOM)
    rooms.move_in("r2")

def test_cleaning():
    rooms.table.put_item(Item=ROOM)
    rooms.clean("r2")
"""


@pytest.fixture
def chaos(tmp_path):
    write(tmp_path, {"hotel/pytest.ini": "[pytest]\n", "hotel/rooms.py": APP, "hotel/test_rooms.py": TESTS})
    return lambda *flags: python_run(tmp_path, "-m", "pytest", "hotel", "--dynamodb-chaos", *flags)


def failed(output):
    return re.findall(r"(?m)^FAILED \S+::(\w+)", output)


@pytest.mark.soak_cases("xdist")
@pytest.mark.parametrize("flags", [[], ["-n", "2"]], ids=["serial", "xdist"])
def test_the_test_with_the_evidence_fails_again(chaos, flags):
    outputs = [chaos("--dynamodb-chaos-only=stale_reads", *flags, *more) for more in ([], ["--last-failed"])]
    assert list(map(failed, outputs)) == [["test_a_taken_room"]] * 2, outputs


def test_a_race_with_another_test_s_call_fails_again_and_shows_what_changes(chaos):
    first = chaos("--dynamodb-chaos-only=race", "-k", "not a_free and not a_taken", "-v")
    assert (
        failed(first) == failed(chaos("--dynamodb-chaos-only=race", "--last-failed")) == ["test_cleaning"]
    ), first
    assert set(re.findall(r"(\S*)\brooms\.py:\d", first)) == {"hotel/"}, first
    steps = "".join(line for line in first.splitlines() if " |" in line)
    assert ("SET clean = True" in steps, "about_" in steps) == (True, False), first
