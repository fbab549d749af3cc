"""Reads and writes of items under the limits of their table. The parts of a batch are admitted one by one."""

from collections.abc import Sequence
from typing import Any

from trinamo.cluster import CatalogView
from trinamo.gateway.charging import charge_throttle
from trinamo.gateway.clustered.routing import overlapping, routes_of
from trinamo.gateway.database import (
    UNREAD,
    Delete,
    Items,
    KeyRange,
    Put,
    RangeRead,
    Slice,
    StoredItem,
    Table,
    Unread,
    Update,
    Written,
)
from trinamo.gateway.operations.common.read_sizes import with_charged_size
from trinamo.gateway.throttled import charges
from trinamo.gateway.throttled.reservations import Reservation, Reservations, raise_if_all_refused
from trinamo.model.requests.capacity import read_units
from trinamo.throttling.messages import Charge


class ThrottledItems:
    """Implements `trinamo.gateway.database.Items` for one request."""

    def __init__(self, items: Items, reservations: Reservations, view: CatalogView) -> None:
        self._items = items
        self._reservations = reservations
        self._view = view
        # A page is read in slices, and its size is rounded up once for each key range.
        self._has_rows = False
        self._rest: KeyRange | None = None
        self._partition: int | None = None
        self._size = 0
        self._paid = 0.0

    def __getattr__(self, name: str) -> Any:
        return getattr(self._items, name)  # what consumes no units

    async def get(self, table: Table, key: bytes, *, consistent: bool) -> StoredItem | None:
        least = charges.of_read(key, None, consistent=consistent)
        async with self._reservations.reserve(table, [least]) as reservation:
            raise_if_all_refused(reservation)
            found = await self._items.get(table, key, consistent=consistent)
            charged = await with_charged_size(table, found)
            await reservation.settle([charges.of_read(key, charged, consistent=consistent)])
        return found

    async def get_many(
        self, table: Table, keys: Sequence[bytes], *, consistent: bool
    ) -> Sequence[StoredItem | Unread | None]:
        least = [charges.of_read(key, None, consistent=consistent) for key in keys]
        async with self._reservations.reserve(table, least) as reservation:
            raise_if_all_refused(reservation)
            _count_throttled(table, least, reservation)
            admitted = [key for key, error in zip(keys, reservation.errors, strict=True) if error is None]
            results = await self._items.get_many(table, admitted, consistent=consistent)
            found = dict(zip(admitted, results, strict=True))
            await reservation.settle(
                charges.of_read(key, item, consistent=consistent)
                for key, item in found.items()
                if not isinstance(item, Unread)
            )
        return [found.get(key, UNREAD) for key in keys]

    async def write(self, table: Table, write: Put | Delete | Update) -> Written:
        async with self._reservations.reserve(table, [charges.least_of_write(write)]) as reservation:
            raise_if_all_refused(reservation)
            written = await self._items.write(table, write)
            await reservation.settle(await charges.of_write(table, write, written))
        return written

    async def write_many(self, table: Table, writes: Sequence[Put | Delete]) -> Sequence[Written | None]:
        least = [charges.least_of_write(write) for write in writes]
        done: dict[bytes, Written] = {}
        async with self._reservations.reserve(table, least) as reservation:
            raise_if_all_refused(reservation)
            _count_throttled(table, least, reservation)
            admitted = [
                write for write, error in zip(writes, reservation.errors, strict=True) if error is None
            ]
            results = await self._items.write_many(table, admitted)
            owed: list[Charge] = []
            for write, written in zip(admitted, results, strict=True):
                if written is not None:
                    owed += await charges.of_write(table, write, written)
                    done[write.key] = written
            await reservation.settle(owed)
        return [done.get(write.key) for write in writes]

    async def read(self, table: Table, read: RangeRead) -> Slice:
        """A page needs admission at its start, and in each further partition or key range once it has a row.

        Before that it cannot end early, since it has no key at which to continue. A refusal would waste what it has paid.
        """
        index, partition, key = self._locate(table, read)
        continues = read.keys == self._rest
        if not continues:
            self._size, self._paid = 0, 0.0
        stays = continues and partition == self._partition
        if stays or (self._partition is not None and not self._has_rows):
            piece = await self._items.read(table, read)
            await self._reservations.limiter.debit(table.table_id, self._charges(index, key, read, piece))
        else:
            least = Charge(index, key, False, 0.0 if continues else read_units(0, consistent=read.consistent))
            async with self._reservations.reserve(table, [least]) as reservation:
                raise_if_all_refused(reservation)
                piece = await self._items.read(table, read)
                await reservation.settle(self._charges(index, key, read, piece))
        self._rest, self._partition = piece.rest, partition
        self._has_rows = self._has_rows or bool(piece.rows)
        return piece

    def _locate(self, table: Table, read: RangeRead) -> tuple[str | None, int, bytes]:
        """Return the global index that a slice is read from, if any, its partition, and the first key there."""
        record = routes_of(table, self._view).record
        index = None if read.index is None else record.index(read.index)
        every = (index or record).partitions
        touched = overlapping(every, read.keys) or every
        route = touched[0 if read.forward else -1]
        return None if index is None else index.name, route.partition, max(read.keys.start, route.start)

    def _charges(self, index: str | None, key: bytes, read: RangeRead, piece: Slice) -> list[Charge]:
        """Return what a slice adds to the units of its page."""
        self._size += sum(row.size for row in piece.rows)
        total = read_units(self._size, consistent=read.consistent)
        units, self._paid = total - self._paid, total
        if read.fetch_items:
            units += sum(read_units(row.fetched_size, consistent=read.consistent) for row in piece.rows)
        return [Charge(index, key, False, units)] if units else []


def _count_throttled(table: Table, asked: Sequence[Charge], reservation: Reservation) -> None:
    """Tell the meter of usage about the parts of a batch that are left out: the operation sees no error for them."""
    for charge, error in zip(asked, reservation.errors, strict=True):
        if error is not None:
            charge_throttle(table, error, (charge.key,), writes=charge.write)
