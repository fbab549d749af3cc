"""Finds the partitions of a table, and finds them again if one was split during the request (docs/design/splits.md, rule 3)."""

from bisect import bisect_left, bisect_right
from collections.abc import Awaitable, Callable, Sequence
from operator import attrgetter
from typing import Final

from trinamo.base import OperatingError, WrongEpoch
from trinamo.cluster import CatalogView, PartitionRecord, Routes
from trinamo.gateway.clustered.errors import api_error
from trinamo.gateway.database import KeyRange, Table
from trinamo.model.requests.errors import internal_server_error, resource_not_found

_START: Final = attrgetter("start")


def routes_of(table: Table, view: CatalogView) -> Routes:
    """Return the partitions of a table. Raises `ApiError` if the table is no longer there."""
    routes = view.routes.get(table.table_id)
    if routes is not None:
        return routes
    if table.address in view.tables:  # a snapshot was restored during the request
        raise internal_server_error()
    raise resource_not_found()


async def retry_after_split[T](work: Callable[[], Awaitable[T]], view: CatalogView | None = None) -> T:
    """Do `work`, and do it again whenever a partition refuses it because its keys have moved to another partition.

    `work` must call `routes_of` each time. That raises an error if the table was deleted, so the repetition ends.
    Raises `ApiError`. With `view`, the error for a full disk says what holds the space.
    """
    while True:
        try:
            return await work()
        except WrongEpoch:
            continue
        except OperatingError as error:
            raise api_error(error, view) from None


def overlapping(partitions: Sequence[PartitionRecord], keys: KeyRange) -> Sequence[PartitionRecord]:
    """Return the partitions that have some of the keys. `partitions` are all those of a table or of a global index."""
    first = bisect_right(partitions, keys.start, key=_START) - 1
    return partitions[first : None if keys.end is None else bisect_left(partitions, keys.end, key=_START)]


def least_end(end: bytes | None, partition_end: bytes) -> bytes:
    """Return the end of the range or of the partition, whichever comes first. b"" means no end."""
    if end is None:
        return partition_end
    return end if not partition_end else min(end, partition_end)
