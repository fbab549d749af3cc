"""Query, Scan and batches: iteration, pages, tokens, limits, unprocessed items."""

from typing import Any

import pytest

from client.stage import Stage, everywhere
from trinamo.client import (
    Attr,
    Index,
    Key,
    OutcomeUnknown,
    Policy,
    Table,
    Unprocessed,
    ValidationError,
    connect,
)
from trinamo.client.calls import known_tables

COUNT = 23


async def filled(stage: Stage, **more: Any) -> Table:
    orders = await stage.orders(**more)
    await orders.batch_put(
        {"user": "ann", "at": at, "odd": at % 2 == 1, "day": at // 10, "n": at} for at in range(COUNT)
    )
    return orders


def ats(items: list[dict[str, Any]]) -> list[int]:
    return [item["at"] for item in items]


ANN = Key("user") == "ann"


@everywhere
async def test_a_query_returns_all_items_in_order(stage: Stage) -> None:
    orders = await filled(stage)
    assert ats(await orders.query(ANN, page_size=5).all()) == list(range(COUNT))
    assert (
        ats([item async for item in orders.query(ANN, page_size=5, descending=True)])
        == list(range(COUNT))[::-1]
    )
    pages = [page async for page in orders.query(ANN, page_size=5).pages()]
    assert [len(page.items) for page in pages] == [5, 5, 5, 5, 3]
    assert pages[-1].token is None


@pytest.mark.slow
@everywhere
async def test_small_pages_are_read_to_the_end(stage: Stage) -> None:
    orders = await filled(stage)
    await stage.fault("small_pages", items=3)
    assert ats(await orders.query(ANN).all()) == list(range(COUNT))


@everywhere
async def test_key_conditions_select_a_range(stage: Stage) -> None:
    orders = await filled(stage)
    assert ats(await orders.query(ANN & Key("at").between(3, 5)).all()) == [3, 4, 5]
    assert ats(await orders.query(ANN & (Key("at") > 20)).all()) == [21, 22]
    assert ats(await orders.query(ANN & (Key("at") == 7)).all()) == [7]
    assert await orders.query((Key("user") == "nobody") & (Key("at") <= 1)).first() is None


@pytest.mark.slow
@everywhere
async def test_another_client_can_continue_with_a_token(stage: Stage) -> None:
    orders = await filled(stage)
    page = await anext(orders.query(ANN, page_size=9).pages())
    assert page.token is not None
    async with connect(stage.target) as other:
        rest = await other.table("orders").query(ANN, start=page.token).all()
    assert ats(page.items + rest) == list(range(COUNT))


@pytest.mark.slow
@everywhere
async def test_a_limit_bounds_the_results_and_its_token_continues_there(stage: Stage) -> None:
    orders = await filled(stage)
    odd = Attr("odd") == True  # noqa: E712 - an expression
    for how in ({}, {"filter": odd}, {"filter": odd, "attributes": ["at"]}, {"filter": odd, "page_size": 4}):
        wanted = [at for at in range(COUNT) if at % 2 or "filter" not in how]
        found: list[int] = []
        token = None
        while True:
            pages = [page async for page in orders.query(ANN, limit=4, start=token, **how).pages()]
            one = [item["at"] for page in pages for item in page.items]
            assert len(one) == 4 or pages[-1].token is None
            found += one
            token = pages[-1].token
            if token is None:
                break
        assert found == wanted, how
    assert await orders.query(ANN, limit=0).all() == []


@pytest.mark.slow
@everywhere
async def test_a_limit_with_a_filter_reads_whole_pages(stage: Stage) -> None:
    orders = await filled(stage)
    pages = [page async for page in orders.query(ANN, filter=Attr("n") == 20, limit=1).pages()]
    assert [(ats(page.items), page.scanned) for page in pages] == [([20], COUNT)]


@pytest.mark.slow
@everywhere
async def test_a_token_of_an_index_has_the_keys_of_both(stage: Stage) -> None:
    orders = await filled(stage, indexes=[Index("by-day", {"day": "N", "at": "N"})])
    day, one = Key("day") == 1, Attr("n") != 99
    first = await anext(orders.query(day, index="by-day", filter=one, limit=3).pages())
    rest = orders.query(day, index="by-day", filter=one, start=first.token)
    assert ats(first.items + await rest.all()) == list(range(10, 20))


@pytest.mark.slow
@everywhere
async def test_counting_does_not_fetch_items(stage: Stage) -> None:
    orders = await filled(stage)
    assert await orders.query(ANN, attributes=["at"], page_size=4).count() == COUNT
    assert await orders.scan(filter=Attr("odd") == False).count() == 12  # noqa: E712 - an expression
    assert await orders.scan(segments=3).count() == COUNT


@pytest.mark.slow
@everywhere
async def test_segments_return_each_item_once(stage: Stage) -> None:
    orders = await filled(stage)
    await orders.batch_put({"user": f"u{n}", "at": 0} for n in range(40))
    found = await orders.scan(segments=4, page_size=3).all()
    assert len(found) == COUNT + 40
    assert len({(item["user"], item["at"]) for item in found}) == COUNT + 40


@pytest.mark.slow
@everywhere
async def test_a_token_of_several_segments_continues_in_each(stage: Stage) -> None:
    orders = await stage.orders()
    await orders.batch_put({"user": f"u{n}", "at": 0} for n in range(40))
    first = await anext(orders.scan(segments=4, page_size=3).pages())
    rest = await orders.scan(segments=4, start=first.token).all()
    users = [item["user"] for item in [*first.items, *rest]]
    assert sorted(users) == sorted(f"u{n}" for n in range(40))
    with pytest.raises(ValueError, match="belongs to a read with 4 segments, not 1"):
        orders.scan(start=first.token)


@pytest.mark.slow
@everywhere
async def test_an_error_of_a_segment_is_raised_without_a_group(stage: Stage) -> None:
    orders = await filled(stage)
    with pytest.raises(ValidationError):
        await orders.scan(segments=4, filter="no syntax").all()


@everywhere
async def test_invalid_bounds_are_errors(stage: Stage) -> None:
    orders = stage.db.table("orders")
    for how in (
        {"limit": -1},
        {"page_size": 0},
        {"segments": 0},
        {"segments": 2, "limit": 1},
        {"start": "x"},
    ):
        with pytest.raises(ValueError):
            orders.scan(**how)
    with pytest.raises(TypeError):
        orders.scan(attributes="at")


@pytest.mark.slow
@everywhere
async def test_unprocessed_items_are_sent_again(stage: Stage) -> None:
    orders = await stage.orders()
    writes = await stage.fault("unprocessed", operation="BatchWriteItem", items=7, count=3)
    await orders.batch_put({"user": "ann", "at": at} for at in range(60))
    assert writes.fired == 3
    reads = await stage.fault("unprocessed", operation="BatchGetItem", items=70, count=2)
    found = await orders.batch_get({"user": "ann", "at": at} for at in range(130))
    assert sorted(ats(found)) == list(range(60))
    assert reads.fired == 2
    await orders.batch_delete({"user": "ann", "at": at} for at in range(50))
    assert await orders.scan().count() == 10


@pytest.mark.slow
@everywhere
async def test_items_that_stay_unprocessed_are_an_error(stage: Stage) -> None:
    await stage.orders()
    await stage.fault("unprocessed", operation="BatchWriteItem", items=2)
    async with connect(stage.target, retries=Policy(tries_max=3, pause_s=0.001)) as db:
        orders = db.table("orders")
        with pytest.raises(Unprocessed) as raised:
            await orders.batch_put({"user": "ann", "at": at} for at in range(30))
    left = sorted(int(write["PutRequest"]["Item"]["at"]["N"]) for write in raised.value.left)
    there = ats(await stage.db.table("orders").scan().all())
    assert sorted([*left, *there]) == list(range(30))


@pytest.mark.slow
@everywhere
async def test_items_of_a_lost_response_are_not_called_unprocessed(stage: Stage) -> None:
    await stage.orders()
    await stage.fault("lost_answer", operation="BatchWriteItem", count=1)
    await stage.fault("unprocessed", operation="BatchWriteItem", key={"user": {"S": "bob"}})
    async with connect(stage.target, retries=Policy(tries_max=3, pause_s=0.001)) as db:
        with pytest.raises(OutcomeUnknown):
            await db.table("orders").batch_put({"user": user, "at": 1} for user in ("ann", "bob"))


@pytest.mark.slow
@everywhere
async def test_a_lost_response_leaves_no_doubt_about_later_requests(stage: Stage) -> None:
    await stage.orders()
    await stage.fault("lost_answer", operation="BatchWriteItem", count=1)
    await stage.fault("unprocessed", operation="BatchWriteItem", key={"user": {"S": "bob"}})
    items = [{"user": "ann" if at < 26 else "bob", "at": at} for at in range(27)]
    async with connect(stage.target, retries=Policy(tries_max=3, pause_s=0.001)) as db:
        with pytest.raises(Unprocessed, match=r"^1 in a batch"):
            await db.table("orders").batch_put(items)


@pytest.mark.slow
@everywhere
async def test_a_batch_can_return_selected_attributes(stage: Stage) -> None:
    orders = await filled(stage)
    keys = [{"user": "ann", "at": at} for at in (3, 4, 99)]
    found = await orders.batch_get(keys, attributes=["odd", "n"], consistent=True)
    assert sorted(found, key=lambda item: item["n"]) == [{"odd": True, "n": 3}, {"odd": False, "n": 4}]


@everywhere
async def test_an_empty_batch_sends_no_request(stage: Stage) -> None:
    nowhere = stage.db.table("nowhere")
    await nowhere.batch_put([])
    await nowhere.batch_delete([])
    assert await nowhere.batch_get([]) == []


@pytest.mark.slow
@everywhere
async def test_a_client_that_has_not_seen_the_table_finds_one_key_in_two_requests(stage: Stage) -> None:
    start = known_tables.tick()
    orders = await stage.orders()
    known_tables.forget_since(start)
    async with connect(stage.target) as other:
        with pytest.raises(ValidationError, match="the items 0 and 40 have the same"):
            await other.table(orders.name).batch_put({"user": "ann", "at": n % 40, "n": n} for n in range(80))
    assert await orders.scan().count() == 0
