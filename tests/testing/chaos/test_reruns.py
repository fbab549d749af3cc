"""Calls that pytest cannot repeat alone are examined by runs of their whole test."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import _thread, queue, time

def bump(table):
    seen = table.get_item(Key={"id": "total"}, ConsistentRead=True)["Item"]["n"]
    table.put_item(Item={"id": "total", "n": seen + 1})

def in_a_thread(table):
    "It waits forever if a request fails."
    done = queue.Queue()
    _thread.start_new_thread(lambda: done.put(bump(table)), ())
    done.get()

def mail(outbox, event):
    outbox += event["Records"]

def copy(table, event):
    for record in event["Records"]:
        table.put_item(Item={"id": "copy of " + record["dynamodb"]["Keys"]["id"]["S"], "at": time.time_ns()})

def tally(table, event):
    for record in event["Records"]:
        bump(table)
"""
TESTS = """
import os
from functools import partial

import boto3, pytest

import app

@pytest.fixture
def table(dynamodb_url):
    table = boto3.resource("dynamodb").create_table(
        TableName=os.urandom(6).hex(),
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
    )
    table.put_item(Item={"id": "total", "n": 0})
    return table

def deliver(cluster, table, function):
    trigger = cluster.trigger(table.name, function, filters=[{"dynamodb": {"Keys": {"id": {"S": ["a", "b"]}}}}])
    for name in "ab":
        table.put_item(Item={"id": name})
    trigger.caught_up()

def test_thread(table):
    app.in_a_thread(table)

def test_mail(table, dynamodb_cluster):
    deliver(dynamodb_cluster, table, partial(app.mail, outbox := []))
    assert len(outbox) == 2

def test_copy(table, dynamodb_cluster):
    deliver(dynamodb_cluster, table, partial(app.copy, table))

@pytest.mark.dynamodb_chaos(accept="lost_answer")
def test_tally(table, dynamodb_cluster):
    deliver(dynamodb_cluster, table, partial(app.tally, table))
"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    write(folder := tmp_path_factory.mktemp("reruns"), {"app.py": APP, "test_app.py": TESTS})
    return run(folder, "--dynamodb-chaos-only=race,duplicate_records,lost_answer")


@pytest.mark.parametrize(
    ("test", "kinds"),
    [
        ("test_thread", ["race"]),
        ("test_mail", ["duplicate_records"]),
        ("test_tally", ["duplicate_records"]),
        ("test_copy", []),
    ],
)
def test_threads_and_triggers_get_their_verdicts_in_a_table_with_a_random_name(project, test, kinds):
    assert [kind for each in project.of(test) for kind in each.kinds] == kinds, project.output
    assert (test in project.failed) == bool(kinds), project.output


def test_a_test_that_hangs_under_chaos_is_ended_and_listed(project):
    assert "did not finish 1 check: the test hangs under chaos" in project.output
    assert "Warning" not in project.output
