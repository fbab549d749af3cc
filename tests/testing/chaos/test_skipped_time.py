"""The sleeps that chaos skips move the clock of the repeated call, and that alone is no finding."""

import contextvars

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write
from trinamo.testing.chaos_adapter.timing.skipped_time import SkippedTime

pytestmark = pytest.mark.slow

APP = """
import uuid
from datetime import UTC, datetime, timedelta
from time import sleep, time

from boto3.dynamodb.conditions import Attr
from botocore.exceptions import ClientError


def with_lease(table, work):
    me = uuid.uuid4().hex
    for _ in range(4):
        now = datetime.now(UTC)
        free = Attr("id").not_exists() | Attr("ends").lt(now.isoformat()) | Attr("holder").eq(me)
        lease = {"id": "lease", "holder": me, "ends": (now + timedelta(minutes=2)).isoformat()}
        try:
            table.put_item(Item=lease, ConditionExpression=free)
            break
        except table.meta.client.exceptions.ConditionalCheckFailedException:
            sleep(50)
    else:
        raise TimeoutError
    work()
    try:
        table.delete_item(Key={"id": "lease"}, ConditionExpression=Attr("holder").eq(me))
    except table.meta.client.exceptions.ConditionalCheckFailedException:
        pass


def count(table):
    def work():
        seen = table.get_item(Key={"id": "count"}, ConsistentRead=True).get("Item", {"n": 0})
        table.put_item(Item={"id": "count", "n": seen["n"] + 1})

    with_lease(table, work)


def rename(table):
    with_lease(table, lambda: table.put_item(Item={"id": "name", "text": "new"}))


def stamp(table):
    for _ in range(3):
        try:
            table.put_item(Item={"id": "stamp", "hour": int(time()) // 3600})
            return
        except ClientError:
            sleep(7200)
    raise TimeoutError
"""
TESTS = """
import boto3
import pytest
from botocore.config import Config

import app

pytestmark = pytest.mark.dynamodb(tables=[{
    "TableName": "things",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}])


@pytest.fixture
def table():
    return boto3.resource("dynamodb", config=Config(retries={"total_max_attempts": 1})).Table("things")


def test_rename(table):
    app.rename(table)


def test_stamp(table):
    app.stamp(table)


def test_count(table):
    app.count(table)
"""


@pytest.fixture(scope="module")
def chaos(tmp_path_factory):
    folder = tmp_path_factory.mktemp("skipped")
    write(folder, {"app.py": APP, "test_app.py": TESTS})
    result = run(folder, "--dynamodb-chaos")
    assert "examined 3 tests, 3 calls" in result.output
    assert not result.failed, result.output
    return result


@pytest.mark.parametrize("test", ["test_rename", "test_count"])
def test_a_lease_expires_while_the_next_attempt_sleeps(chaos, test):
    assert chaos.of(test) == []


def test_a_later_timestamp_after_a_backoff_is_no_finding(chaos):
    assert chaos.of("test_stamp") == []


def test_only_the_sleeps_of_a_lone_caller_move_the_time_of_the_run():
    def sleep(seconds, is_main=True):
        contextvars.Context().run(time.skip, seconds, is_main=is_main)

    time = SkippedTime()
    with time.calling():
        sleep(10)
        sleep(200, is_main=False)  # a heartbeat
        with time.calling():  # during a request of the first caller
            sleep(3000)
    with time.calling():
        sleep(5)
    assert (time.lead.seconds, time.longest_s) == (15, 210)
