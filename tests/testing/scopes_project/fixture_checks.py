"""Tests that were written for Trinamo."""

import pytest
from common import DB, DEFAULT_ACCOUNT, account, contents, create, turns
from tables import put, table

from trinamo.testing import mock_dynamodb


@turns("marker")
@pytest.mark.dynamodb(tables=[table("orders")])
def test_marker(turn):
    put(DB, "orders", turn)
    assert (contents(DB), account(DB)) == ({"orders": {turn}}, DEFAULT_ACCOUNT)


@turns("mock")
def test_mock(turn):
    with mock_dynamodb():
        create(DB, "orders", turn)
        assert (contents(DB), account(DB)) == ({"orders": {turn}}, DEFAULT_ACCOUNT)
