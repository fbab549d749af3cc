"""A search of a partition's entries finds the same as a comparison with every entry, whatever is kept in memory."""

import math
import random
import struct
from array import array
from typing import Any

import numpy
import pytest

from lsm.nodes import create, simulated
from trinamo.base import Index, PartitionId, Term
from trinamo.lsm import Store
from trinamo.model.values.items import encode_item
from trinamo.model.values.vectors import (
    COSINE,
    DOT_PRODUCT,
    EUCLIDEAN,
    binary_vector,
    packed_vector,
    score,
)
from trinamo.partition.messages.requests import ExpressionText
from trinamo.partition.messages.vectors import SearchEntries, VectorQuery
from trinamo.partition.reads import vector_ranks
from trinamo.partition.reads.vector_search import ENTRIES_MAX, SIZE_MAX, BlockMemory, VectorSearch
from trinamo.partition.state.item_commands import DeleteItem, PutItem
from trinamo.partition.state.state_machine import StateMachine
from trinamo.partition.state.state_update import CommittedEntry

FUNCTIONS = (COSINE, DOT_PRODUCT, EUCLIDEAN)
Vector = tuple[int, ...]


@pytest.fixture(params=[None, numpy], ids=["python", "numpy"], autouse=True)
def _library(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(vector_ranks, "_numpy", request.param)


def packed(vector: Vector) -> bytes:
    found = packed_vector({"L": [{"N": str(number)} for number in vector]}, len(vector))
    assert found is not None
    return found


class Entries:
    """The entries of a partition, and its search."""

    def __init__(self, memory: BlockMemory | None = None, entries_max: int = ENTRIES_MAX) -> None:
        store = Store.open(simulated())
        create(store, 1)
        self.state = StateMachine(store.keyspace(PartitionId(1)))
        self.search = VectorSearch(self.state.keyspace, memory or BlockMemory(), entries_max)
        self.vectors: dict[bytes, Vector] = {}

    def change(self, key: bytes, vector: Vector | None, **attributes: Any) -> None:
        """Write an entry, or delete it if `vector` is None."""
        old_size = int(key in self.vectors)
        command: Any = DeleteItem(key, old_size)
        if vector is not None:
            entry = {"v": binary_vector(packed(vector)), "n": {"N": str(vector[0])}, **attributes}
            command = PutItem(key, 1, encode_item(entry), old_size)
        index = Index(self.state.applied.index + 1)
        update = self.state.apply([CommittedEntry(index, Term(1), index, [command])])
        update.commit()
        self.search.discard(update.events.new_items.items())
        if vector is None:
            self.vectors.pop(key, None)
        else:
            self.vectors[key] = vector

    def nearest(
        self, function: str, sought: Vector, start: bytes = b"", end: bytes = b"", count: int = 5
    ) -> list[bytes]:
        """Return the keys of the nearest entries, by as many requests as necessary."""
        condition = ExpressionText("n >= :n", None, encode_item({":n": {"N": "0"}}))
        query = VectorQuery("v", function, ("n",), packed(sought), condition)
        found: list[tuple[float, bytes]] = []
        rest: bytes | None = start
        while rest is not None:
            answer = self.search.search(SearchEntries(1, rest, end, count, math.inf, query))
            assert answer.rest is None or answer.rest > rest
            found += answer.found
            rest = answer.rest
        return [key for _, key in sorted(found)[:count]]

    def expected(self, function: str, sought: Vector, start: bytes, end: bytes) -> list[bytes]:
        sign = -1 if function == DOT_PRODUCT else 1
        scored = [
            (round(sign * score(function, sought, vector), 5), key)
            for key, vector in self.vectors.items()
            if key >= start and (not end or key < end) and vector[0] >= 0
        ]
        return [key for _, key in sorted(scored)[:5]]


def keys_of(entries: Entries, function: str, sought: Vector, keys: list[bytes]) -> list[float]:
    return [round(score(function, sought, entries.vectors[key]), 5) for key in keys]


@pytest.mark.soak_cases(
    "numpy-6-9000-COSINE", "numpy-6-9000-DOT_PRODUCT", "python-6-9000-COSINE", "python-6-9000-DOT_PRODUCT"
)
@pytest.mark.slow
@pytest.mark.parametrize("function", FUNCTIONS)
@pytest.mark.parametrize(("entries_max", "size_max"), [(ENTRIES_MAX, SIZE_MAX), (6, SIZE_MAX), (6, 9_000)])
def test_searches_between_writes_find_the_nearest(function: str, entries_max: int, size_max: int) -> None:
    rng = random.Random(function)
    entries = Entries(BlockMemory(size_max), entries_max)
    ranges = [(b"", b""), (b"1", b"2"), (b"3", b"6"), (b"55", b"")]
    for _ in range(300):
        for _ in range(rng.randrange(4)):
            key = f"{rng.randrange(1000):03}".encode()
            deleted = rng.random() < 0.3
            entries.change(key, None if deleted else tuple(rng.randrange(-9, 99) for _ in range(4)))
        sought = tuple(rng.randrange(1, 99) for _ in range(4))
        start, end = rng.choice(ranges)
        found = entries.nearest(function, sought, start, end)
        expected = entries.expected(function, sought, start, end)
        # Several entries may have the same distance.
        assert keys_of(entries, function, sought, found) == keys_of(entries, function, sought, expected)
        assert entries.search.size == sum(block.size for block in blocks(entries).values())


def test_a_write_discards_only_the_block_of_its_entry() -> None:
    entries = Entries(entries_max=4)
    for number in range(100):
        entries.change(f"{number:02}".encode(), (number, 1))
    assert entries.nearest(EUCLIDEAN, (50, 1), count=1) == [b"50"]
    before = blocks(entries)
    entries.change(b"505", (50, 1))
    assert entries.nearest(EUCLIDEAN, (50, 1), count=2) == [b"50", b"505"]
    after = blocks(entries)
    assert len(before) == 25
    assert sum(after.get(start) is block for start, block in before.items()) == 24


def blocks(entries: Entries) -> dict[bytes, Any]:
    return dict(entries.search._blocks)


@pytest.mark.slow
@pytest.mark.parametrize("function", FUNCTIONS)
@pytest.mark.parametrize("size", [1e-30, 1.0, 1e30, 1e38])
def test_ranks_are_in_the_order_of_scores(function: str, size: float) -> None:
    rng = random.Random(1)
    numbers = [rng.uniform(-size, size) for _ in range(200 * 64)]
    vectors = array("f", numbers)
    sought = vectors[640:704]
    given = vector_ranks.ranked_vector(function, struct.pack("<64f", *sought))
    lengths = vector_ranks.lengths(vectors, 64)

    def ranked(rank_max: float) -> list[tuple[float, int]]:
        return sorted(vector_ranks.nearer(function, given, vectors, lengths, 0, 200, rank_max))

    scores = [score(function, sought, vectors[64 * at : 64 * at + 64]) for _, at in ranked(math.inf)]
    assert len(scores) == 200
    in_order = sorted(scores, reverse=function == DOT_PRODUCT)
    assert scores == pytest.approx(in_order, rel=1e-3, abs=1e-5 * max(map(abs, scores)))
    assert ranked(ranked(math.inf)[10][0]) == ranked(math.inf)[:10]


@pytest.mark.parametrize(
    ("function", "vectors", "sought", "nearest"),
    [
        (COSINE, [(number, 100_000) for number in range(100)], (90, 100_000), 90),
        (DOT_PRODUCT, [(100_000, number) for number in range(100)], (100_000, 1), 99),
        (EUCLIDEAN, [(number, 0) for number in range(100)], (1_000_000_000, 0), 99),
    ],
)
def test_the_nearest_is_found_among_many_at_almost_the_same_distance(
    function: str, vectors: list[Vector], sought: Vector, nearest: int
) -> None:
    entries = Entries(entries_max=20)
    for number, vector in enumerate(vectors):
        entries.change(f"{number:02}".encode(), vector)
    for _ in range(2):  # the second search finds all blocks in memory
        assert entries.nearest(function, sought, count=1) == [f"{nearest:02}".encode()]


def test_few_large_entries_are_read_for_one_answer() -> None:
    entries = Entries()
    for number in range(20):
        entries.change(f"{number:02}".encode(), (number, 1), x={"S": "x" * 100_000})
    query = VectorQuery("v", EUCLIDEAN, ("n",), packed((0, 1)))
    answer = entries.search.search(SearchEntries(1, b"", b"", 20, math.inf, query))
    assert 1 <= len(answer.found) <= 4
    assert len(entries.nearest(EUCLIDEAN, (0, 1), count=20)) == 20


def test_searches_share_their_memory_for_vectors_and_searched_attributes() -> None:
    size_max = 1_000_000
    memory = BlockMemory(size_max)
    every = [Entries(memory) for _ in range(3)]
    for entries in every:
        for number in range(10):
            entries.change(f"{number:02}".encode(), (number, 1), n={"S": "x" * 50_000})
        entries.nearest(EUCLIDEAN, (0, 1))
    kept = [item["n"]["S"] for entries in every for block in blocks(entries).values() for item in block.items]
    assert 0 < sum(map(len, kept)) <= size_max


@pytest.mark.slow
@pytest.mark.parametrize(("terms", "compared"), [(1, 2_048), (150, 18)])
def test_one_answer_compares_a_bounded_number_of_entries(terms: int, compared: int) -> None:
    entries = Entries()
    count = compared + 100
    for number in range(count):
        entries.change(f"{number:04}".encode(), (number, 1))
    condition = ExpressionText(" AND ".join(["n >= :n"] * terms), None, encode_item({":n": {"N": "0"}}))
    query = VectorQuery("v", EUCLIDEAN, ("n",), packed((0, 1)), condition)
    for _ in range(2):  # the second search finds all blocks in memory
        found: list[bytes] = []
        rest: bytes | None = b""
        while rest is not None:
            answer = entries.search.search(SearchEntries(1, rest, b"", count, math.inf, query))
            assert len(answer.found) <= compared
            found += [key for _, key in answer.found]
            rest = answer.rest
        assert sorted(found) == sorted(entries.vectors)


@pytest.mark.slow
def test_writes_to_a_full_block_leave_no_small_blocks() -> None:
    entries = Entries(entries_max=10)
    for number in reversed(range(200)):
        entries.change(f"{number:03}".encode(), (number, 1))
        assert len(entries.nearest(EUCLIDEAN, (0, 1), count=200)) == 200 - number
    assert len(blocks(entries)) <= 40
