"""Simulated tests with less usual fixtures. All of them pass. `test_forked_runs.py` runs them."""

import json
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import boto3
import freezegun
import pytest
import time_machine
from moto import mock_aws

from trinamo.testing import cluster_in_thread, mock_dynamodb, simulate

SEATS = {
    "TableName": "seats",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
OTHER = {**SEATS, "TableName": "other"}


def filled(**named):
    table = boto3.resource("dynamodb", "eu-north-1", **named).create_table(**SEATS)
    table.put_item(Item={"id": "1a"})
    return table


def take(sim, seats):
    assert seats.scan()["Items"] == [{"id": "1a"}]
    sim.together(lambda: seats.delete_item(Key={"id": "1a"}))


@pytest.fixture
def seats():
    with mock_aws():
        yield filled()


@pytest.fixture(params=["moto", "regions", "own cluster"])
def configured(request):
    kinds = {
        "moto": mock_aws,
        "regions": lambda: mock_dynamodb(regions=True),
        "own cluster": cluster_in_thread,
    }
    with kinds[request.param]() as cluster:
        keys = {"aws_access_key_id": "111122223333", "aws_secret_access_key": "b"}
        table = filled(endpoint_url=cluster.url, **keys) if request.param == "own cluster" else filled()
        client, arn = table.meta.client, table.table_arn
        client.update_continuous_backups(
            TableName="seats", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
        )
        root = {"AWS": f"arn:aws:iam::{arn.split(':')[4]}:root"}
        statement = {"Effect": "Allow", "Principal": root, "Action": "dynamodb:GetItem", "Resource": arn}
        client.put_resource_policy(
            ResourceArn=arn, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]})
        )
        yield table


@simulate(runs=2)
def test_settings_region_and_account(sim, configured):
    take(sim, configured)
    client = configured.meta.client
    assert client.describe_table(TableName="seats")["Table"]["TableArn"] == configured.table_arn
    backups = client.describe_continuous_backups(TableName="seats")["ContinuousBackupsDescription"]
    assert backups["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"] == "ENABLED"
    assert "GetItem" in client.get_resource_policy(ResourceArn=configured.table_arn)["Policy"]


@simulate(tables=[OTHER], runs=2)
def test_a_declared_table_beside_that_of_a_fixture(sim, seats):
    seats.meta.client.put_item(TableName="other", Item={"id": "x"})
    take(sim, seats)


@pytest.fixture
def marked(dynamodb_url):
    (table := boto3.resource("dynamodb", endpoint_url=dynamodb_url).Table("seats")).put_item(
        Item={"id": "1a"}
    )
    return table


@pytest.mark.dynamodb(tables=[SEATS])
@simulate(runs=2)
def test_items_of_a_fixture_in_a_declared_table(sim, marked):
    take(sim, marked)


@pytest.mark.parametrize("freeze", [freezegun.freeze_time, time_machine.travel])
def test_frozen_time(seats, freeze):
    @simulate(runs=2)
    def test(sim):
        if time.gmtime().tm_year == 2012:  # like a token that has not expired
            take(sim, seats)
            taken.append(True)

    taken = []
    with freeze("2012-03-04"):
        test()
    assert taken


def test_an_open_file_is_rewound(seats, tmp_path):
    @simulate(runs=2)
    def test(sim):
        assert file.read() == "text"
        take(sim, seats)

    (tmp_path / "upload").write_text("text")
    with (tmp_path / "upload").open() as file:
        test()


def test_an_idle_pool_does_not_prevent_a_fork(seats):
    @simulate(runs=2)
    def test(sim):
        take(sim, seats)
        assert pool.submit(tickets.pop).result() == 1

    tickets = [1]
    with ThreadPoolExecutor(1) as pool:
        pool.submit(int).result()
        test()


def test_a_test_with_its_own_tables_has_no_extra_run_without_a_fork(seats):
    @simulate(runs=2)
    def test(sim):
        years.append(time.gmtime().tm_year)
        filled()

    years, timer = [], threading.Timer(600, int)
    timer.start()
    try:
        test()
    finally:
        timer.cancel()
        timer.join()
    assert years == [2023, 2023]


def test_an_unused_table_may_have_what_only_moto_accepts(seats):
    boto3.resource("dynamodb").create_table(**OTHER).put_item(
        Item={"id": "x", "deep": json.loads("[" * 40 + "]" * 40)}
    )
    simulate(runs=2)(take)(seats=seats)


def test_an_unread_error_and_a_real_file_are_reported(seats, tmp_path):
    def book():
        seats.put_item(Item={"id": "2b"})
        if "Item" not in (found := seats.get_item(Key={"id": "2b"})):
            (tmp_path / "missed.csv").write_text("2b")
        return found["Item"]

    with pytest.raises(KeyError, match=r"writes to .*missed\.csv"):
        simulate(faults=["stale_reads"])(lambda sim: sim.together(book))()


def test_a_subtest_that_fails_after_a_fault(seats, subtests):
    def test(sim, block):
        [caller] = sim.together(lambda: seats.put_item(Item={"id": "2b"}))
        with block():
            assert not caller.killed

    class Case(unittest.TestCase):
        @simulate(faults=["kill"], runs=4)
        def test_it(self, sim):
            test(sim, self.subTest)

    assert len(Case("test_it").run().failures) == 1
    with pytest.raises(AssertionError, match="A1:kill"):
        simulate(faults=["kill"], runs=4)(lambda sim: test(sim, subtests.test))()


@simulate(runs=2)
def test_code_that_creates_a_missing_table(sim, seats):
    with suppress(seats.meta.client.exceptions.ResourceInUseException):
        seats.meta.client.create_table(**SEATS)
    take(sim, seats)


@simulate(runs=2)
def test_a_skip_for_a_missing_table(sim, seats):
    if not seats.meta.client.list_tables()["TableNames"]:
        pytest.skip("no table")
    take(sim, seats)


def test_a_breakpoint_sees_the_fixtures(seats, monkeypatch, tmp_path):
    monkeypatch.setattr("sys.breakpointhook", lambda: (tmp_path / str(time.gmtime().tm_year)).touch())

    @simulate(runs=1)
    def test(sim):
        breakpoint()  # noqa: T100 - the subject of the test
        take(sim, seats)

    with time_machine.travel("2012-03-04"):
        test()
    assert [each.name for each in tmp_path.iterdir()] == ["2012"]
