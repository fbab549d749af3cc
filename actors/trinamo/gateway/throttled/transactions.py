"""Transactions under the limits of their tables. One is admitted whole, or cancelled with a reason for each refused item."""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Final

import attrs

from trinamo.cluster import TransactionCoordinator
from trinamo.gateway.clustered.transactions import is_repeated
from trinamo.gateway.database import Action, StoredItem, Table, Token, Transacted, Transactions, Written
from trinamo.gateway.throttled import charges
from trinamo.gateway.throttled.reservations import Reservation, Reservations
from trinamo.model.requests.capacity import read_units, write_units
from trinamo.model.requests.errors import ApiError
from trinamo.throttling.messages import Charge

FACTOR: Final = 2  # DynamoDB: a transaction consumes twice the units
_POSSIBLE: Final = Written(True, 0, 0)


@attrs.define
class _Reserved:
    """The reservations of a transaction by the id of their table, and the errors of its refused items by their position."""

    tables: dict[str, Reservation] = attrs.Factory(dict)
    errors: dict[int, ApiError] = attrs.Factory(dict)
    _owed: dict[str, list[Charge]] = attrs.Factory(dict)

    def owe(self, table: Table, some: Sequence[Charge]) -> None:
        self._owed.setdefault(table.table_id, []).extend(some)

    async def settle(self) -> None:
        for table_id, reservation in self.tables.items():
            await reservation.settle(self._owed.get(table_id, ()))


class ThrottledTransactions:
    """Implements `trinamo.gateway.database.Transactions`."""

    def __init__(
        self, transactions: Transactions, reservations: Reservations, coordinator: TransactionCoordinator
    ) -> None:
        self._transactions = transactions
        self._reservations = reservations
        self._coordinator = coordinator

    async def write(self, actions: Sequence[Action | ApiError], token: Token | None) -> Transacted:
        possible = {at: each for at, each in enumerate(actions) if isinstance(each, Action)}
        least = {
            at: (table, charges.least_of_write(write, FACTOR)) for at, (table, write) in possible.items()
        }
        async with self._reserve(least) as reserved:
            if reserved.errors and not await is_repeated(self._coordinator, token):
                return _cancelled(actions, reserved.errors)
            transacted = await self._transactions.write(actions, token)
            for at, (table, write) in possible.items():
                result = transacted.results[at]
                if isinstance(result, ApiError):
                    continue
                if transacted.committed and not transacted.repeated:
                    reserved.owe(table, await charges.of_write(table, write, result, FACTOR))
                    continue
                size, writes = max(result.old_size, result.new_size), not transacted.repeated
                units = write_units(size) if writes else read_units(size, consistent=True)
                reserved.owe(table, [Charge(None, write.key, writes, FACTOR * units)])
        return transacted

    async def read(self, items: Sequence[tuple[Table, bytes]]) -> Sequence[StoredItem | ApiError | None]:
        least = {
            at: (table, charges.of_read(key, None, consistent=True, factor=FACTOR))
            for at, (table, key) in enumerate(items)
        }
        async with self._reserve(least) as reserved:
            if reserved.errors:
                return [reserved.errors.get(at) for at in least]
            found = await self._transactions.read(items)
            for (table, key), item in zip(items, found, strict=True):
                stored = None if isinstance(item, ApiError) else item
                reserved.owe(table, [charges.of_read(key, stored, consistent=True, factor=FACTOR)])
        return found

    @asynccontextmanager
    async def _reserve(self, least: Mapping[int, tuple[Table, Charge]]) -> AsyncIterator[_Reserved]:
        """Reserve the charges of items, given by their position. What the block owes is paid in their place."""
        positions: dict[str, list[int]] = {}
        for at, (table, _) in least.items():
            positions.setdefault(table.table_id, []).append(at)
        reserved = _Reserved()
        async with AsyncExitStack() as stack:
            for table_id, some in positions.items():
                asking = self._reservations.reserve(
                    least[some[0]][0], [least[at][1] for at in some], together=True
                )
                reservation = reserved.tables[table_id] = await stack.enter_async_context(asking)
                reserved.errors |= {
                    at: error for at, error in zip(some, reservation.errors, strict=True) if error
                }
            yield reserved
            await reserved.settle()


def _cancelled(actions: Sequence[Action | ApiError], errors: Mapping[int, ApiError]) -> Transacted:
    """Return the outcome of a throttled transaction. Raises `ApiError` where DynamoDB was seen to."""
    if len(actions) == 1 and "IndexWriteProvisioned" in str(errors[0].members):
        raise errors[0]
    results = [
        each if isinstance(each, ApiError) else errors.get(at, _POSSIBLE) for at, each in enumerate(actions)
    ]
    return Transacted(False, results)
