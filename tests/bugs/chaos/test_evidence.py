"""A finding shows what a reader needs: the keys of items, both writes, and values as the code's language writes them."""

import json

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write
from trinamo.bugs.chaos.experiments import ExaminedCall, Subject, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.outcomes.evidence import finding_of
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Address, Request, Run, Site
from trinamo.bugs.chaos.suite import Suite
from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.senders import Sender

VALUE = Result([None, True, "None", "it's False"])


@pytest.mark.parametrize(
    ("path", "result", "text"),
    [
        ("a.py", VALUE, "returns [None, True, 'None', \"it's False\"]"),
        ("a.ts", VALUE, "returns [null, true, 'None', \"it's False\"]"),
        ("a.ts", Result("reasons [None]", "Canceled"), "raises Canceled: reasons [None]"),
    ],
)
def test_constants_are_those_of_the_language(path, result, text):
    request = Request(Address(Site((), "PutItem")), Sender((Location(path, 1),)), {}, ())
    verdict = Verdict(request, "", compared=(Run(results={"A": Result(1)}), Run(results={"A": result})))
    finding = finding_of(
        ExaminedCall(Suite(), Subject("test", "f", ())), "race", Explanation("", "", ""), verdict
    )
    assert finding.actual == (f"the call {text}",)


APP = """\
import boto3

def rooms():
    return boto3.resource("dynamodb").Table("rooms")

def route(handler):
    def wrapper(name):
        return handler(name)
    return wrapper

@route
def book(name):
    if rooms().get_item(Key={"id": name}, ConsistentRead=True)["Item"]["open"]:
        rooms().put_item(Item={"terms": "x" * 300, "id": "booking"})

@route
def close(name):
    if "Item" not in rooms().get_item(Key={"id": "booking"}, ConsistentRead=True):
        rooms().update_item(Key={"id": name}, AttributeUpdates={"open": {"Value": False}})

def build(name):
    rooms().put_item(Item={"id": name, "open": True}, ConditionExpression="attribute_not_exists(id)")
    rooms().put_item(Item={"id": "plan"})

def add(name, context=None):
    try:
        rooms().put_item(Item={"id": name}, ConditionExpression="attribute_not_exists(id)")
    except Exception:
        return {"statusCode": 500, "body": context.aws_request_id}
"""
TESTS = """
import app, pytest, tables

@pytest.mark.dynamodb(tables=[tables.table("rooms")])
def test_room():
    app.build("attic")
    app.book("attic")
    app.close("attic")
    app.add("cellar")
"""


def findings(folder, code, kind):
    write(folder, {"app.py": code, "test_app.py": TESTS})
    return run(folder, f"--dynamodb-chaos-only={kind}")


@pytest.mark.slow
@pytest.mark.parametrize("decorator", ["", "@route"])
def test_shared_decorator_does_not_make_two_functions_one(tmp_path, decorator):
    result = findings(tmp_path, APP.replace("@route", decorator), "race")
    [race] = (each for each in result.findings if each.function == "book")
    assert not race.confirmed
    assert "B, a call of close, ran after" in race.text
    assert "puts {'id': 'booking', 'terms':" in result.output


@pytest.mark.slow
def test_half_done_names_both_writes_and_a_crash_swallows_no_error(tmp_path):
    [finding] = findings(tmp_path, APP, "half_done,swallowed_error").findings
    assert "after the PutItem at app.py:22 had taken effect" in finding.text
    assert "in build, the PutItem" not in finding.text


@pytest.mark.slow
@pytest.mark.parametrize("steps", ["room(name)\n    plan(name)", "for step in (room, plan): step(name)"])
def test_half_done_names_the_function_that_sends_both_writes_through_one_helper(tmp_path, steps):
    helper = f"""
def create(item):
    rooms().put_item(Item=item, ConditionExpression="attribute_not_exists(id)")

def room(name):
    create(dict(id=name, open=True))

def plan(name):
    create(dict(id="plan"))

def build(name):
    {steps}
"""
    [finding] = findings(tmp_path, APP + helper, "half_done").findings
    assert "in build, the PutItem failed after" in finding.text


