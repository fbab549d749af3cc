"""The setting `dynamodb_functions`: tests run the stream functions of their template."""

import re
from pathlib import Path

import pytest

from testing.fresh_project import pytest_run, write
from toolchains import needs

pytestmark = pytest.mark.slow

TABLE = """
  {name}:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: {table}
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{{AttributeName: id, AttributeType: S}}]
      KeySchema: [{{AttributeName: id, KeyType: HASH}}]
      StreamSpecification: {{StreamViewType: NEW_IMAGE}}"""
FUNCTION = """
  {name}:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: {folder}
      Handler: app.handler
      Policies: [{{DynamoDBCrudPolicy: {{TableName: !Ref {target}}}}}]
      Environment: {{Variables: {{TARGET: !Ref {target}}}}}
      Events:
        Changes:
          Type: DynamoDB
          Properties:
            Stream: !GetAtt {source}.StreamArn
            StartingPosition: TRIM_HORIZON
            BatchSize: 2"""
FILTER = """
            FilterCriteria:
              Filters: [{Pattern: '{"dynamodb": {"NewImage": {"status": {"S": ["filled"]}}}}'}]"""
TEMPLATE = "".join(
    [
        "Transform: AWS::Serverless-2016-10-31\nResources:",
        *(TABLE.format(name=f"{each}Table", table=each) for each in ("orders", "totals", "audit", "copies")),
        FUNCTION.format(name="Audit", folder="audit", source="totalsTable", target="auditTable"),
        FUNCTION.format(name="Totals", folder="totals", source="ordersTable", target="totalsTable") + FILTER,
        FUNCTION.format(name="Copies", folder="totals", source="ordersTable", target="copiesTable"),
    ]
)
APP = """
import os
import boto3
from helper import MARK

table = boto3.resource("dynamodb").Table(os.environ["TARGET"])

def handler(event, context=None):
    assert len(event["Records"]) <= 2 and context.function_name
    for record in event["Records"]:
        key = record["dynamodb"]["Keys"]["id"]["S"]
        if key == "bad":
            raise ValueError("no price")
        table.put_item(Item={"id": key, "by": MARK, "target": os.environ["TARGET"]})
"""
COUNTER = """
import os
import boto3

table = boto3.resource("dynamodb").Table(os.environ["TARGET"])

def handler(event, context):
    for record in event["Records"]:
        table.update_item(Key={"id": "all"}, UpdateExpression="ADD n :one", ExpressionAttributeValues={":one": 1})
"""
COMMON = """
import os
import boto3, pytest
from trinamo.testing import simulate

def order(key, status="filled"):
    boto3.resource("dynamodb").Table("orders").put_item(Item={"id": key, "status": status})

def items(table):
    found = boto3.resource("dynamodb").Table(table).scan(ConsistentRead=True)["Items"]
    return sorted(found, key=lambda each: each["id"])
"""
TESTS = """
@pytest.mark.parametrize("prefix", "abc")
def test_each_function_has_its_filter_modules_and_variables(dynamodb_functions, prefix):
    for number in range(5):
        order(f"{prefix}{number}", "filled" if number else "open")
    dynamodb_functions.caught_up(60)
    keys = [f"{prefix}{number}" for number in range(5)]
    assert items("totals") == [{"id": each, "by": "totals", "target": "totals"} for each in keys[1:]]
    assert items("audit") == [{"id": each, "by": "audit", "target": "audit"} for each in keys[1:]]
    assert items("copies") == [{"id": each, "by": "totals", "target": "copies"} for each in keys]
    assert dynamodb_functions.triggers["orders-Totals"].statistics.records == 4
    assert "TARGET" not in os.environ
    order("left over")

def test_the_error_of_a_function_is_raised(dynamodb_functions):
    order("bad")
    with pytest.raises(ValueError, match="no price"):
        dynamodb_functions.caught_up()

def test_a_test_replaces_a_variable(dynamodb_functions, monkeypatch):
    monkeypatch.setenv("TARGET", "mine")
    order("a")
    dynamodb_functions.caught_up()
    assert items("totals")[0]["target"] == "mine"

def test_the_functions_outlast_a_reset(dynamodb_functions, dynamodb_cluster):
    dynamodb_cluster.reset()
    dynamodb_cluster.load("template.yaml")
    order("a")
    dynamodb_functions.caught_up()
    assert [each["id"] for each in items("audit")] == ["a"]

@pytest.mark.dynamodb(regions=True)
def test_another_kind_of_cluster(dynamodb_functions):
    order("a")
    dynamodb_functions.caught_up()
    assert [each["id"] for each in items("audit")] == ["a"]

@simulate(runs=6)
def test_simulated(sim):
    callers = sim.together(lambda: order("a"), lambda: order("b", "open"))
    filled = [each["id"] for each in items("orders") if each["status"] == "filled" and each["id"] != "seed"]
    assert [each["id"] for each in items("audit")] == filled
    assert sim.functions["orders-Totals"].calls >= len(filled)
"""


