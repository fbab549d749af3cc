"""The complete examples of docs/client/guide.md and docs/client/services.md."""

import asyncio

import pytest
import trio

import trinamo.testing
from trinamo.client import Set, connect
from trinamo.client.errors import ResourceNotFound, TrimmedData


def test_a_consumer_that_resumes(dynamodb):
    async def main():
        orders = dynamodb.table("orders")
        await orders.create({"id": "S"}, stream="new_and_old")
        await orders.put({"id": "a", "n": 1})
        await orders.update({"id": "a"}, Set("n", 2))
        await orders.delete({"id": "a"})

        stream = orders.stream(start="oldest", poll_s=0.05)
        async for change in stream:
            assert (change.kind, change.new) == ("insert", {"id": "a", "n": 1})
            break
        seen = []
        async for change in orders.stream(start=stream.checkpoint, poll_s=0.05):
            seen.append((change.kind, change.old["n"]))
            if len(seen) == 2:
                break
        assert seen == [("modify", 1), ("remove", 2)]

    asyncio.run(main())


async def consume(orders, saved, handle, save):
    stream = orders.stream(start=saved or "latest")
    await stream.begin()
    while True:
        save(stream.checkpoint)  # also when there were no changes
        for change in await stream.next_changes():
            await handle(change)


@pytest.mark.trio
async def test_a_consumer_restarts_after_a_quiet_day(autojump_clock):
    checkpoints, seen = [None], []

    async def handle(change):
        seen.append(change.key["id"])

    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        orders = db.table("orders")
        await orders.create({"id": "S"}, stream="new_and_old")
        async with trio.open_nursery() as nursery:
            nursery.start_soon(consume, orders, None, handle, checkpoints.append)
            await trio.sleep(2)
            await orders.put({"id": "friday"})
            for _ in range(12):
                await cluster.clock.advance("3h")
                await trio.sleep(5)
            nursery.cancel_scope.cancel()

        await orders.put({"id": "sunday"})
        await cluster.clock.advance("1h")
        with trio.move_on_after(5):
            await consume(orders, checkpoints[-1], handle, checkpoints.append)
        assert seen == ["friday", "sunday"]

        with trio.fail_after(5), pytest.raises((TrimmedData, ResourceNotFound)):
            await consume(orders, checkpoints[1], handle, checkpoints.append)  # Friday's has expired
