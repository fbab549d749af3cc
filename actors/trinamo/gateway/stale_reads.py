"""The reads of one request under the fault `stale_reads`. Each item of a batch has the lag of the faults that select it."""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial

from trinamo.faults import Fault
from trinamo.faults.fault import has_changed_read, note_changed_read
from trinamo.faults.selection import selects_item
from trinamo.gateway.clustered.items import ClusterItems
from trinamo.gateway.database import RangeRead, Slice, StoredItem, Table, Unread
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import decode_key


class StaleReads:
    """Reads with the lags of the `faults` that have fired for a request."""

    def __init__(self, items: ClusterItems, faults: Sequence[Fault], *, is_batch: bool) -> None:
        self._items = items
        self._faults = tuple(faults)
        self._is_batch = is_batch

    async def get(self, table: Table, key: bytes, *, consistent: bool) -> StoredItem | None:
        get = partial(ClusterItems.get, table=table, key=key, consistent=consistent)
        return await self._perform(get, self._selecting(table, key), consistent=consistent)

    async def get_many(
        self, table: Table, keys: Sequence[bytes], *, consistent: bool
    ) -> Sequence[StoredItem | Unread | None]:
        groups: dict[tuple[Fault, ...], list[bytes]] = {}
        for key in keys:
            groups.setdefault(self._selecting(table, key), []).append(key)
        found: dict[bytes, StoredItem | Unread | None] = {}
        for faults, group in groups.items():
            get = partial(ClusterItems.get_many, table=table, keys=group, consistent=consistent)
            found.update(zip(group, await self._perform(get, faults, consistent=consistent), strict=True))
        return [found[key] for key in keys]

    async def wait_for_index(self, table: Table, index: str) -> None:
        await self._lagging(self._faults).wait_for_index(table, index)

    async def read(self, table: Table, read: RangeRead) -> Slice:
        async def read_slice(items: ClusterItems) -> Slice:
            # The read without a lag must see the writes that a GSI has not received yet.
            if any(index.name == read.index for index in table.spec.global_indexes):
                await items.wait_for_index(table, str(read.index))
            return await items.read(table, read)

        return await self._perform(read_slice, self._faults, consistent=read.consistent)

    def _selecting(self, table: Table, key: bytes) -> tuple[Fault, ...]:
        if not self._is_batch:
            return self._faults
        attributes = decode_key(table.spec.keys, key)
        return tuple(each for each in self._faults if selects_item(each.fields, table.address, attributes))

    def _lagging(self, faults: Sequence[Fault]) -> ClusterItems:
        lag_ms = max((each.fields["lag_ms"] for each in faults), default=0)
        return self._items.with_lag(lag_ms / 1000) if lag_ms else self._items

    async def _perform[T](
        self, read: Callable[[ClusterItems], Awaitable[T]], faults: Sequence[Fault], *, consistent: bool
    ) -> T:
        """Until a fault with a `count` has changed a read, read again without the lag, for `trinamo.faults.misses`."""
        found = await read(self._lagging(faults))
        unproven = [each for each in faults if "count" in each.fields and not has_changed_read(each)]
        if unproven and not consistent:
            try:
                differs = found != await read(self._items)
            except ApiError:  # without the fault, the caller would have gotten this error
                differs = True
            if differs:
                for fault in unproven:
                    note_changed_read(fault)
        return found
