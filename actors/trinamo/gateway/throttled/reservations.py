"""A request reserves its least cost before it runs, and pays the rest afterwards. Most cost no more, and need one message."""

from collections import defaultdict
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import asynccontextmanager
from typing import Final

from trinamo.base import OutcomeUnknown
from trinamo.base.log import Logger
from trinamo.cluster import CatalogView, TableRecord, Unroutable
from trinamo.gateway.clustered.routing import retry_after_split, routes_of
from trinamo.gateway.database import Table
from trinamo.model.requests.errors import ApiError, is_safe_to_retry, throttled
from trinamo.model.tables.specs import BillingMode, IndexSpec, TableSpec
from trinamo.throttling.limiter import RateLimiter
from trinamo.throttling.messages import Charge, Decision, Limit, Refusal
from trinamo.world import Clock

UPDATE_MAX_S: Final = 1.0  # an update takes milliseconds, unless it also fills an index

_log = Logger("trinamo.cluster")


class Reservation:
    """The charges that one table was asked for. `errors` has the error of each that was refused, else None."""

    def __init__(
        self, limiter: RateLimiter, table: Table, taken: Sequence[Charge], decision: Decision
    ) -> None:
        self.errors = [None if each is None else _error(table, each) for each in decision.refusals]
        self._limiter = limiter
        self._table = table
        self._taken = taken
        self._node = decision.node

    async def settle(self, charges: Iterable[Charge]) -> None:
        """Pay these charges in place of the reserved ones."""
        owed: defaultdict[tuple[str | None, bytes, bool], float] = defaultdict(float)
        for sign, some in ((1, charges), (-1, self._taken)):
            for each in some:
                owed[each.index, each.key, each.write] += sign * each.units
        self._taken = ()
        rest = [Charge(*place, units) for place, units in owed.items() if units]
        await self._limiter.debit(self._table.table_id, rest, self._node)


class Reservations:
    """Reserves capacity for the requests of one node."""

    def __init__(self, clock: Clock, limiter: RateLimiter, view: CatalogView, *, settled: bool) -> None:
        self.clock = clock
        self.limiter = limiter
        self._view = view
        self._settled = settled
        self._overdue: tuple[str, int] | None = None

    async def _record(self, table: Table) -> TableRecord:
        """Return the record of a table. In settled mode, wait for an update of its capacity that is in progress."""
        deadline = self.clock.monotonic() + UPDATE_MAX_S
        while True:
            record = routes_of(table, self._view).record
            if not (self._settled and _capacity_changes(record)):
                return record
            if self.clock.monotonic() >= deadline:
                if self._overdue != (table.table_id, record.version):  # one warning, not one for each request
                    self._overdue = table.table_id, record.version
                    _log.warning(
                        "stopped waiting for the new capacity; the old capacity applies",
                        table=record.address.arn,
                        limit_s=UPDATE_MAX_S,
                    )
                return record
            await self._view.wait_change_until(self.clock, deadline)

    @asynccontextmanager
    async def reserve(
        self, table: Table, charges: Sequence[Charge], *, together: bool = False
    ) -> AsyncIterator[Reservation]:
        """Reserve the charges that a table allows. Raises `ApiError` if its limiter cannot be reached.

        They are given back if the block raises an error that says that the request had no effect. Usage counts none then.
        """

        async def admit() -> Decision:
            try:
                return await self.limiter.admit(await self._record(table), charges, together=together)
            except OutcomeUnknown as error:
                raise Unroutable("the request was not admitted") from error

        decision = await retry_after_split(admit)
        taken = [each for each, refusal in zip(charges, decision.refusals, strict=True) if refusal is None]
        reservation = Reservation(
            self.limiter, table, () if together and any(decision.refusals) else taken, decision
        )
        try:
            yield reservation
        except ApiError as error:
            if error.status == 400 or is_safe_to_retry(error):
                await reservation.settle(())
            raise


def _capacity_changes(record: TableRecord) -> bool:
    old, new = record.spec, record.next_spec
    if new is None:
        return False
    indexes = {each.name: each for each in new.global_indexes}
    pairs: list[tuple[TableSpec | IndexSpec, TableSpec | IndexSpec]] = [(old, new)]
    pairs += [(each, indexes.get(each.name, each)) for each in old.global_indexes]
    return any((a.throughput, a.on_demand, a.warm) != (b.throughput, b.on_demand, b.warm) for a, b in pairs)


def raise_if_all_refused(reservation: Reservation) -> None:
    """Raise the first error of a reservation of which nothing was admitted."""
    if reservation.errors and all(reservation.errors):
        assert reservation.errors[0] is not None
        raise reservation.errors[0]


def _error(table: Table, refusal: Refusal) -> ApiError:
    """Return DynamoDB's error, whose code depends on the limit and on the billing mode."""
    index, write, limit = refusal.index, refusal.write, refusal.limit
    provisioned = table.spec.billing_mode is BillingMode.PROVISIONED
    code = "ThrottlingException"
    if limit is Limit.PROVISIONED or (provisioned and not (write and index)):
        code = "ProvisionedThroughputExceededException"
    elif limit is Limit.ACCOUNT and index is None:
        code = "RequestLimitExceeded"
    reason = f"{'Index' if index else 'Table'}{'Write' if write else 'Read'}{limit}"
    error = throttled(code, reason, f"{table.address.arn}/index/{index}" if index else table.address.arn)
    if limit is Limit.KEY_RANGE and not provisioned and not write:
        error.members = None  # observed: DynamoDB gives no reason for these
    return error
