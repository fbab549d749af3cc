"""Each probe checks that it finds the fixture's state, and then leaves a mess. `ORDER` names the probes to run."""

import os
import threading
from datetime import UTC, datetime, timedelta

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ReadTimeoutError
from freezegun import freeze_time
from tables import ids, put, table

IS_LOCAL = "AT_SERVER" not in os.environ
TABLES = "plain", "events", "ledger"


class Shop:
    """The state that the fixture prepares."""

    def __init__(self, cluster):
        self.db, self.streams = boto3.client("dynamodb"), boto3.client("dynamodbstreams")
        self.impatient = boto3.client(
            "dynamodb", config=Config(read_timeout=0.05, retries={"total_max_attempts": 1})
        )
        stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        cluster.load(table("plain"), table("events", StreamSpecification=stream), table("ledger"))
        recovery = {"PointInTimeRecoveryEnabled": True}
        self.db.update_continuous_backups(TableName="ledger", PointInTimeRecoverySpecification=recovery)
        cluster.split("events", {"id": "m"})
        for name in TABLES:
            put(self.db, name, "seed")
        self.seen, self.called = [], threading.Event()
        if IS_LOCAL:
            self.trigger = cluster.trigger("events", self.copy, starting_position="LATEST")
            arn = self.db.describe_table(TableName="ledger")["Table"]["TableArn"]
            self.db.export_table_to_point_in_time(TableArn=arn, S3Bucket="bucket")

    def copy(self, event):
        self.seen += keys_of(event)
        self.called.set()
        for key in keys_of(event):
            put(self.db, "plain", f"copy of {key}")

    def records(self):
        stream = {"StreamArn": self.db.describe_table(TableName="events")["Table"]["LatestStreamArn"]}
        for shard in self.streams.describe_stream(**stream)["StreamDescription"]["Shards"]:
            start = self.streams.get_shard_iterator(
                **stream, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
            )
            yield from keys_of(self.streams.get_records(ShardIterator=start["ShardIterator"]))


def keys_of(event):
    return [each["dynamodb"]["Keys"]["id"]["S"] for each in event["Records"]]


def look(shop, cluster):
    cluster.remove_snapshot(cluster.snapshot())  # it waits for any write that is still open
    assert [ids(shop.db, name) for name in TABLES] == [["seed"]] * 3
    assert list(shop.records()) == ["seed"]
    assert [each["table"] for each in cluster.describe()["partitions"]].count("events") == 2
    assert len(shop.db.list_exports()["ExportSummaries"]) == IS_LOCAL


def crud(shop, cluster):
    for name in TABLES:
        shop.db.delete_item(
            TableName=name, Key={"id": {"S": "seed"}}, ConditionExpression="attribute_exists(id)"
        )


def timeout(shop, cluster):
    cluster.faults.delay(ms=8_000, operation="PutItem")
    with pytest.raises(ReadTimeoutError):
        put(shop.impatient, "plain", "late")
    while not cluster.faults.show()[0]["fired"]:
        pass  # a busy server has yet to read the request


def advance(shop, cluster):
    cluster.clock.advance("2d")
    assert list(shop.records()) == []


def restore(shop, cluster):
    put(shop.db, "ledger", "early")
    names = {"SourceTableName": "ledger", "TargetTableName": "copy"}
    moment = datetime.now(UTC).timestamp()
    put(shop.db, "ledger", "late")
    cluster.request("RestoreTableToPointInTime", names | {"RestoreDateTime": moment})
    assert ids(shop.db, "copy") == ["early", "seed"]


def future(shop, cluster):
    with freeze_time(datetime.now(UTC) + timedelta(days=400)):
        cluster.clock.advance(0)
        assert list(shop.records()) == []


def trigger(shop, cluster):
    shop.seen.clear()
    put(shop.db, "events", "new")
    shop.trigger.caught_up()
    assert shop.seen == ["new"]
    shop.called.clear()
    cluster.faults.delay(ms=8_000, table="plain")
    put(shop.db, "events", "last")
    assert shop.called.wait(60)


@pytest.fixture(scope="module")
def shop(dynamodb_module):
    return Shop(dynamodb_module)


@pytest.mark.parametrize("name", os.environ["ORDER"].split())
def test_probe(shop, dynamodb_cluster, name):
    globals()[name](shop, dynamodb_cluster)
