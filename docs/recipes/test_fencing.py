"""The lease with a heartbeat of docs/reference/simulate.md."""

import threading
import time
from contextlib import contextmanager, suppress

import boto3
import pytest
from boto3.dynamodb.conditions import Attr

from trinamo.testing import simulate

JOBS = {
    "TableName": "jobs",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
jobs = boto3.resource("dynamodb").Table("jobs")
Refused = jobs.meta.client.exceptions.ConditionalCheckFailedException


def extend(condition, step):
    """Make the lease last for 10 more seconds, and return its token. Each new holder raises the token."""
    return jobs.update_item(
        Key={"id": "lease"},
        UpdateExpression="SET expires = :expires ADD fence :step",
        ConditionExpression=condition,
        ExpressionAttributeValues={":expires": int(time.time()) + 10, ":step": step},
        ReturnValues="ALL_NEW",
    )["Attributes"]["fence"]


def acquire():
    while True:
        with suppress(Refused):
            return extend(Attr("expires").not_exists() | Attr("expires").lt(int(time.time())), 1)
        time.sleep(5)


@contextmanager
def lease():
    token, done = acquire(), threading.Event()

    def heartbeat():
        with suppress(Refused):
            while not done.wait(3):
                extend(Attr("fence").eq(token), 0)

    threading.Thread(target=heartbeat).start()
    try:
        yield token
    finally:
        done.set()


def total():
    return jobs.get_item(Key={"id": "total"}, ConsistentRead=True)["Item"]["n"]


def count():
    with lease():
        jobs.put_item(Item={"id": "total", "n": total() + 1})


def fenced_count():
    with lease() as token:
        item = jobs.update_item(
            Key={"id": "total"},
            UpdateExpression="SET fence = :token",
            ConditionExpression="fence <= :token",
            ExpressionAttributeValues={":token": token},
            ReturnValues="ALL_NEW",
        )["Attributes"]
        jobs.put_item(Item={**item, "n": item["n"] + 1}, ConditionExpression=Attr("fence").eq(token))


def check(sim, worker):
    jobs.put_item(Item={"id": "total", "n": 0, "fence": 0})
    callers = sim.together(worker, worker)
    assert len(callers.confirmed) <= total() <= 2


# The default faults include `pause`. Listing only that one makes these tests quick.
@pytest.mark.xfail(raises=AssertionError, strict=True, reason="the write has no fencing token")
@simulate(tables=[JOBS], faults=["pause"])
def test_no_count_is_lost(sim):
    check(sim, count)


@simulate(tables=[JOBS], faults=["pause"])
def test_the_fix(sim):
    check(sim, fenced_count)
