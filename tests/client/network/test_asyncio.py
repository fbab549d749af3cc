"""Native cancellation and exceptions under asyncio, whose rules differ from Trio's."""

import asyncio
import itertools

import pytest

from client.old_anyio import run_with_cancellations
from trinamo.client import ResourceNotFound, connect


async def cancel_after(turns, call):
    """Cancel a call after some turns of the event loop. Return its result in a list, or an empty list."""
    task = asyncio.ensure_future(call)
    for _ in range(turns):
        await asyncio.sleep(0)
    task.cancel()
    await asyncio.wait([task])
    return [] if task.cancelled() else [task.result()]


def turns():
    """Yield numbers of turns. They grow without a bound, so that every call ends at last."""
    return (2 ** (number % 7) * (1 + number // 7) for number in itertools.count())


@pytest.fixture(params=["in process", "tcp_url", "url"])
def target(request, thread_cluster):
    thread_cluster.reset()
    return thread_cluster if request.param == "in process" else getattr(thread_cluster, request.param)


@pytest.mark.slow
def test_canceled_reads_skip_nothing_and_leave_the_pool_free(target):
    async def main():
        async with asyncio.timeout(60), connect(target, pool_size=1) as db:
            table = db.table("events")
            await table.create({"n": "N"}, stream="new")
            await table.batch_put({"n": n} for n in range(8))

            items, found, waits = aiter(table.scan(segments=3, page_size=1)), [], turns()
            while len(found) < 8:
                found += await cancel_after(next(waits), anext(items))
            assert sorted(item["n"] for item in found) == list(range(8))

            stream, changes, waits = table.stream(start="oldest", poll_s=0.001), [], turns()
            while len(changes) < 8:
                changes += await cancel_after(next(waits), anext(stream))
                if len(changes) in (2, 5):
                    stream = table.stream(start=stream.checkpoint, poll_s=0.001)
            assert sorted(change.key["n"] for change in changes) == list(range(8))

    run_with_cancellations(main())


def test_an_exit_in_the_block_of_a_client_comes_out_as_itself(target):
    async def main():
        async with connect(target) as db:
            await db.list_tables()
            raise SystemExit(3)

    with pytest.raises(SystemExit):
        asyncio.run(main())


@pytest.mark.slow
def test_a_client_also_works_in_the_event_loop_of_another_thread(target):
    """Chaos repeats a coroutine in a new loop, with the client of the test."""

    async def visit(db):
        async with asyncio.timeout(5):
            await asyncio.gather(*(db.list_tables() for _ in range(3)))
            with pytest.raises(ResourceNotFound):
                await db.table("missing").describe()

    async def main():
        async with connect(target, pool_size=1) as db:
            for _ in range(2):
                await asyncio.to_thread(asyncio.run, visit(db))
                await visit(db)

    asyncio.run(main())
