"""Tests for a throwaway container: they never delete their table. The last test of each function shows its bug."""

from pathlib import Path

import boto3
import depot
import pytest
from boto3.dynamodb.conditions import Attr
from botocore.exceptions import ClientError

RUNS = []


@pytest.fixture(scope="module", autouse=True)
def table():
    return boto3.resource("dynamodb").create_table(
        TableName="depot",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
    )


@pytest.fixture(autouse=True)
def parcel(table):
    table.put_item(Item={"id": "p", "weight": 1})


@pytest.mark.parametrize("number", range(3))
def test_all_parcels(number):
    assert depot.parcels()


def test_light_parcels():
    assert depot.parcels(FilterExpression=Attr("weight").lt(5))


@pytest.mark.parametrize("number", range(2))
def test_weigh_only_once(number):
    assert number not in RUNS
    RUNS.append(number)
    depot.weigh("p")


def test_weigh():
    depot.weigh("p")


def test_stamp():
    depot.stamp("p")


def test_a_reserved_word_is_refused():
    assert not depot.try_to_set("p", "zone")
    with pytest.raises(ClientError):
        depot._set("p", "zone")


def test_label():
    depot.label("p")


@pytest.mark.dynamodb_chaos(exempt=True)
def test_exempt():
    with Path("exempt.log").open("a") as log:
        log.write("ran\n")
