"""Tests for moto and for DynamoDB Local, and those with Trinamo's fixtures that were added to them."""

import pytest
from common import DB, LOCAL, MOTO_ACCOUNT, account, contents, create, earlier, put_by_script, turns
from moto import mock_aws
from tables import put


@turns("moto")
@mock_aws
def test_moto(turn):
    assert contents(DB) == {}
    create(DB, "orders", turn)
    assert (contents(DB), account(DB)) == ({"orders": {turn}}, MOTO_ACCOUNT)


@turns("local")
def test_local(local, turn):
    put_by_script(turn)
    assert contents(LOCAL) == {"orders": {"local", turn, *earlier(turn, "local", "both")}}
    assert account(LOCAL) == MOTO_ACCOUNT


@turns("both")
@mock_aws
def test_both(local, turn):
    create(DB, "orders", "on moto")
    put(LOCAL, "orders", turn)
    assert contents(DB) == {"orders": {"on moto"}}
    assert contents(LOCAL) == {"orders": {"local", turn, *earlier(turn, "local", "both")}}


@turns("fault")
@pytest.mark.dynamodb(throttling=True)
def test_fault(local, dynamodb_faults, turn):
    fault = dynamodb_faults.throttle(operation="PutItem", count=1)
    put(LOCAL, "orders", turn)
    assert (contents(LOCAL), account(LOCAL)) == ({"orders": {"local", turn}}, MOTO_ACCOUNT)
    assert fault.fired == 1
