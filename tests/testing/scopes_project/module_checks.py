"""Tests with a fixture that prepares data for their module."""

import pytest
from common import DB, ORDER, contents, create, put_by_script, turns
from tables import put


@pytest.fixture(scope="module")
def prepared(dynamodb_module):
    create(DB, "orders", "prepared")
    yield
    DB.delete_table(TableName="orders")


@pytest.fixture(scope="module")
def seeded(prepared):
    put_by_script("seeded")


def neighbors(turn):
    """Return the places of the tests that this module has run since its setup."""
    first = int(turn)
    while first and ORDER[first - 1] in ("copy", "sharing"):
        first -= 1
    return range(first, int(turn))


@turns("copy")
def test_copy(seeded, dynamodb_url, turn):
    kinds = [ORDER[place] for place in neighbors(turn)]
    before_first_copy = neighbors(turn)[: [*kinds, "copy"].index("copy")]
    put(DB, "orders", turn)
    assert contents(DB) == {"orders": {"prepared", "seeded", turn, *map(str, before_first_copy)}}


@turns("sharing")
def test_sharing(seeded, turn):
    shared = [str(place) for place in neighbors(turn) if ORDER[place] == "sharing"]
    put(DB, "orders", turn)
    assert contents(DB) == {"orders": {"prepared", "seeded", turn, *shared}}
