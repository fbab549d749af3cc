"""Runs a function under `simulate`, and returns what it reports."""

import boto3
import pytest

from trinamo.testing import simulate
from trinamo.testing.simulation.runner import TestRunner, running

ITEMS = {
    "TableName": "items",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
# If routing fails, a request goes to a port that cannot be open.
NOWHERE = {
    "endpoint_url": "http://127.0.0.1:0",
    "region_name": "us-east-1",
    "aws_access_key_id": "a",
    "aws_secret_access_key": "b",
}
table = boto3.Session().resource("dynamodb", **NOWHERE).Table("items")


def read(id_):
    return table.get_item(Key={"id": id_}, ConsistentRead=True).get("Item")


def add(id_="counter", to=table):
    to.update_item(Key={"id": id_}, UpdateExpression="ADD n :one", ExpressionAttributeValues={":one": 1})


class Runner(TestRunner):
    def __init__(self, token=None):
        self.token, self.remembered, self.summary = token, None, ""

    def replay_token(self):
        return self.token

    def replay_command(self, token):
        return token

    def last_failure(self, function):
        return self.remembered

    def remember_failure(self, function, token):
        self.remembered = token

    def report_pass(self, function, summary):
        self.summary = summary


def passes(test, runner=None, **options):
    """Return the summary."""
    runner = runner or Runner()
    with running(runner):
        simulate(**{"tables": [ITEMS], **options})(test)()
    return runner.summary


def fails(test, kind=AssertionError, runner=None, **options):
    """Return the message with its notes."""
    with pytest.raises(kind) as raised:
        passes(test, runner, **options)
    return "\n".join([str(raised.value), *getattr(raised.value, "__notes__", ())])


def plan_in(report):
    return report.rpartition("replay: ")[2].partition("@")[0]
