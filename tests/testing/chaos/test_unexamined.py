"""The summaries of chaos and of the adviser say what they have left out."""

import re
import sys

import pytest

from testing.fresh_project import pytest_run, python_run, write
from trinamo.testing import cluster_in_thread

pytestmark = pytest.mark.slow

APP = """\
def pages(client):
    return list(client.get_paginator("query").paginate(TableName="ships", KeyConditionExpression="id = :id"))
def batch(table):
    with table.batch_writer() as writer:
        writer.put_item(Item={"id": "a"})
def statement(client):
    client.execute_statement(Statement="SELECT * FROM ships")
def transaction(client):
    client.transact_get_items(TransactItems=[])
def other_services(client):
    client.get_paginator("get_partitions").paginate(DatabaseName="port", TableName="ships")
    client.get_paginator("query").paginate(QueryString="SELECT 1")
    client.execute_statement(Sql="SELECT 1")
def store(client, size):
    client.put_item(TableName="ships", Item={"id": {"S": "a"}, "log": {"S": "x" * size}})
"""
SUITE = """
from unittest import mock

import boto3, pytest

import app, tables


@pytest.mark.parametrize("name", ["pages", "batch", "statement", "transaction", "other_services"])
def test_mocked(name):
    getattr(app, name)(client := mock.MagicMock())
    client.execute_statement(Statement="of the test")


def test_fake():
    app.store(type("Fake", (), {"put_item": dict}), 1)


@pytest.fixture
def client(dynamodb_url):
    (client := boto3.client("dynamodb")).create_table(**tables.table("ships"))
    return client


@pytest.mark.parametrize("size", range(1, 6))
def test_values(client, size):
    app.store(client, size)


def test_large(client):
    for size in 100_000, 140_000, 300_000:
        app.store(client, size)
    client.put_item(TableName="ships", Item={"id": {"S": "of the test"}, "log": {"S": "x" * 140_000}})
"""
LARGE = "skipped 2 requests: larger than 128 KB"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    write(folder := tmp_path_factory.mktemp("unexamined"), {"app.py": APP, "test_app.py": SUITE})
    return folder


@pytest.fixture(scope="module")
def chaos(folder):
    return pytest_run(folder, "--dynamodb-chaos", "-knot large")


def test_chaos_lists_mocked_requests_that_it_cannot_examine(chaos):
    assert dict(re.findall(r"(\w+) at (\S+) \(mocked\)", chaos)) == {
        "Query": "app.py:2",
        "BatchWriteItem": "app.py:4",
        "ExecuteStatement": "app.py:7",
        "TransactGetItems": "app.py:9",
    }, chaos
    assert chaos.count("(mocked)") == 4
    assert "skipped 6 tests: no request reached Trinamo" in chaos, "the fake is among them"


def test_chaos_counts_the_tests_whose_values_it_has_not_tried(chaos):
    assert "left out the values of 3 tests" in chaos, chaos


def test_the_adviser_counts_large_requests(folder):
    assert LARGE in pytest_run(folder, "--dynamodb-advice", "-klarge")
    with cluster_in_thread(nodes=1) as server:
        assert LARGE in pytest_run(
            folder, "--dynamodb-advice", "-klarge", f"-odynamodb_endpoint={server.url}"
        )
    command = "run", "-v", "--advice", "--", sys.executable, "-m", "pytest", "-klarge"
    assert LARGE in python_run(folder, "-m", "trinamo.cli.main", *command)