def project(folder, tests, functions="Audit Totals Copies", **more):
    entries = "".join(f"\n  {each}" for each in functions.split())
    files = {
        "pytest.ini": f"[pytest]\ndynamodb_tables =\n  template.yaml\n  orders=seed.json\ndynamodb_functions ={entries}\n",
        "template.yaml": TEMPLATE,
        "seed.json": '[{"id": "seed", "status": "filled"}]',
        "test_app.py": COMMON + tests,
    }
    for name in "totals", "audit":
        files |= {f"{name}/app.py": APP, f"{name}/helper.py": f"MARK = {name!r}"}
    write(folder, files | more)


@pytest.mark.soak_cases("()-us-east-1", "('-n', '2')-us-east-1")
@pytest.mark.parametrize(
    ("flags", "region"), [((), "us-east-1"), ((), "eu-west-1"), (("-n", "2"), "us-east-1")], ids=str
)
def test_every_test_gets_the_functions_as_the_template_declares_them(tmp_path, flags, region):
    project(tmp_path, TESTS, **{"conftest.py": f"import os; os.environ['AWS_DEFAULT_REGION'] = {region!r}"})
    output = pytest_run(tmp_path, *flags)
    assert "8 passed" in output, output


def test_the_example_of_the_manual_runs(tmp_path):
    page = (Path(__file__).parents[2] / "docs/dynamodb/triggers.md").read_text()
    section = page.partition("## Your template's functions in tests")[2]
    settings, test = re.findall(r"```\w+\n(.*?)```", section, re.DOTALL)[:2]
    project(tmp_path, "", **{"pyproject.toml": settings, "test_app.py": test})
    (tmp_path / "pytest.ini").unlink()
    output = pytest_run(tmp_path)
    assert "1 passed" in output, output


PATCHED = """
os.environ["TARGET"] = "totals"
import sys; sys.path.append("totals")
from totals import app

def test_patch(dynamodb_functions, monkeypatch):
    monkeypatch.setattr(app, "MARK", "patched")
    order("a")
    dynamodb_functions.caught_up()
    assert (items("totals")[0]["by"], items("audit")[0]["by"]) == ("patched", "audit")

def test_hasty(dynamodb_functions):
    order("bad")
    with pytest.raises(ValueError):
        dynamodb_functions.triggers["orders-Totals"].caught_up()

def test_late(dynamodb_functions, monkeypatch):
    import threading
    monkeypatch.setattr(app, "handler", lambda *_: released.wait())
    released = threading.Event()
    order("a")
    with pytest.raises(TimeoutError, match="the trigger .* has not caught up within 0.2 s"):
        dynamodb_functions.caught_up(timeout=0.2)
    released.set()
"""


def test_a_handler_that_the_tests_import_is_the_same_module(tmp_path):
    project(tmp_path, PATCHED, "Audit Totals")
    output = pytest_run(tmp_path)
    assert "3 passed" in output, output
    assert (
        "the function of the trigger orders-Totals failed in test_app.py::test_hasty: ValueError: no price"
        in output
    )


