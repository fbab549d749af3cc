"""A project whose tables come from fixtures. `test_from_fixtures.py` runs it."""

import os
import signal
import threading
import time
from unittest.mock import Mock

import boto3
import pytest
from moto import mock_aws

from trinamo.testing import simulate

THINGS = {
    "TableName": "things",
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "kind")],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "kinds",
            "KeySchema": [{"AttributeName": "kind", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
    "BillingMode": "PAY_PER_REQUEST",
}
ITEM = {"id": "a", "kind": "k", "n": 0, "parts": [b"\xff\x00", {"set": {b"ab"}, "none": None}, {1, 2}, True]}


@pytest.fixture
def things():
    with mock_aws():
        table = boto3.resource("dynamodb", "ap-south-1").create_table(**THINGS)
        table.put_item(Item=ITEM)
        yield table


@pytest.fixture
def _expiring(things):
    setting = {"Enabled": True, "AttributeName": "until"}
    things.meta.client.update_time_to_live(TableName="things", TimeToLiveSpecification=setting)
    things.put_item(Item={"id": "b", "until": int(time.time()) + 1000})


@pytest.fixture
def mail():
    yield (mock := Mock())
    mock.assert_called_once()


@pytest.fixture
def seen():
    yield (runs := [])
    assert len(runs) == 2


@pytest.fixture
def bucket(things):
    bucket = boto3.resource("s3").create_bucket(Bucket="files")
    bucket.put_object(Key="old", Body=b"text")
    return bucket


@pytest.fixture
def _poller():
    ended = threading.Event()
    thread = threading.Thread(target=ended.wait, name="poller")
    thread.start()
    yield
    ended.set()
    thread.join()


def add(things):
    things.update_item(Key={"id": "a"}, UpdateExpression="ADD n :n", ExpressionAttributeValues={":n": 1})


@pytest.mark.usefixtures("_expiring")
@simulate(runs=2)
def test_items_settings_clock_and_mocks(sim, things, mail):
    assert things.scan(IndexName="kinds")["Items"] == [ITEM]
    assert things.scan()["Count"] == 2
    sim.together(lambda: add(things), mail)
    mail.assert_called_once()
    time.sleep(2000)
    assert things.scan()["Count"] == 1


@simulate(runs=2)
def test_a_trigger_gets_only_new_writes(sim, things):
    records = []
    sim.trigger("things", lambda event, _: records.extend(event["Records"]))
    sim.together(lambda: add(things))
    assert [each["eventName"] for each in records] == ["MODIFY"]


@simulate(faults=["lost_answer"])
def test_a_bug(sim, things):
    sim.together(lambda: add(things))
    count = things.scan()["Items"][0]["n"]
    assert count <= 1


@simulate(tables=[THINGS], runs=2)
def test_declared_tables_keep_their_start(sim, things, seen):
    seen.append(1)
    assert (things.scan()["Count"], time.gmtime().tm_year) == (0, 2023)


@simulate(runs=2)
def test_created_tables_keep_their_start(sim, things, seen):
    seen.append(1)
    things.meta.client.create_table(**THINGS)
    assert time.gmtime().tm_year == 2023


@simulate(tables=[THINGS], fixtures=True, runs=2)
def test_asking_for_fixtures(sim, things, mail):
    mail()
    assert things.scan()["Items"] == [ITEM]


@simulate()
def test_a_skip(sim, things):
    pytest.skip("not today")


@simulate()
def test_a_crash(sim, things):
    os.kill(os.getpid(), signal.SIGKILL)


@pytest.mark.usefixtures("_poller")
@simulate(runs=2)
def test_without_a_fork(sim, things, bucket):
    assert things.scan()["Items"] == [ITEM]
    assert [each.get()["Body"].read() for each in bucket.objects.all()] == [b"text"]
    sim.together(lambda: add(things), bucket.Object("old").delete, lambda: bucket.put_object(Key="new"))
