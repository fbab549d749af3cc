"""The runs start with the tables of moto's server, and with those that only moto would accept."""

import boto3
import pytest
from moto import mock_aws
from moto.dynamodb.models import dynamodb_backends
from moto.server import ThreadedMotoServer

from testing.simulation.support import ITEMS, NOWHERE, add, fails, passes, read
from testing.simulation.test_clients import Counter
from trinamo.testing import mock_dynamodb

pytestmark = pytest.mark.slow


def counts(sim):
    sim.together(add)
    assert read("counter")["n"] == 8


def test_the_tables_of_a_server_count_while_it_runs():
    server = ThreadedMotoServer(ip_address="127.0.0.1", port=0, verbose=False)
    server.start()
    try:
        url = f"http://127.0.0.1:{server.get_host_and_port()[1]}"
        db = boto3.Session().resource("dynamodb", **NOWHERE | {"endpoint_url": url})
        db.create_table(**ITEMS).put_item(Item={"id": "counter", "n": 7})
        passes(counts, tables=[], runs=1)
    finally:
        server.stop()
    try:
        assert "table, run pytest with --trinamo" in fails(
            counts, Exception, tables=[], runs=1, fixtures=True
        )
    finally:
        dynamodb_backends.reset()


def test_a_table_of_pynamodb_needs_no_capacity():
    class Plain(Counter):
        _connection = None  # otherwise it inherits the one that another test has opened

        class Meta:
            table_name, region = "items", "us-east-1"
            aws_access_key_id = aws_secret_access_key = "a"

    with mock_aws():
        Plain.create_table()
        Plain("counter", n=7).save()
        passes(counts, tables=[], runs=1)


@pytest.mark.parametrize("engine", [mock_aws, mock_dynamodb])
def test_the_runs_have_the_tags_and_the_recovery_period_of_a_table(engine):
    name, tags = {"TableName": "items"}, [{"Key": "team", "Value": "shop"}]
    recovery = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": 7}

    def has_settings(sim):
        db = boto3.Session().client("dynamodb", **NOWHERE)
        table = {"ResourceArn": db.describe_table(**name)["Table"]["TableArn"]}
        assert db.list_tags_of_resource(**table)["Tags"] == tags
        backups = db.describe_continuous_backups(**name)["ContinuousBackupsDescription"]
        assert backups["PointInTimeRecoveryDescription"]["RecoveryPeriodInDays"] == 7
        sim.together(add)

    with engine():
        db = boto3.Session(region_name="us-east-1").client("dynamodb")
        db.create_table(**ITEMS, Tags=tags)
        db.update_continuous_backups(**name, PointInTimeRecoverySpecification=recovery)
        db.put_item(**name, Item={"id": {"S": "counter"}, "n": {"N": "7"}})
        passes(has_settings, tables=[], runs=1)
