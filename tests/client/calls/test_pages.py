"""Pages read only what they need, and skip nothing after a failure or a cancellation."""

import asyncio
import base64
import itertools
from contextlib import asynccontextmanager

import attrs
import pytest

import trinamo.testing
from client.cancellation import CANCELED, cancel_after
from client.old_anyio import run_with_cancellations
from trinamo.client import Attr, CannotLoad, Index, Key, Policy, Throttled, connect

ANN = Key("user") == "ann"
COUNT = 120


@asynccontextmanager
async def filled(**options):
    async with trinamo.testing.cluster(nodes=1, partitions=2) as cluster, connect(cluster, **options) as db:
        table = db.table("orders")
        await table.create({"user": "S", "at": "N"}, indexes=[Index("by-day", {"day": "N", "n": "N"})])
        await table.batch_put(
            {"user": "ann", "at": at, "n": at, "day": 1, "rest": at % 7, "text": "x" * 3900}
            for at in range(COUNT)
        )
        yield cluster, table


async def test_first_reads_one_item_or_at_most_twice_the_items_before_the_match(autojump_clock):
    async with filled() as (cluster, table):
        with cluster.usage() as used:
            assert (await table.query(ANN, descending=True).first())["at"] == COUNT - 1
        assert used.read_units == 0.5
        with cluster.usage() as used:
            assert await table.scan(segments=4, attributes=["day"]).first() == {"day": 1}
        assert used.read_units <= 2
        with cluster.usage() as used:
            assert await table.query(ANN, filter=Attr("n") >= 9, attributes=["n"]).first() == {"n": 9}
        assert used.read_units == 8  # 1 + 1 + 2 + 4 + 8 items
        assert await table.query(ANN, limit=0).first() is None


@pytest.mark.slow
@pytest.mark.parametrize(
    "how",
    [
        {},
        {"page_size": 3},
        {"filter": Attr("rest") < 3},
        {"filter": Attr("rest") < 3, "attributes": ["n"]},
        {"filter": Attr("rest") < 3, "attributes": ["n", "at"], "page_size": 11},
        {"filter": Attr("rest") < 3, "attributes": ["n"], "index": "by-day"},
    ],
    ids=lambda how: " ".join(how),
)
async def test_pages_of_a_size_are_full_and_continue_each_other(autojump_clock, how):
    async with filled() as (_, table):
        results = table.query(Key("day") == 1 if "index" in how else ANN, **how)
        expected = await results.all()
        assert len(expected) == (52 if "filter" in how else COUNT)
        pages = [await results.page(8)]
        while pages[-1].token is not None:
            pages.append(await results.page(8, start=pages[-1].token))
        assert [item for page in pages for item in page.items] == expected
        assert {len(page.items) for page in pages[:-1]} == {8}
        assert sum(page.scanned for page in pages) <= (2 * COUNT if "filter" in how else COUNT)


async def test_a_page_needs_no_description_of_the_table_and_respects_the_limit(autojump_clock):
    async with filled(retries=Policy(tries_max=1)) as (cluster, table):
        cluster.faults.fail_before(operation="DescribeTable")
        late = table.query(ANN, filter=Attr("n") > 100, attributes=["n"], limit=3)
        assert (await late.page(20)).items == [{"n": 101}, {"n": 102}, {"n": 103}]
        with pytest.raises(ValueError, match="must be 1 or more"):
            await late.page(0)
        with pytest.raises(ValueError, match="not a page token"):
            await late.page(1, start="next")


@asynccontextmanager
async def numbers(**options):
    async with trinamo.testing.cluster(nodes=1, partitions=2) as cluster, connect(cluster, **options) as db:
        table = db.table("numbers")
        await table.create({"n": "N"})
        await table.batch_put({"n": n} for n in range(12))
        yield cluster, table


async def test_pages_of_a_size_cross_segments(autojump_clock):
    async with numbers() as (_, table):
        first = await table.scan(segments=5).page(7)
        rest = await table.scan(segments=5, start=first.token).all()
        assert len(first.items) == 7
        assert sorted(item["n"] for item in first.items + rest) == list(range(12))


@pytest.mark.slow
@pytest.mark.parametrize("how", [{"segments": 3}, {"filter": Attr("n") >= 0, "limit": 12}], ids=" ".join)
async def test_a_cancellation_at_any_checkpoint_skips_nothing(autojump_clock, how):
    async with numbers() as (_, table):
        for steps in itertools.count():
            pages = table.scan(page_size=2, **how).pages()
            page = await cancel_after(steps, pages.__anext__)
            if page is not CANCELED:
                break
            page = await anext(pages)
            resumed = await table.scan(start=page.token, **how).all()
            continued = [item async for each in pages for item in each.items]
            for rest in (resumed, continued):
                assert sorted(item["n"] for item in page.items + rest) == list(range(12)), steps
        assert steps > 0


async def test_a_failed_segment_skips_nothing(autojump_clock):
    async with numbers(retries=Policy(tries_max=1)) as (cluster, table):
        cluster.faults.throttle(operation="Scan", probability=0.4, seed=3)
        items, seen, failures = aiter(table.scan(segments=4, page_size=1)), [], 0
        while True:
            try:
                seen.append((await anext(items))["n"])
            except Throttled:
                failures += 1
            except StopAsyncIteration:
                break
        assert failures
        assert sorted(seen) == list(range(12))


@pytest.mark.slow
def test_a_canceled_asyncio_task_skips_nothing(thread_cluster):
    async def main():
        async with connect(thread_cluster.url) as db:
            table = db.table("numbers")
            await table.create({"n": "N"})
            await table.batch_put({"n": n} for n in range(12))
            pages, seen, canceled = table.scan(segments=3, page_size=1).pages(), [], 0
            for steps in itertools.count():
                task = asyncio.ensure_future(anext(pages, None))
                for _ in range(steps):
                    await asyncio.sleep(0)
                task.cancel()
                try:
                    page = await task
                except asyncio.CancelledError:
                    canceled += 1
                    continue
                if page is None:
                    break
                seen += [item["n"] for item in page.items]
            assert canceled
            assert sorted(seen) == list(range(12))

    thread_cluster.reset()
    run_with_cancellations(main())


@attrs.frozen
class Named:
    n: int
    name: str


async def test_an_item_that_cannot_be_converted_takes_no_others_with_it(autojump_clock):
    async with numbers() as (_, table):
        await table.batch_put({"n": n, "name": "a"} for n in range(1, 12))
        items, seen = aiter(table.scan(into=Named)), []
        for _ in range(12):
            try:
                seen.append((await anext(items)).n)
            except CannotLoad:
                seen.append(0)
        assert sorted(seen) == list(range(12))
        pages = table.scan(into=Named).pages()
        for _ in range(2):
            with pytest.raises(CannotLoad):
                await anext(pages)


async def test_the_token_of_an_entity_has_no_key_that_its_filter_hides(autojump_clock):
    @attrs.define
    class Visit:
        user: str
        at: int
        rest: int

    async with filled() as (_, table):
        visits = table.entity(Visit, key={"user": "{user}", "at": "{at}"})
        results = visits.query(user="ann", filter=Attr("rest") == 3, consistent=True)
        token, found = None, []
        while (page := await results.page(1, start=token)).items:
            found.append(at := page.items[0].at)
            if (token := page.token) is None:
                break
            assert f'{{"N":"{at}"}}' in base64.urlsafe_b64decode(token + "==").decode()
    assert found == list(range(3, COUNT, 7))
