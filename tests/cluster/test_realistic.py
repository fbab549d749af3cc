"""Realistic mode: any replica answers eventually consistent reads, and tables change their status slowly."""

import pytest
from trio.testing import MockClock

from cluster.clusters import HERE, node, running, spec, until
from trinamo.gateway.database import Put, Table
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import encode_put_key
from trinamo.model.tables.specs import TableStatus
from trinamo.model.values.items import decode_item, encode_item
from trinamo.model.values.sizes import item_size
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.tables.table_lifecycle import TRANSITION_MAX_S, TRANSITION_MIN_S


async def _table(cluster: Cluster) -> Table:
    database = node(cluster, "n1").database
    await database.tables.create(HERE, spec())
    while (table := await database.tables.describe(HERE)).status is not TableStatus.ACTIVE:
        await cluster.clock.sleep_until(cluster.clock.monotonic() + 0.05)
    return table


async def _put(cluster: Cluster, table: Table, number: int) -> bytes:
    item = {"pk": {"S": "a"}, "n": {"N": str(number)}}
    key = encode_put_key(table.spec.keys, item)
    await node(cluster, "n1").database.items.write(table, Put(key, encode_item(item), item_size(item)))
    return key


async def _seen(cluster: Cluster, table: Table, key: bytes, *, consistent: bool) -> int:
    stored = await node(cluster, "n1").database.items.get(table, key, consistent=consistent)
    return -1 if stored is None else int(decode_item(stored.item)["n"]["N"])


@pytest.mark.parametrize("mode", ["realistic", "settled"])
async def test_only_eventually_consistent_reads_in_realistic_mode_are_stale(
    mode: str, autojump_clock: MockClock
) -> None:
    stale = 0
    async with running(mode=mode) as cluster:  # type: ignore[arg-type]  # one of the two
        table = await _table(cluster)
        for number in range(50):
            key = await _put(cluster, table, number)
            assert await _seen(cluster, table, key, consistent=True) == number
            seen = [await _seen(cluster, table, key, consistent=False) for _ in range(3)]
            assert all(one <= number for one in seen)
            stale += min(seen) < number
        await cluster.clock.sleep_until(cluster.clock.monotonic() + 1.0)
        assert [await _seen(cluster, table, key, consistent=False) for _ in range(9)] == [49] * 9
    assert (stale > 0) == (mode == "realistic")


@pytest.mark.slow
async def test_an_eventually_consistent_read_avoids_a_crashed_replica(autojump_clock: MockClock) -> None:
    async with running(mode="realistic") as cluster:
        table = await _table(cluster)
        key = await _put(cluster, table, 7)
        await cluster.clock.sleep_until(cluster.clock.monotonic() + 1.0)
        await cluster.faults.crash("n3")
        assert [await _seen(cluster, table, key, consistent=False) for _ in range(9)] == [7] * 9


@pytest.mark.slow
async def test_in_realistic_mode_creating_and_deleting_a_table_takes_time(autojump_clock: MockClock) -> None:
    async with running(mode="realistic") as cluster:
        database, clock = node(cluster, "n1").database, cluster.clock
        begin = clock.monotonic()
        await _table(cluster)
        assert clock.monotonic() - begin >= TRANSITION_MIN_S
        begin = clock.monotonic()
        assert (await database.tables.delete(HERE)).status is TableStatus.DELETING
        await until(cluster, lambda: HERE not in node(cluster, "n1").view.tables)
        with pytest.raises(ApiError, match="not found"):
            await database.tables.describe(HERE)
        assert TRANSITION_MIN_S <= clock.monotonic() - begin < 2 * TRANSITION_MAX_S
