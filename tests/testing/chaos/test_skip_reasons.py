"""The summary gives the one reason that applies to a test or a request site that chaos has left out."""

import re

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3

def client(service="dynamodb"):
    return boto3.client(service)

def shards():
    arn = client().describe_table(TableName="events")["Table"]["LatestStreamArn"]
    return client("dynamodbstreams").describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]

def migrate():
    client().update_time_to_live(TableName="events", TimeToLiveSpecification={"Enabled": True, "AttributeName": "end"})

def probe():
    check = {"TableName": "events", "Key": {"id": {"S": "a"}}, "ConditionExpression": "attribute_not_exists(id)"}
    client().transact_write_items(TransactItems=[{"ConditionCheck": check}])

def publish():
    client().put_item(TableName="events", Item={"id": {"S": "a"}})

def audit(event, context):
    client().put_item(TableName="audits", Item={"id": {"S": "a"}})

def lookup():
    return client().get_item(TableName="audits", Key={"id": {"S": "a"}}, ConsistentRead=True)
"""
LIBRARY = """
import boto3

def save_session():
    boto3.client("dynamodb").put_item(TableName="audits", Item={"id": {"S": "session"}})
"""
TESTS = """
import boto3, pytest, app, session_store, tables

STREAM = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
TABLES = [tables.table("events", StreamSpecification=STREAM), tables.table("audits")]
pytestmark = pytest.mark.dynamodb(tables=TABLES)

@pytest.fixture
def session():
    session_store.save_session()
    app.migrate()

def test_stream():
    boto3.resource("dynamodb").Table("events").put_item(Item={"id": "a"})
    assert app.shards()

def test_migration():
    app.migrate()

def test_condition():
    app.probe()

def test_library():
    session_store.save_session()

def test_only_test_code(session):
    boto3.resource("dynamodb").Table("audits").put_item(Item={"id": "a"})

def test_trigger(dynamodb_cluster):
    trigger = dynamodb_cluster.trigger("events", app.audit)
    app.publish()
    trigger.caught_up()

@pytest.mark.dynamodb(tables=TABLES, mode="realistic")
def test_realistic():
    app.lookup()
"""


@pytest.fixture(scope="module")
def output(tmp_path_factory):
    folder, libraries = tmp_path_factory.mktemp("project"), tmp_path_factory.mktemp("venv") / "site-packages"
    write(libraries, {"session_store.py": LIBRARY})
    write(folder, {"app.py": APP, "test_app.py": f"import sys; sys.path.append({str(libraries)!r})\n{TESTS}"})
    ended = run(folder, "--dynamodb-chaos-only=lost_answer,swallowed_error")
    assert not ended.failed, ended.output
    return ended.output


@pytest.mark.parametrize(
    "reason",
    [
        "the code under test only reads a stream",
        "the code under test sends only control plane requests; test those in realistic mode",
        "the code under test neither reads nor writes items",
        "an installed library sends the requests",
        "only test code or fixtures send requests",
    ],
)
def test_a_test_without_a_request_site_gets_the_true_reason(output, reason):
    assert f"  skipped 1 test: {reason}" in output, output


@pytest.mark.parametrize(
    ("request_code", "reason"),
    [
        (
            'put_item(TableName="events"',
            "the test has a trigger, which would see each repeat; add a test without it",
        ),
        ('put_item(TableName="audits"', "a stream's trigger makes the call"),
        ("get_item(", "the test runs in realistic mode; add a test in settled mode"),
    ],
)
def test_a_call_that_cannot_be_undone_names_its_obstacle(output, request_code, reason):
    line = APP[: APP.index(request_code)].count("\n") + 1
    assert re.search(rf"request sites?: {reason}\n    \w+ at app.py:{line}\b", output), output
