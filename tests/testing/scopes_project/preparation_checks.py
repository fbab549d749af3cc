"""Tests that would notice a reused checkpoint, or that their fixture was set up for them or for an earlier test."""

from datetime import UTC, datetime

import boto3
import pytest
import time_machine
from freezegun import freeze_time
from tables import ids, names, put, table

from trinamo.testing import mock_dynamodb

DB = boto3.client("dynamodb")


@pytest.mark.parametrize("freeze", [freeze_time, lambda moment: time_machine.travel(moment, tick=False)])
def test_a_declared_table_is_created_at_the_frozen_time(freeze):
    for year in 2011, 2041:
        with freeze(moment := datetime(year, 3, 4, tzinfo=UTC)), mock_dynamodb(tables=[table("dated")]):
            assert DB.describe_table(TableName="dated")["Table"]["CreationDateTime"] == moment


def test_the_reset_of_an_inner_mock_leaves_only_its_own_tables():
    inner = mock_dynamodb(tables=[table("inner")])
    with mock_dynamodb(tables=[table("outer")], throttling=True), inner:
        inner.reset()
        assert names(DB) == ["inner"]


@pytest.fixture(scope="class")
def prices(dynamodb_class):
    DB.create_table(**table("prices"))
    put(DB, "prices")


def test_the_least_policy_lacks_the_requests_of_a_fixture(prices, dynamodb_cluster):
    ids(DB, "prices")
    assert "PutItem" not in str(dynamodb_cluster.least_policy())


@pytest.fixture(scope="module")
def countries(dynamodb_module):
    DB.create_table(**table("countries"))
    put(DB, "countries", "DE")


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("id_", ["FR", "JP"])
def test_fixtures_that_are_looked_up_by_name(request, id_, order):
    for name in ["countries", "dynamodb_url"][::order]:
        request.getfixturevalue(name)
    put(DB, "countries", id_)
    assert ids(DB, "countries") == ["DE", id_]
