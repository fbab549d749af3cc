"""The report of a rewritten collection shows the lost element, also if two equal calls have a race of their own."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3

table = boto3.resource("dynamodb").Table("choirs")


def _get(choir):
    return table.get_item(Key={"id": choir}, ConsistentRead=True)["Item"]


def _set(choir, name, value):
    table.update_item(Key={"id": choir}, UpdateExpression=f"SET {name} = :v", ExpressionAttributeValues={":v": value})


def join(choir, name):
    singers = _get(choir)["singers"]
    if name in singers:
        raise ValueError(name)
    _set(choir, "singers", [*singers, name])


def leave(choir, name):
    singers = _get(choir)["singers"]
    if name not in singers:
        return False
    _set(choir, "singers", [each for each in singers if each != name])
    return True


def found(choir, name):
    if _get(choir)["singers"] == [name]:
        raise ValueError(name)
    _set(choir, "singers", [name])
"""
SUITE = """
import pytest

import app, tables

pytestmark = pytest.mark.dynamodb(tables=[tables.table("choirs")])


@pytest.fixture
def choir(request):
    app.table.put_item(Item={"id": request.node.name, "singers": ["ann", "bob"]})
    return request.node.name


def test_join(choir):
    app.join(choir, "cy")


def test_leave(choir):
    app.leave(choir, "ann")


def test_found(choir):
    app.found(choir, "cy")
"""


@pytest.fixture(scope="module")
def choirs(tmp_path_factory):
    write(folder := tmp_path_factory.mktemp("choirs"), {"app.py": APP, "test_choirs.py": SUITE})
    return run(folder, "--trinamo", "--dynamodb-chaos-only=race", AWS_DEFAULT_REGION="us-east-1")


@pytest.mark.parametrize("name", ["join", "leave"])
def test_the_finding_names_both_harms(choirs, name):
    [found] = choirs.of(f"test_{name}")
    text = " ".join(found.text.split())
    assert found.confirmed
    assert "B added an element to singers" in text, choirs.output
    assert "both callers pass a check" in text


def test_a_call_that_means_to_replace_the_list_loses_no_element(choirs):
    [found] = choirs.of("test_found")
    assert found.confirmed
    assert "added an element" not in " ".join(found.text.split())
