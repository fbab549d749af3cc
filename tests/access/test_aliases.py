"""The rules of aliases, without a server."""

import pytest

from trinamo.access.aliases import Alias, Aliases
from trinamo.model.tables.specs import TableAddress

OURS, THEIRS = "111111111111", "222222222222"
HOME, EAST, WEST = "eu-north-1", "us-east-1", "us-west-2"
PLACES = {(account, region) for account in (OURS, THEIRS) for region in (EAST, WEST)}


@pytest.fixture
def aliases():
    made = Aliases()
    for account, region in PLACES:
        made.add(account, region, [Alias("books", HOME, "books")])
    return made


def without_alias(aliases, stored=()):
    return {
        (account, region)
        for account, region in PLACES
        if aliases.resolve(TableAddress(account, region, "books"), stored)
        != TableAddress(account, HOME, "books")
    }


@pytest.mark.parametrize(("region", "ended"), [(None, {(OURS, EAST), (OURS, WEST)}), (EAST, {(OURS, EAST)})])
def test_a_removal_keeps_the_aliases_of_other_accounts(aliases, region, ended):
    aliases.remove(OURS, region)
    assert without_alias(aliases) == ended


def test_a_table_at_the_address_of_an_alias_comes_first(aliases):
    assert without_alias(aliases, [TableAddress(OURS, EAST, "books")]) == {(OURS, EAST)}
