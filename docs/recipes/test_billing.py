"""The tests of docs/bugs/chaos.md. They all pass without `--dynamodb-chaos`."""

import pytest
from billing import charge, charge_once, count_visit, members, remind

MEMBERS = {
    "TableName": "members",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
pytestmark = pytest.mark.dynamodb(tables=[MEMBERS])


def test_a_fee_is_charged():
    charge("ann", 100)
    assert members.get_item(Key={"id": "ann"})["Item"]["fees"] == 100


def test_a_fee_is_charged_once():
    charge_once("ann", 100)
    assert members.get_item(Key={"id": "ann"})["Item"]["fees"] == 100


def test_a_reminder_is_sent():
    members.put_item(Item={"id": "ann", "fees": 100})
    remind("ann")


def test_a_visit_is_counted():
    count_visit("ann")
    assert members.get_item(Key={"id": "ann"})["Item"]["visits"] == 1


@pytest.mark.dynamodb_chaos(exempt=True)
def test_a_new_fee_is_mailed():
    charge("bob", 50)
    remind("bob")