BATCH_AND_LIST = """\
import boto3
db = boto3.resource("dynamodb")
rooms = db.Table("rooms")

def build(name):
    puts = [{"PutRequest": {"Item": {"id": each, "guests": []}}} for each in (name, "hall")]
    left = db.batch_write_item(RequestItems={"rooms": puts})["UnprocessedItems"]
    if left:
        db.batch_write_item(RequestItems=left)
        return left["Key"]

def book(name):
    earlier = rooms.get_item(Key={"id": name})["Item"]["guests"]
    guests = [{"name": each["name"]} for each in earlier] + [{"name": "x" * 100, "is_new": True}]
    rooms.put_item(Item={"id": name, "guests": guests})

close = add = len
"""


@pytest.mark.slow
def test_text_names_a_crash_and_estimates_growth_although_old_entries_shrink(tmp_path):
    batch, growth = findings(tmp_path, BATCH_AND_LIST, "unprocessed_items,growing_item").findings
    assert "after one retry; it raises KeyError" in " ".join(batch.text.split())
    assert "after about 3," in " ".join(growth.text.split())


HOOKS = """
import app, pytest, tables, unittest

pytestmark = pytest.mark.dynamodb(tables=[tables.table("rooms")])

def setup_function():
    app.by_setup_function()

def test_function():
    app.by_test()

class TestClass:
    def setup_method(self):
        app.by_setup_method()

    def teardown_method(self):
        app.by_teardown_method()

    def test_method(self):
        pass

class Unittest(unittest.TestCase):
    def setup_method(self, method):
        app.by_unittest()

    def test_method(self):
        pass
"""
COUNTER = """
def by_{}():
    rooms().update_item(Key={{"id": "a"}}, UpdateExpression="ADD visits :one", ExpressionAttributeValues={{":one": 1}})
"""


@pytest.mark.slow
def test_a_call_from_one_of_pytests_setup_functions_gets_no_finding(tmp_path):
    callers = "setup_function", "setup_method", "teardown_method", "unittest", "test"
    write(tmp_path, {"app.py": APP + "".join(map(COUNTER.format, callers)), "test_app.py": HOOKS})
    result = run(tmp_path, "--dynamodb-chaos-only=lost_answer")
    assert [each.function for each in result.findings] == ["by_test"], result.output


SIGN_UP = """\
import boto3
rooms = boto3.resource("dynamodb").Table("rooms")

def build(name):
    if "Item" not in rooms.get_item(Key={"id": name}, ConsistentRead=True):
        drawn = rooms.update_item(
            Key={"id": "last"},
            UpdateExpression="ADD n :step",
            ExpressionAttributeValues={":step": STEP},
            ReturnValues="UPDATED_NEW",
        )
        rooms.put_item(Item={"id": name, "number": drawn["Attributes"]["n"]})

book = close = add = len
"""


@pytest.mark.slow
@pytest.mark.parametrize(("step", "line"), [("1", "rooms.put_item("), ("50", "drawn = rooms.update_item(")])
def test_a_race_names_the_write_that_stores_a_drawn_id_and_earlier_baselines_match(tmp_path, step, line):
    [race] = findings(tmp_path, SIGN_UP.replace("STEP", step), "race").findings
    assert race.confirmed
    assert race.code.strip().startswith(line)
    entry = {"path": "app.py", "function": "build", "code": "drawn = rooms.update_item(", "occurrence": 0}
    baseline = {"version": 1, "findings": [entry | {"kind": "race", "caller": ""}]}
    write(tmp_path, {"known.json": json.dumps(baseline)})
    result = run(tmp_path, "--dynamodb-chaos-only=race", "--dynamodb-baseline=known.json")
    assert not result.failed, result.output
