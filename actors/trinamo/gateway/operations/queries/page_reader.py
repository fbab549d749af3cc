"""Reading the rows of one page of a Query, a Scan or a SELECT.

Reading stops after `Limit` rows, or after the row that brings the total size above 1 MB. Both are counted before the
filter. Items that are fetched for the entries of a local index count towards the 1 MB as well, so that pages stay bounded.

The JSON of a row can be 45 times as large as its size: 1E125 has 2 bytes and is shown with 126 digits. So a page also ends after
16 MB of JSON. And it ends if it is throttled after its first row.
"""

from collections.abc import Awaitable, Callable, Sequence

import trio

from trinamo.gateway.charging import charge
from trinamo.gateway.database import Items, KeyRange, RangeRead, Row, Slice
from trinamo.gateway.memory_budget import ANSWER_SIZE_MAX, reserve_large_answer
from trinamo.gateway.operations.queries.sources import Source
from trinamo.model.requests.capacity import ConsumedCapacity, read_units
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.limits import PAGE_SIZE_MAX
from trinamo.model.tables.keys import KeyAttribute
from trinamo.usage.charges import (
    READ_UNITS,
    RETURNED_ITEMS,
    SCANNED_ITEMS,
    SCANS,
    THROTTLING_CODES,
    Charge,
    Resource,
    throttles_of,
)


class PageReader:
    """Reads rows until the page is full, and counts them."""

    def __init__(
        self, items: Items, source: Source, *, limit: int | None, consistent: bool, scans: bool
    ) -> None:
        """`scans` says that the ranges are not those of partition keys."""
        self.source = source
        self.full = False
        """Whether a limit was reached. Then the answer has the key at which to continue, even if no row follows."""
        self.row_count = 0
        self.json_size = 0
        self.last_key: bytes | None = None
        self._items = items
        self._limit = limit
        self._consistent = consistent
        self._size = 0
        self._in_branch = False
        self._branches_size = 0
        self._branches_units = 0.0
        self._fetched_size = 0
        self._fetched_units = 0.0
        self._scans = scans
        self._slice_keys: list[bytes] = []  # a key in each slice
        self._slice_sizes: list[int] = []

    async def read(
        self, keys: KeyRange, add_rows: Callable[[Sequence[Row]], Awaitable[None]], *, forward: bool = True
    ) -> None:
        """Read a range to its end, or until the page is full. Calls `add_rows` with the rows of each slice."""
        rest = keys
        while not self.full:
            try:
                piece = await self._items.read(self.source.table, self.next_read(rest, forward))
            except ApiError as error:
                if error.code not in THROTTLING_CODES:
                    raise
                self._charge_throttle(error, keys.start)
                if not self.row_count:
                    raise
                self.full = True
                return
            self.count_slice(piece, rest.start if self._scans else keys.start)
            if piece.rows:
                await reserve_large_answer(self.json_size)
                await add_rows(piece.rows)
            if piece.rest is None:
                return
            rest = piece.rest
            await trio.lowlevel.checkpoint()  # slices may come without a wait

    def next_read(self, keys: KeyRange, forward: bool, size_max: int = PAGE_SIZE_MAX) -> RangeRead:
        """Return the read that fills the rest of the page from a range, up to a total of `size_max`."""
        source = self.source
        return RangeRead(
            keys,
            size_max - self._size - self._fetched_size,
            None if self._limit is None else self._limit - self.row_count,
            forward,
            self._consistent,
            None if source.index is None else source.index.name,
            source.reads_items,
        )

    def count_slice(self, piece: Slice, key: bytes) -> None:
        """Count the rows of a slice. Its units are charged to `key`."""
        rows, size, json_size = piece.rows, 0, 0
        for row in rows:
            size += row.size
            json_size += len(row.item)
        if rows:
            self.row_count += len(rows)
            self.last_key = rows[-1].key
            self._size += size
            self.json_size += json_size
            if self.source.reads_items:
                self._count_fetched(rows)
        self._in_branch = True
        self._slice_keys.append(key)
        self._slice_sizes.append(size or 1)
        self.full = (
            piece.page_full
            or self._size + self._fetched_size > PAGE_SIZE_MAX
            or self.json_size > ANSWER_SIZE_MAX
            or self.row_count == self._limit
        )

    def end_branch(self) -> None:
        """Charge for the rows since the last call separately. A SELECT does so after each of its key ranges."""
        if self._in_branch:  # otherwise it was throttled at its start
            self._branches_units += read_units(self._size - self._branches_size, consistent=self._consistent)
        self._branches_size, self._in_branch = self._size, False

    def _count_fetched(self, rows: Sequence[Row]) -> None:
        self._fetched_size += sum([row.fetched_size for row in rows])
        self._fetched_units += sum(
            [read_units(row.fetched_size, consistent=self._consistent) for row in rows]
        )

    def totals(self) -> tuple[float, float, int]:
        """Return the numbers in `charges`: the units of the rows, those of the fetched items, and the count of rows."""
        return self._units, self._fetched_units, self.row_count

    def charges(self, returned: int) -> list[Charge]:
        """Return the charges for the page, of which `returned` items have passed the filter."""
        resource, attributes, units = self._resource, self._attributes, self._units
        keys, shares = self._slice_keys, None
        if len(keys) > 1:
            size = sum(self._slice_sizes)
            shares = [units * part / size for part in self._slice_sizes]
        charges = [
            Charge(resource, READ_UNITS, units, keys, attributes, shares),
            Charge(resource, SCANNED_ITEMS, self.row_count),
            Charge(resource, RETURNED_ITEMS, returned),
        ]
        if self._scans:
            charges.append(Charge(resource, SCANS, 1))
        if self._fetched_units:
            charges.append(
                Charge(Resource(resource.table), READ_UNITS, self._fetched_units, keys, attributes)
            )
        return charges

    def _charge_throttle(self, error: ApiError, key: bytes) -> None:
        throttle = next(throttles_of(error, self.source.table.address, writes=False))
        charge(throttle._replace(resource=self._resource, keys=(key,), attributes=self._attributes))

    @property
    def _resource(self) -> Resource:
        address, index = self.source.table.address, self.source.index
        return Resource(address) if index is None else Resource(address, index.name, index.is_local)

    @property
    def _attributes(self) -> Sequence[KeyAttribute]:
        return () if self._scans else self.source.partition

    @property
    def _units(self) -> float:
        return self._branches_units or read_units(self._size, consistent=self._consistent)

    @property
    def consumed_capacity(self) -> ConsumedCapacity:
        """The capacity that the page consumed. The total size of the rows is rounded up once, each fetched item separately."""
        units, index = self._units, self.source.index
        if index is None:
            return ConsumedCapacity(units)
        if index.is_local:
            return ConsumedCapacity(self._fetched_units, {index.name: units})
        return ConsumedCapacity(global_={index.name: units})