UNDER_WAY = """
os.environ["TARGET"] = "totals"
import sys, threading; sys.path.append("totals")
from totals import app

def test_under_way(dynamodb_functions, monkeypatch):
    began, awaited, handler = threading.Event(), threading.Event(), app.handler
    monkeypatch.setattr(app, "handler", lambda *given: (began.set(), awaited.wait(), handler(*given)))
    trigger = dynamodb_functions.triggers["orders-Totals"]._trigger
    caught_up = trigger.caught_up
    monkeypatch.setattr(trigger, "caught_up", lambda **options: awaited.set() or caught_up(**options))
    order("a")
    began.wait()
    dynamodb_functions.caught_up()
    assert [each["id"] for each in items("audit")] == ["a"]
"""


def test_a_wait_covers_the_writes_of_a_call_that_is_under_way(tmp_path):
    # The window keeps Audit from beginning its call before that of Totals ends.
    window = "BatchSize: 2\n            MaximumBatchingWindowInSeconds: 1"
    template = TEMPLATE.replace("BatchSize: 2", window, 1)
    project(tmp_path, UNDER_WAY, "Audit Totals", **{"template.yaml": template})
    output = pytest_run(tmp_path)
    assert "1 passed" in output, output


COUNTED = """
def test_count(dynamodb_functions):
    order("a")
    dynamodb_functions.caught_up()
    assert items("totals")[0].get("n", 1) == 1
"""
SIMULATED = """
@simulate(runs=40)
def test_count(sim):
    sim.together(lambda: order("a"))
    assert all(each["n"] == 1 for each in items("totals"))
"""


@pytest.mark.parametrize(
    ("app", "line"), [(COUNTER, r"duplicate_records\W+.*totals.app\.py"), (APP, "no findings")]
)
def test_chaos_gives_a_function_its_records_twice(tmp_path, app, line):
    project(tmp_path, COUNTED, "Totals", **{"totals/app.py": app})
    output = pytest_run(tmp_path, "--dynamodb-chaos")
    assert re.search(line, output), output


def test_simulate_finds_a_function_that_counts_twice(tmp_path):
    project(tmp_path, SIMULATED, "Totals", **{"totals/app.py": COUNTER})
    output = pytest_run(tmp_path)
    assert "1 failed" in output, output
    assert "gets 1 stream record: INSERT a" in output


NODE = """
@pytest.mark.parametrize("key", "ab")
def test_node(dynamodb_functions, key):
    order(key)
    dynamodb_functions.caught_up()
    with open("totals/seen.txt") as file:
        *earlier, last = map(str.split, file)
    assert last[1:] == [key, "totals"] and {each[0] for each in earlier} <= {last[0]}
"""
SCRIPT = """
exports.handler = async ({ Records }) =>
  require("fs").appendFileSync("seen.txt", `${process.pid} ${Records[0].dynamodb.Keys.id.S} ${process.env.TARGET}\\n`);
"""


@needs("node")
def test_a_node_handler_keeps_its_process_between_tests(tmp_path):
    project(tmp_path, NODE, "Totals=index.handler", **{"totals/index.js": SCRIPT})
    output = pytest_run(tmp_path)
    assert "2 passed" in output, output


@pytest.mark.parametrize(
    ("functions", "flags", "line"),
    [
        ("Total", ("-n", "2"), "dynamodb_functions: Total: no function with this name has a table's stream"),
        ("Totals=nowhere.handler", (), "dynamodb_functions: Totals: there is no file"),
        ("Totals=app.other", (), "app.py has no function other"),
        ("Totals Totals=app.other", (), "gives one function several handlers"),
        ("Totals", ("-o", "dynamodb_tables="), "dynamodb_functions needs the setting dynamodb_tables"),
        ("Totals", ("-o", "dynamodb_endpoint=http://127.0.0.1:21599"), "cannot change a running server"),
        ("", (), "the fixture dynamodb_functions needs the setting"),
    ],
)
def test_a_wrong_setting_gets_one_line(tmp_path, functions, flags, line):
    project(tmp_path, COUNTED, functions)
    output = pytest_run(tmp_path, *flags)
    assert line in output, output
    assert "INTERNALERROR" not in output
