"""The options of test clusters, and the client's values as arguments of their controls."""

from decimal import Decimal
from uuid import UUID

import pytest
import trio

import trinamo.testing
from trinamo.client import Policy, Throttled, connect
from trinamo.client.values import to_item
from trinamo.testing import cluster, cluster_in_thread

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("kind", "value"), [("S", "a"), ("S", UUID(int=7)), ("N", 10**30 + 1), ("N", Decimal("1.50")), ("B", b"\xff")])  # fmt: skip
async def test_controls_take_the_keys_of_the_client(autojump_clock, kind, value):
    async with cluster() as running, connect(running, retries=Policy(tries_max=1)) as db:
        table, key = db.table("tab"), {"id": value}
        await table.create({"id": kind})
        parts = await running.split("tab", key)
        assert await running.split("tab", to_item(key)) == parts
        assert (await running.faults.transfer("tab", "n2", key))["partitions"] == parts[1:]
        fault = running.faults.throttle(key=key)
        with pytest.raises(Throttled):
            await table.put(key)
        assert running.faults.remove(fault) == fault.id
        await table.put(key)


@pytest.mark.parametrize("value", [None, True, ["a"], object(), 1e30])
async def test_a_value_that_is_no_key_is_rejected(autojump_clock, value):
    async with cluster() as running:
        with pytest.raises(trinamo.testing.BadControlRequest, match="DynamoDB JSON"):
            await running.split("tab", {"id": value})
        with pytest.raises(trinamo.testing.InvalidFault, match="DynamoDB JSON"):
            running.faults.throttle(key={"id": value})


async def test_a_partition_is_split_at_split_bytes(autojump_clock):
    async with cluster(split_bytes=20_000) as running, connect(running) as db:
        await db.table("tab").create({"id": "N"})
        await db.table("tab").batch_put({"id": number, "text": "x" * 1000} for number in range(30))
        await trio.sleep(10)
        assert [each["table"] for each in (await running.describe())["partitions"]] == [None, "tab", "tab"]


def test_five_replicas_over_tcp_survive_two_crashes():
    with cluster_in_thread(nodes=5, replicas=5, transport="tcp") as running:
        running.faults.remove(running.faults.isolate("n5"))
        running.faults.crash("n2")
        running.faults.crash("n3")
        assert running.clock.advance(1) == 1


async def test_tcp_is_rejected_in_virtual_time(autojump_clock):
    with pytest.raises(ValueError, match="needs real time"):
        async with cluster(transport="tcp"):
            pass
