"""The client's preview of an update is the item that the server makes of it."""

from dataclasses import dataclass
from decimal import Decimal

import attrs
import pytest
import trio
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from trinamo.client import Add, Attr, Delete, DynamoError, Remove, Set, connect
from trinamo.client.codec.plain import from_item
from trinamo.client.entities import preview


@dataclass
class Shelf:
    count: Decimal
    rows: list[Decimal]
    bins: dict[str, Decimal]
    tags: set[str]
    sizes: set[Decimal]
    id: str = "1"


NUMBERS = st.sampled_from(["0", "1", "-1", "2.50", "1E+20", "0.000000001", "9" * 37]).map(Decimal)
LISTS = st.lists(NUMBERS, max_size=3)
BINS = st.dictionaries(st.sampled_from("ab"), NUMBERS)
TAGS = st.sets(st.sampled_from("xyz"))
SHELVES = st.builds(Shelf, NUMBERS, LISTS, BINS, TAGS, st.sets(NUMBERS))
PATHS = st.sampled_from(["count", "bins.a", "bins.b", "rows[0]", "rows[1]", "rows[2]", "rows[5]"])
OPERANDS = PATHS.map(Attr) | st.builds(Attr.if_missing, PATHS.map(Attr), NUMBERS | PATHS.map(Attr))
SUMS = st.builds(
    lambda a, b, form: [a + b, a - b, b - a][form], OPERANDS, NUMBERS | OPERANDS, st.integers(0, 2)
)
CHANGES = st.one_of(
    st.builds(Set, PATHS, NUMBERS | OPERANDS | SUMS),
    st.builds(Add, PATHS, NUMBERS),
    st.builds(Remove, PATHS | st.sampled_from(["rows", "tags"])),
    st.builds(Set, st.just("rows"), LISTS | LISTS.map(Attr("rows").append) | LISTS.map(Attr("rows").prepend)),
    st.builds(Set, st.just("bins"), BINS) | st.builds(Set, st.just("tags"), TAGS),
    *(st.builds(kind, st.just("tags"), TAGS.filter(bool)) for kind in (Add, Delete)),
    *(st.builds(kind, st.just("sizes"), st.sets(NUMBERS, min_size=1)) for kind in (Add, Delete)),
)
EMPTY = Shelf(Decimal(0), [], {}, set(), set())


@pytest.mark.slow
def test_the_preview_is_the_item_that_the_server_stores(thread_cluster):
    accepted = []

    async def create():
        async with connect(thread_cluster.url) as db:
            await db.table("shelves").create({"id": "S"})

    async def compare(shelf, changes):
        async with connect(thread_cluster.url) as db:
            table = db.table("shelves")
            item = table.codec.item(shelf)
            predicted = preview.changed_item(table.codec.shape(Shelf), item, changes, item)
            await table.put(shelf)
            try:
                await table.update({"id": "1"}, *changes, into=Shelf, returning=None)
            except DynamoError as error:  # nothing is stored, whatever the preview was
                if error.code != "ValidationException":
                    raise
                return
            assert from_item(predicted) == await table.get({"id": "1"}, consistent=True)
            accepted.append(changes)

    @settings(max_examples=200, deadline=None, suppress_health_check=list(HealthCheck))
    @given(SHELVES, st.lists(CHANGES, min_size=1, max_size=4))
    @example(EMPTY, [Set("rows[5]", 1), Set("rows[0]", 2)])
    @example(EMPTY, [Set("rows[5]", 1), Set("rows[2]", 2)])
    @example(EMPTY, [Set("rows[5]", 1), Remove("rows[0]")])
    def sample(shelf, changes):
        trio.run(compare, shelf, changes)

    thread_cluster.reset()
    trio.run(create)
    sample()
    assert len(accepted) > 40


@attrs.frozen
class Purse:
    coins: int = attrs.field(validator=attrs.validators.ge(0))


@pytest.mark.parametrize(
    ("value", "coins"), [(Attr("coins") + 7, 12), (Attr("coins") - 7, -2), (7 - Attr("coins"), 2)]
)
async def test_the_preview_of_a_sum_keeps_its_sign_and_its_order(thread_cluster, value, coins):
    async with connect(thread_cluster.url) as db:
        codec = db.table("purses").codec
    item = codec.item(Purse(5))
    assert from_item(preview.changed_item(codec.shape(Purse), item, [Set("coins", value)], item)) == {
        "coins": coins
    }
