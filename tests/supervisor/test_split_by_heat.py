"""A hot partition is split where that divides its load, and only there."""

import random
from collections.abc import Callable

import pytest
import trio
from hypothesis import given
from hypothesis import strategies as st
from trio.testing import MockClock

from cluster.clusters import HERE, running, spec
from trinamo.partition.messages.requests import Get, ItemWrite, Write, WriteKind
from trinamo.partition.reads.load import Access, LoadSample
from trinamo.ring.tokens import TOKEN_SIZE
from trinamo.supervisor.splits.split_points import SHARE_MIN, find_hot_key

PERIODS, ACCESSES = 5, 100


def periods(key: Callable[[int], int]) -> list[list[Access]]:
    """Return the accesses of some periods. `key` returns the key of each, given its number."""
    return [
        [Access(key(period * ACCESSES + number).to_bytes(TOKEN_SIZE), 1.0) for number in range(ACCESSES)]
        for period in range(PERIODS)
    ]


def test_a_key_divides_even_load_into_halves() -> None:
    rng = random.Random(1)
    assert find_hot_key(periods(lambda _: rng.randrange(1000)), within_collections=True) is not None
    assert find_hot_key(periods(lambda number: number % 2), within_collections=True) == (1).to_bytes(
        TOKEN_SIZE
    )


@pytest.mark.parametrize(
    "key",
    [
        lambda _: 7,
        lambda number: 7 if number % 10 else number,  # nine of ten accesses are of one item
        lambda number: number,  # the key grows with time
        lambda number: number // ACCESSES,
    ],
)
def test_load_that_no_split_would_divide_has_no_key(key: Callable[[int], int]) -> None:
    assert find_hot_key(periods(key), within_collections=True) is None


def test_a_collection_with_local_indexes_is_not_divided() -> None:
    hot = [[Access(bytes(TOKEN_SIZE) + bytes([number % 9]), 1.0) for number in range(ACCESSES)]]
    assert find_hot_key(hot, within_collections=True) is not None
    assert find_hot_key(hot, within_collections=False) is None


@pytest.mark.slow
@given(st.lists(st.lists(st.builds(Access, st.binary(max_size=2), st.sampled_from((0.5, 1.0))))))
def test_both_parts_get_a_share_of_each_period(found: list[list[Access]]) -> None:
    key = find_hot_key(found, within_collections=True)
    if key is None:
        return
    for period in found:
        total = sum(each.writes for each in period)
        assert sum(each.writes for each in period if each.key < key) >= SHARE_MIN * total
        assert sum(each.writes for each in period if each.key >= key) >= SHARE_MIN * total


def test_a_sample_has_the_load_of_all_requests() -> None:
    sample = LoadSample(random.Random(1), 10)
    for number in range(10_000):
        writes = tuple(ItemWrite(WriteKind.DELETE, b"k", b"", 0) for _ in range(2))
        sample.count(Write(1, writes) if number % 2 else Get(1, (b"k",)))
    load = sum(each.writes for each in sample.take())
    assert load == pytest.approx(5_000 * 2 + 5_000 / 3, rel=0.1)
    assert sample.take() == []


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "partitions"), [(10, 2), (100, 1)])
async def test_a_partition_above_the_limit_is_split(
    autojump_clock: MockClock, limit: int, partitions: int
) -> None:
    async with running(split_heat=limit) as cluster:
        database = cluster.nodes[0].database
        await database.tables.create(HERE, spec())
        for number in range(350):  # 25 writes a second
            item = {"pk": {"S": str(number % 30)}}
            await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
            await trio.sleep(0.04)
        assert len(cluster.nodes[0].view.tables[HERE].partitions) == partitions
