"""Chooses the key at which a partition is split, so that both parts have items, or load."""

from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from trinamo.cluster.records import PartitionRecord
from trinamo.cluster.router import Router
from trinamo.partition import ReplicaView
from trinamo.partition.messages.requests import CountItems, Read
from trinamo.partition.reads.load import Access
from trinamo.partition.reads.reads import ROWS_PER_SLICE
from trinamo.partition.state.stored import size_of
from trinamo.ring.tokens import TOKEN_SIZE, middle

SIZE_AT_ONCE: Final = 1 << 20
SHARE_MIN: Final = 0.25
"""Each part must get at least this share of the load. Otherwise the split would help little."""


async def find_split_key(router: Router, route: PartitionRecord, *, within_collections: bool) -> bytes | None:
    """Return a key that divides the items of a partition into halves, None if there is none. Raises operating errors.

    Items are spread evenly over the tokens of their partition values. If all of them have the same partition value, the
    collection is read up to its middle, if splits `within_collections` are allowed.
    """

    async def read(*, forward: bool) -> list[bytes]:
        request = Read(route.epoch, route.start, route.end, 1, 1, forward)
        return [key for key, _ in (await router.call(route, request)).rows]

    first, last = await read(forward=True), await read(forward=False)
    if not first or not last or first == last:  # all may have been deleted between the two reads
        return None
    low, high = first[0][:TOKEN_SIZE], last[0][:TOKEN_SIZE]
    if low != high:
        return middle((low, high)) or high
    return await _middle_of_items(router, route) if within_collections else None


async def _middle_of_items(router: Router, route: PartitionRecord) -> bytes | None:
    """Return the first key with half of the partition's bytes before it. Reads them all: the split will read them again."""
    half = (await router.call(route, CountItems(route.epoch, route.end))).counts[1] / 2
    start, size, key = route.start, 0, None
    while True:
        read = await router.call(route, Read(route.epoch, start, route.end, ROWS_PER_SLICE, SIZE_AT_ONCE))
        for key, value in read.rows:
            if size and size >= half:
                return key
            size += size_of(value)
        if read.done or key is None:
            return key  # items were deleted meanwhile
        start = key + b"\x00"


def find_hot_key(periods: Sequence[Sequence[Access]], *, within_collections: bool) -> bytes | None:
    """Return a key that divides the load of a partition into halves, None if a split would not help.

    `periods` has the accesses of some periods of time, the oldest first. The key must divide the load of each of them. So
    there is none if most of the load is on one item, or on a sort key that grows with time: then all new requests would
    go to one of the parts.
    """
    if not within_collections:
        periods = [[Access(key[:TOKEN_SIZE], writes) for key, writes in period] for period in periods]
    load: defaultdict[bytes, float] = defaultdict(float)
    for period in periods:
        for key, writes in period:
            load[key] += writes
    half, before, best = sum(load.values()) / 2, 0.0, (0.0, b"")
    for key in sorted(load):
        best = min(best, (abs(before - half), key)) if best[1] else (half, key)
        before += load[key]
    chosen = best[1]
    for period in periods:
        total = sum(writes for _, writes in period)
        first = sum(writes for key, writes in period if key < chosen)
        if not SHARE_MIN * total <= first <= (1 - SHARE_MIN) * total or not total:
            return None
    return chosen


def size_of_items(replica: ReplicaView) -> int:
    """Return the size of a partition's items, as DynamoDB counts them."""
    return replica.state.applied.counts[1]
