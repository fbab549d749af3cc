"""What a repeat gives to a test's callback is removed, so that the test sees only its own call."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3

def subscribe(name, notify):
    boto3.client("dynamodb").update_item(
        TableName="lists", Key={"id": {"S": "news"}}, UpdateExpression="ADD readers :one", ExpressionAttributeValues={":one": {"N": "1"}}
    )
    notify(name)
"""
TESTS = """
import collections, functools, pytest, app, tables

pytestmark = pytest.mark.dynamodb(tables=[tables.table("lists")])

def test_subscribe():
    sent = collections.deque() if CONTAINER == "deque" else []
    app.subscribe("ada", CALLBACK)
    assert list(sent) == ["ada"]
"""


@pytest.mark.parametrize(
    ("container", "callback"),
    [
        ("list", "sent.append"),
        ("deque", "functools.partial(sent.insert, 0)"),
        (
            "list",
            "functools.partial(lambda ids, to, name: next(ids) and to.append(name), iter(object, 0), sent)",
        ),
    ],
)
def test_a_container_behind_a_callback_is_restored(tmp_path, container, callback):
    tests = TESTS.replace("CONTAINER", repr(container)).replace("CALLBACK", callback)
    write(tmp_path, {"app.py": APP, "test_app.py": tests})
    ended = run(tmp_path, "--dynamodb-chaos-only=lost_answer")
    assert [each.kinds for each in ended.findings] == [["lost_answer"]], ended.output
    assert "failed in the run for chaos" not in ended.output
