"""The client and a cluster in virtual time: tables that take time to create, and crashing leaders."""

import pytest
import trio

import trinamo.testing
from trinamo.client import Index, Key, OutcomeUnknown, connect


async def test_create_waits_until_the_table_is_active(autojump_clock: object) -> None:
    async with trinamo.testing.cluster(mode="realistic", seed=1) as cluster, connect(cluster) as db:
        orders = db.table("orders")
        begin = trio.current_time()
        await orders.create({"id": "S"}, indexes=[Index("by-day", {"day": "N"})], wait=False)
        assert (await orders.describe())["TableStatus"] == "CREATING"
        await orders.wait_until_active()
        assert (await orders.describe())["TableStatus"] == "ACTIVE"
        assert trio.current_time() > begin
        await orders.put({"id": "a"})
        await orders.drop()
        assert not await orders.exists()


@pytest.mark.slow
async def test_waiting_for_a_table_can_have_a_deadline(autojump_clock: object) -> None:
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        with trio.move_on_after(60) as waiting:
            await db.table("nowhere").wait_until_active()
        assert waiting.cancelled_caught


@pytest.mark.slow
async def test_puts_continue_after_the_leader_has_crashed(autojump_clock: object) -> None:
    async with trinamo.testing.cluster(seed=1) as cluster, connect(cluster) as db:
        orders = db.table("orders")
        await orders.create({"user": "S", "at": "N"})
        outcomes = {"done": 0, "unknown": 0}

        async def write(at: int) -> None:
            try:
                await orders.put({"user": "ann", "at": at})
                outcomes["done"] += 1
            except OutcomeUnknown:
                outcomes["unknown"] += 1

        async with trio.open_nursery() as nursery:
            for at in range(50):
                nursery.start_soon(write, at)
                if at == 25:
                    await cluster.faults.crash("n1")
                await trio.sleep(0.01)
        found = await orders.query(Key("user") == "ann", consistent=True).all()
        assert outcomes == {
            "done": 50,
            "unknown": 0,
        }  # idempotent, so repeated without harm
        assert len(found) == 50
