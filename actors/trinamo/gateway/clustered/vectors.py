"""Searches vector indexes: asks each partition of an index for its nearest entries, part by part."""

import math
from collections.abc import Sequence
from heapq import nsmallest
from itertools import groupby
from operator import itemgetter
from typing import Final

import trio

from trinamo.cluster import CatalogView, PartitionRecord, Router
from trinamo.gateway.clustered.routing import least_end, overlapping, routes_of
from trinamo.gateway.clustered.write_messages import expression_text
from trinamo.gateway.database import Table, VectorSearch
from trinamo.gateway.memory_budget import ANSWER_SIZE_MAX
from trinamo.model.requests.errors import index_missing
from trinamo.partition.messages.requests import Get
from trinamo.partition.messages.vectors import SearchEntries, VectorQuery
from trinamo.partition.state.stored import item_of

SURPLUS: Final = 16
"""Candidates that are read in addition, since ranks are less exact than scores, and entries may be deleted meanwhile."""


_Candidate = tuple[float, bytes, PartitionRecord]
"""The rank and the key of an entry, and its partition."""


async def nearest_entries(
    table: Table, search: VectorSearch, view: CatalogView, router: Router
) -> Sequence[bytes]:
    """Implement `Items.find_nearest`. Raises operating errors."""
    index = routes_of(table, view).record.index(search.index.name)
    if index is None:
        raise index_missing(search.index.name)
    spec, condition = search.index.spec, search.condition
    query = VectorQuery(
        spec.attribute,
        spec.distance_function,
        tuple(attribute.name for attribute in spec.searched),
        search.vector,
        None if condition is None else expression_text(condition),
    )
    found: list[_Candidate] = []
    for route in overlapping(index.partitions, search.keys):
        found += [(rank, key, route) for rank, key in await _nearest_keys(route, search, query, router)]
    found = nsmallest(search.count_max + SURPLUS, found, key=itemgetter(0, 1))
    return await _read(found, router)


async def _nearest_keys(
    route: PartitionRecord, search: VectorSearch, query: VectorQuery, router: Router
) -> list[tuple[float, bytes]]:
    """Return the ranks and keys of the nearest entries in one partition."""
    start: bytes | None = max(search.keys.start, route.start)
    end = least_end(search.keys.end, route.end)
    count_max = search.count_max + SURPLUS
    found: list[tuple[float, bytes]] = []
    while start is not None:
        rank_max = found[-1][0] if len(found) == count_max else math.inf
        request = SearchEntries(route.epoch, start, end, count_max, rank_max, query)
        answer = await router.read(route, request)
        if answer.found:
            found = nsmallest(count_max, [*found, *answer.found])
        start = answer.rest
        await trio.lowlevel.checkpoint()  # the answer may have come without a wait
    return found


async def _read(candidates: list[_Candidate], router: Router) -> list[bytes]:
    """Return the entries that still exist, the nearest first, up to the maximum size of an answer."""
    entries: list[bytes] = []
    size = 0
    for _, group in groupby(candidates, key=lambda candidate: candidate[2].partition):
        same = list(group)
        route, keys = same[0][2], [key for _, key, _ in same]
        while keys:
            answer = await router.read(route, Get(route.epoch, tuple(keys)))
            for stored in answer.values:
                size += 0 if stored is None else len(stored)
                if size > ANSWER_SIZE_MAX:
                    return entries
                entries += [] if stored is None else [item_of(stored)]
            keys = keys[len(answer.values) :]
    return entries
