"""Faults, triggers and other services on the tables of fixtures. `test_from_fixtures.py` runs it."""

import time

import boto3
import pytest
from freezegun import freeze_time
from moto import mock_aws

from trinamo.testing import simulate

KEY = {"id": {"B": b"\xff"}}


@pytest.fixture
def db():
    with mock_aws():
        client = boto3.client("dynamodb", "eu-west-1")
        for name in "orders", "prices":
            client.create_table(
                TableName=name,
                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "B"}],
                KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
                BillingMode="PAY_PER_REQUEST",
            )
            client.put_item(TableName=name, Item={**KEY, "n": {"N": "0"}})
        yield client


def add(db, table="orders"):
    statement = {"Statement": f"UPDATE {table} SET n = n + 1 WHERE id = ?", "Parameters": [KEY["id"]]}
    db.execute_transaction(TransactStatements=[statement])


@pytest.fixture
def year():
    with freeze_time("2020-02-01"):
        yield 2020


@simulate(runs=2)
def test_frozen_time(sim, year, db):
    """It comes first, so that the simulator is imported while the time is frozen."""
    records = []
    sim.trigger("orders", lambda event: records.extend(event["Records"]), record_age=100)
    sim.together(lambda: add(db))
    assert time.gmtime(records[0]["dynamodb"]["ApproximateCreationDateTime"]).tm_year == year


@simulate(faults=["transaction_conflict"], runs=12)
def test_bug_conflict(sim, db):
    callers = sim.together(lambda: add(db), lambda: add(db))
    assert not any(each.error for each in callers)


@pytest.fixture
def bucket(db):
    return boto3.resource("s3", "us-east-1").create_bucket(Bucket="files")


@simulate(faults=["kill"], runs=12)
def test_bug_handler_stores_twice(sim, db, bucket):
    sim.trigger("orders", lambda event: bucket.put_object(Key=str(time.time())))
    sim.together(lambda: add(db))
    assert len(list(bucket.objects.all())) <= 1


@pytest.fixture(params=[-1000, 1000], ids=["expired", "expiring"])
def _ttl(db, request):
    setting = {"Enabled": True, "AttributeName": "until"}
    db.update_time_to_live(TableName="prices", TimeToLiveSpecification=setting)
    db.put_item(TableName="prices", Item={**KEY, "until": {"N": str(int(time.time()) + request.param)}})


@pytest.mark.usefixtures("_ttl")
@simulate(faults=["late_ttl"], runs=4)
def test_bug_late_ttl(sim, db):
    def read():
        time.sleep(2000)
        assert "Item" not in db.get_item(TableName="prices", Key=KEY)

    sim.together(read)


@pytest.mark.usefixtures("_ttl")
@simulate(runs=4)
def test_ttl_deletes_nothing_before_the_test(sim, db):
    records = []
    sim.trigger("prices", lambda event: records.extend(event["Records"]))
    assert "Item" in db.get_item(TableName="prices", Key=KEY)
    sim.together(lambda: time.sleep(2000))
    assert [each["eventName"] for each in records] == ["REMOVE"]


@simulate(faults=["stale_reads"], runs=5)
def test_a_stale_read_misses_no_item_of_the_fixtures(sim, db):
    def work():
        add(db)
        found = db.batch_get_item(RequestItems={name: {"Keys": [KEY]} for name in ("orders", "prices")})
        assert found["Responses"]["prices"]

    sim.together(work)


@simulate(faults=["stale_reads"], runs=5)
def test_bug_stale_read_after_the_first_use_of_another_table(sim, db):
    def work():
        add(db)
        db.get_item(TableName="prices", Key=KEY)
        assert db.get_item(TableName="orders", Key=KEY)["Item"]["n"] == {"N": "1"}

    sim.together(work)


@pytest.fixture
def _migrated(db):
    keys = [{"AttributeName": "n", "KeyType": "HASH"}]
    index = {"IndexName": "by-n", "KeySchema": keys, "Projection": {"ProjectionType": "ALL"}}
    db.update_table(
        TableName="orders",
        AttributeDefinitions=[{"AttributeName": "n", "AttributeType": "N"}],
        GlobalSecondaryIndexUpdates=[{"Create": index}],
    )


@pytest.mark.usefixtures("_migrated")
@simulate(runs=1)
def test_an_index_that_a_migration_has_added(sim, db):
    assert db.scan(TableName="orders", IndexName="by-n")["Count"] == 1
