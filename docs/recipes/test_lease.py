"""The complete example of docs/bugs/simulate.md."""

import time
import uuid
from contextlib import contextmanager, suppress

import boto3
import pytest
from boto3.dynamodb.conditions import Attr

from trinamo.testing import simulate

LOCKS = {
    "TableName": "locks",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
locks = boto3.resource("dynamodb").Table("locks")
Taken = locks.meta.client.exceptions.ConditionalCheckFailedException


def acquire(owner):
    """Wait for a lease of 10 seconds. Return while at least 6 seconds of it are left."""
    while True:
        now = int(time.time())
        free = Attr("id").not_exists() | Attr("until").lt(now) | Attr("owner").eq(owner)
        with suppress(Taken):
            locks.put_item(Item={"id": "job", "owner": owner, "until": now + 10}, ConditionExpression=free)
            if time.time() < now + 4:
                return
        time.sleep(2)


@contextmanager
def lease():
    owner = uuid.uuid4().hex[:4]
    acquire(owner)
    yield
    locks.delete_item(Key={"id": "job"})


@pytest.mark.xfail(raises=AssertionError, strict=True, reason="the lease has a bug")
@simulate(tables=[LOCKS])
def test_one_job_at_a_time(sim):
    running = []

    def worker():
        with lease():
            running.append(1)
            assert len(running) == 1
            time.sleep(5)
            running.pop()

    sim.together(worker, worker, worker)


@contextmanager
def fixed_lease():
    owner = uuid.uuid4().hex[:4]
    acquire(owner)
    yield
    with suppress(Taken):
        locks.delete_item(Key={"id": "job"}, ConditionExpression=Attr("owner").eq(owner))


@simulate(tables=[LOCKS])
def test_the_fix(sim):
    running = []

    def worker():
        with fixed_lease():
            running.append(1)
            assert len(running) == 1
            time.sleep(5)
            running.pop()

    sim.together(worker, worker, worker)
