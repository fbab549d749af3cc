"""A backfill that multiplies prices is right beside writers and a deleter, under every fault. Simpler loops are not."""

from contextlib import suppress

import pytest

from testing.simulation.support import fails, passes, read, table
from trinamo.client import Add, Attr, ConditionalCheckFailed, Set, TransactionCanceled, connect
from trinamo.client.errors import ServerError

pytestmark = pytest.mark.slow

DOLLARS = {"raised": 3, "deleted": 5, "charged": 7}
PENDING = Attr("unit").missing()


def to_cents(item):
    amounts = [Set(name, value * 100) for name, value in item.items() if name in ("price", "fee")]
    return *amounts, Set("unit", "cent")


async def backfill(items):
    await items.backfill(to_cents, filter=PENDING, segments=2, attributes=["price", "fee", "raises"])


def loop(condition):
    async def run(items):
        async for item in items.scan(filter=PENDING, consistent=True):
            with suppress(ConditionalCheckFailed):
                await items.update({"id": item["id"]}, *to_cents(item), condition=condition(item))

    return run


def beside_a_service(convert):
    def test(sim):
        for name, price in DOLLARS.items():
            table.put_item(Item={"id": name, "price": price})

        async def converter():
            async with connect(sim) as db:
                await convert(db.table("items"))

        async def writer():
            """Adds one dollar, in the item's unit. A transaction can conflict with the backfill's update."""
            async with connect(sim) as db:
                for amount, is_its_unit in (1, PENDING), (100, ~PENDING):
                    with suppress(TransactionCanceled):
                        async with db.transaction() as t:
                            changes = Add("price", amount), Set("raises", 1)
                            t.update("items", {"id": "raised"}, *changes, condition=is_its_unit)
                        return

        async def charger():
            """Adds an attribute: a fee of two dollars, in the item's unit."""
            async with connect(sim) as db:
                for amount, is_its_unit in (2, PENDING), (200, ~PENDING):
                    with suppress(ConditionalCheckFailed):
                        return await db.table("items").update(
                            {"id": "charged"}, Set("fee", amount), condition=is_its_unit
                        )
            return None

        async def deleter():
            async with connect(sim) as db:
                await db.table("items").delete({"id": "deleted"})

        first, writing, _, deleting = sim.together(converter, writer, charger, deleter)
        [second] = sim.together(converter)  # as after a kill
        runs = first, second
        assert all(isinstance(each.error, ServerError | None) for each in runs)  # after ten in a row
        is_complete = any(not each.killed and each.error is None for each in runs)
        items = {name: item for name in DOLLARS if (item := read(name))}
        assert not (deleting.confirmed and "deleted" in items), "a deleted item is back"
        assert not writing.confirmed or items["raised"]["raises"] == 1
        for name, item in items.items():
            assert item.keys() <= {"id", "price", "unit", "raises", "fee"}
            assert "unit" in item or not is_complete
            dollars = DOLLARS[name] + item.get("raises", 0)
            assert item["price"] == dollars * (100 if "unit" in item else 1), "a price is wrong"
            assert item.get("fee") in (None, 200 if "unit" in item else 2), "a fee is wrong"

    return test


@pytest.mark.soak
def test_the_backfill_passes():
    summary = passes(beside_a_service(backfill))
    for fault in "lost_answer", "throttle", "transaction_conflict", "kill", "hold":
        assert fault in summary.partition("faults tried: ")[2]


def test_the_backfill_passes_while_leaders_fail():
    summary = passes(beside_a_service(backfill), nodes=3, faults=["crash", "partition"], runs=40)
    assert all(fault in summary.partition("faults tried: ")[2] for fault in ("crash", "partition"))


def test_a_naive_loop_fails():
    report = fails(beside_a_service(loop(lambda _: None)), faults=["hold"])
    assert "a deleted item is back" in report or " is wrong" in report


def test_a_loop_that_requires_only_a_pending_item_loses_a_write():
    report = fails(
        beside_a_service(loop(lambda item: Attr("id").exists() & PENDING & same(item, "fee"))),
        faults=["hold"],
    )
    assert "a price is wrong" in report


def test_a_loop_that_requires_only_the_listed_attributes_misses_a_new_one():
    report = fails(beside_a_service(loop(lambda item: PENDING & same(item, "price"))), faults=["hold"])
    assert "a fee is wrong" in report


def same(item, name):
    return Attr(name) == item[name] if name in item else Attr(name).missing()
