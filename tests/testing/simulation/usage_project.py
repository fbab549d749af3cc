"""The ways to write a simulated test in a user's project. `test_under_pytest.py` runs them."""

import asyncio
import unittest
from unittest import mock

import boto3
import pytest

from trinamo.testing import simulate

OWN = {
    "TableName": "own",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
client = boto3.client("dynamodb")
simulated = simulate(tables=[OWN], runs=4)


def put(table="own"):
    client.put_item(TableName=table, Item={"id": {"S": "a"}})


@pytest.fixture
def callers():
    return 2


@pytest.mark.parametrize("table", ["own", "of_project"])
@simulated
def test_function(callers, sim, table):
    assert client.scan(TableName=table)["Count"] == 0
    assert len(sim.together(*[lambda: put(table)] * callers)) == 2


@pytest.mark.dynamodb(tables=[{**OWN, "TableName": "of_marker"}])
class TestClass:
    @simulated
    def test_method(self, sim):
        assert client.list_tables()["TableNames"] == ["of_marker", "of_project", "own"]
        sim.together(put)


class Case(unittest.TestCase):
    @simulated
    @mock.patch("os.getlogin")
    def test_unittest(self, getlogin, sim):
        assert isinstance(getlogin, mock.Mock)
        sim.together(put)


@simulated
async def test_coroutine(sim, dynamodb):
    await asyncio.sleep(1000)
    await dynamodb.table("own").put({"id": "b"})
    await sim.together(put)
    assert client.get_item(TableName="own", Key={"id": {"S": "b"}})["Item"]


@simulated
def test_skipped(sim):
    pytest.skip("not today")


def test_the_shared_cluster_has_none_of_that():
    assert client.list_tables()["TableNames"] == ["of_project"]
    assert client.scan(TableName="of_project")["Count"] == 0
