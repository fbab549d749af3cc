"""A run with a verdict says in three lines what it has examined and what it has not. `-v` has the rest."""

import sys

import pytest

from testing.fresh_project import pytest_run, python_run, write

pytestmark = pytest.mark.slow

APP = """
import boto3, subprocess, sys

def client():
    return boto3.client("dynamodb", "us-east-1")

def save(name):
    client().put_item(TableName="notes", Item={"id": {"S": name}})

def publish(name):
    client().delete_item(TableName="notes", Key={"id": {"S": name}})
    subprocess.run([sys.executable, "-Sc", ""])

def names():
    return [each["id"] for each in client().scan(TableName="notes", ConsistentRead=True)["Items"]]
"""
TESTS = """
import app, pytest
from tables import table

@pytest.fixture(autouse=True)
def notes():
    app.client().create_table(**table("notes"))
    yield
    app.client().delete_table(TableName="notes")

def test_save():
    app.save("a")

def test_publish():
    app.publish("a")

def test_list():
    app.save("a")
    app.save("b")
    assert len(app.names()) == 2
"""


def report(folder, *arguments):
    write(folder, {"app.py": APP, "test_app.py": TESTS})
    flags = "--trinamo", "--dynamodb-chaos-only=lost_answer,short_pages"
    output = pytest_run(folder, *flags, *arguments, is_short=True)
    return output.partition(" DynamoDB chaos ")[2].splitlines()[1:-1]


def test_a_clean_run_of_chaos_and_the_adviser_has_three_lines(tmp_path):
    verdict, examined, rest = report(tmp_path, "--dynamodb-advice", "-k", "not list")
    assert verdict == "no findings"
    assert examined.startswith("chaos examined 1 test, ")
    assert "; the adviser examined 2 tests, " in examined
    assert rest == (
        "  did not examine 1 test, 1 request site, 1 call with side effects;"
        " tried: lost_answer, and no other behavior (-vv says which and why)"
    )
    assert "DeleteItem at app.py:11" in "".join(report(tmp_path, "-vv", "-k", "not list"))


def test_a_run_without_a_verdict_gives_its_reasons(tmp_path):
    lines = report(tmp_path, "-k", "publish")
    assert lines[0].startswith("no verdict")
    assert "  did not repeat 1 call with side effects:" in lines


def test_advice_that_is_rarely_a_bug_takes_one_line(tmp_path):
    _, line, _, totals, _, _ = report(tmp_path, "-k", "list")
    assert line.startswith("app.py:15: advice: ")
    assert (line.rpartition(" ")[2], totals) == ("[short_pages]", "1 finding: 0 confirmed, 1 advice")
    assert "LastEvaluatedKey" in "".join(report(tmp_path, "-vv", "-k", "list"))


@pytest.mark.parametrize("flags", [[], ["-v"]], ids=["short", "verbose"])
def test_trinamo_run_is_as_short(tmp_path, flags):
    write(tmp_path, {"app.py": APP, "test_app.py": TESTS})
    tests = sys.executable, "-m", "pytest", "-k", "not list"
    output = python_run(
        tmp_path, "-m", "trinamo.cli.main", "run", "--chaos-only=lost_answer", *flags, "--", *tests
    )
    lines = output[output.index("trinamo: no findings") :].splitlines()
    assert ("DeleteItem at app.py:11" in output, len(lines) > 3) == (bool(flags), bool(flags)), output
    assert flags or "1 call with side effects" in lines[2]
