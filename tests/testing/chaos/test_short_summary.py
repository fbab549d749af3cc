"""The default report is short, and says in three lines what the run has examined and what it has not. `-v` has the rest."""

import re
import sys

import pytest

from cli.calls import output_of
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
FAULTY_APP = """
def like(name):
    client().update_item(TableName="notes", Key={"id": {"S": name}}, UpdateExpression="ADD likes :n", ExpressionAttributeValues={":n": {"N": "1"}})

def tip(name):
    client().update_item(TableName="notes", Key={"id": {"S": name}}, UpdateExpression="ADD cents :n", ExpressionAttributeValues={":n": {"N": "5"}})

def announce(name):
    try:
        client().put_item(TableName="notes", Item={"id": {"S": name}}, ConditionExpression="attribute_not_exists(id)")
    except client().exceptions.ConditionalCheckFailedException:
        return
    client().put_item(TableName="notes", Item={"id": {"S": "news of " + name}})

def count():
    return len(client().scan(TableName="notes", ConsistentRead=True)["Items"])
"""
MORE_TESTS = """
@pytest.mark.parametrize("name", ["like", "tip", "announce"])
def test_write(name):
    getattr(app, name)("a")

def test_count():
    app.save("a")
    app.save("b")
    assert app.count() == 2
"""


def report(folder, *arguments, app=APP, tests=TESTS):
    write(folder, {"app.py": app, "test_app.py": tests})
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


@pytest.fixture(scope="module")
def paragraphs(tmp_path_factory):
    """The default report on two confirmed bugs, likely advice, and rare advice at two places."""
    folder = tmp_path_factory.mktemp("faulty")
    lines = report(folder, "-k", "not publish", app=APP + FAULTY_APP, tests=TESTS + MORE_TESTS)
    return "\n".join(lines).split("\n\n")


def labels(paragraph):
    return " ".join(re.findall(r"^  (\w+):", paragraph, re.MULTILINE))


def test_the_index_has_the_confirmed_bugs_and_then_the_likely_advice(paragraphs):
    assert re.findall(r"^(\S+): (\w+): .* \[(\w+)\]$", paragraphs[0], re.MULTILINE) == [
        ("app.py:18", "confirmed", "lost_answer"),
        ("app.py:21", "confirmed", "lost_answer"),
        ("app.py:25", "advice", "lost_answer"),
    ]


def test_a_confirmed_bug_shows_the_difference_and_advice_only_what_was_seen(paragraphs):
    assert labels(paragraphs[1]) == "code in seen expected actual fix more repeat accept"
    assert re.findall(r"(expected|actual): .*'likes': (\d)", paragraphs[1]) == [
        ("expected", "1"),
        ("actual", "2"),
    ]
    assert labels(paragraphs[3]) == "code seen fix more repeat accept"


def test_a_second_bug_with_the_same_fix_points_to_the_first(paragraphs):
    assert labels(paragraphs[2]) == "code in seen expected actual fix repeat accept"
    assert "  fix:      as for app.py:18\n" in paragraphs[2]


def test_the_commands_of_a_short_report_print_what_it_leaves_out(paragraphs):
    rule, _, helper = re.findall(r"trinamo explain (\S+)", "\n".join(paragraphs))
    assert "ClientRequestToken" in "".join(output_of("explain", rule))
    assert "def transact(" in "".join(output_of("explain", helper))


def test_rare_advice_at_two_places_shares_a_line_and_counts_twice(paragraphs):
    _, line = paragraphs[-2].splitlines()
    assert re.fullmatch(r"app.py:15: advice: .* \[short_pages\]; also at app.py:31", line)
    assert paragraphs[-1].startswith("5 findings: 2 confirmed, 3 advice\nchaos examined ")
