"""How a seed changes the order in which a stream handler gets the records of different items. Pure."""

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from itertools import combinations
from random import Random
from typing import Final

SEEDS_MAX: Final = 8
_CANDIDATES: Final = range(1, 101)
_RECORDS_MAX: Final = 30  # of one read, among which swaps are counted

Reads = Mapping[str, Sequence[Sequence[str]]]
"""For each trigger, its reads of the stream. A read has the item of each record."""


def random_of(seed: int, trigger: str) -> Random | None:
    return Random(f"{seed}/batches/{trigger}") if seed else None


def batches[T](
    records: Sequence[T], item_of: Callable[[T], str], size: int, random: Random | None
) -> Iterator[Sequence[T]]:
    """With `random`, the items are spread over two shards, and a batch may have a single record."""
    shards: list[list[T]] = [list(records)]
    if random is not None:
        shards, size = [[], []], random.choice((1, size))
        shard_of: dict[str, list[T]] = {}
        for record in records:
            shard_of.setdefault(item_of(record), random.choice(shards)).append(record)
    for shard in shards:
        yield from (shard[at : at + size] for at in range(0, len(shard), size))


def swapping_seeds(reads: Reads) -> list[int]:
    """Return a few seeds that change the order of these records. Those that swap a new pair come first."""
    first: list[int] = []
    others: list[int] = []
    known: set[Hashable] = set()
    for seed in _CANDIDATES:
        if swaps := set(_swaps(reads, seed)):
            (others if swaps <= known else first).append(seed)
            known |= swaps
    return [*first, *others][:SEEDS_MAX]


def _swaps(reads: Reads, seed: int) -> Iterator[Hashable]:
    for trigger, of_trigger in reads.items():
        random = random_of(seed, trigger)
        for number, items in enumerate(of_trigger):
            order = [at for (at,) in batches(range(len(items)), items.__getitem__, 1, random)]
            pairs = combinations([at for at in order if at < _RECORDS_MAX], 2)
            yield from ((trigger, number, a, b) for a, b in pairs if a > b)
