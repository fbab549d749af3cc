"""The rate limiter: the actor of each node that has the buckets of all tables.

Gateways ask only one node about each table (docs/design/capacity.md, rule 1). Buckets are not replicated: on other nodes
they fill up, so a change of the leader allows one more burst.

A request carries its table's version, and a limiter with an older version rejects it. A `trinamo node` keeps buckets even
without `--throttling`, because other nodes may have the flag.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

from trinamo.actor import Actor, ActorSystem, Envelope
from trinamo.base import NodeId, NotLeader, OperatingError, WrongEpoch
from trinamo.cluster import CatalogView, Router, TableRecord
from trinamo.partition import Host
from trinamo.partition.messages.requests import Done, Get
from trinamo.throttling.limits import TableLimits
from trinamo.throttling.messages import Admit, Charge, Debit, Decision

RATE_LIMITER: Final = "rate limiter"
"""The name of the actor on every node."""
DEBIT_MAX_S: Final = 0.5  # the client's answer waits for it, and a lost one only leaves some units unpaid


class RateLimiter(Actor):
    """Decides for the tables whose first partition this node leads, and asks the other nodes for the rest."""

    def __init__(
        self,
        system: ActorSystem,
        host: Host,
        router: Router,
        view: CatalogView,
        partition_limit: int,
        now: Callable[[], float],
    ) -> None:
        super().__init__(RATE_LIMITER)
        self.tables: dict[str, TableLimits] = {}
        """By the id of the table."""
        self._system = system
        self._clock = system.world.clock
        self.now = now
        """Returns the time by which buckets fill."""
        self._host = host
        self._router = router
        self._view = view
        self._partition_limit = partition_limit
        self._first_version: int | None = None  # of the catalog
        view.subscribe(self._follow_catalog)

    def __repr__(self) -> str:
        return f"<RateLimiter {self._system.node} {len(self.tables)} tables>"

    def _follow_catalog(self, table_id: str | None) -> None:
        """Change rates when the catalog does: a bucket that is refilled later must not count the new rate for the past."""
        now = self.now()
        if self._first_version is None and self._view.counters is not None:
            self._first_version = self._view.version
        for id_ in dict.fromkeys((*self.tables, *self._view.routes)) if table_id is None else [table_id]:
            routes = self._view.routes.get(id_)
            if routes is None:
                self.tables.pop(id_, None)
            elif id_ in self.tables:
                self.tables[id_].configure(routes.record, now)
            else:
                # A table that appears later is new, also if a snapshot gives it an earlier time of creation.
                is_new = self._view.version != self._first_version
                age_s = 0.0 if is_new else max(now - routes.record.created_at, 0)
                self.tables[id_] = TableLimits(routes.record, self._partition_limit, age_s, now)

    # -- asking -----------------------------------------------------------------------------------------------

    async def admit(self, table: TableRecord, charges: Sequence[Charge], *, together: bool) -> Decision:
        """Take the charges that the limits of a table allow. Raises operating errors, as `Router.call` does."""
        route = table.partitions[0]
        request = Admit(route.epoch, table.table_id, table.version, tuple(charges), together)
        with suppress(NotLeader, WrongEpoch):
            return self._decide(request)
        return await self._router.call(route, request, RATE_LIMITER)

    async def debit(self, table_id: str, charges: Sequence[Charge], node: NodeId | None = None) -> None:
        """Take charges whatever the limits, on the `node` that has admitted their request, or on the one that decides now.

        It is tried once, and raises nothing.
        """
        routes = self._view.routes.get(table_id)
        if routes is None or not charges:
            return
        route, request = routes.record.partitions[0], Debit(table_id, tuple(charges))
        node = node or self._router.leader(route.partition) or route.replicas[0]
        if node == self._system.node:
            self._take(request)
            return
        with suppress(OperatingError):
            await self._system.call(node, RATE_LIMITER, request, self._clock.monotonic() + DEBIT_MAX_S)

    # -- deciding ---------------------------------------------------------------------------------------------

    def receive(self, batch: list[Envelope]) -> None:
        for envelope in batch:
            message, reply = envelope.message, envelope.reply
            assert reply is not None, "it gets only requests"
            assert isinstance(message, Admit | Debit), "it gets only its own requests"
            try:
                reply.resolve(self._decide(message) if isinstance(message, Admit) else self._take(message))
            except (NotLeader, WrongEpoch) as error:
                reply.fail(error)

    def _decide(self, request: Admit) -> Decision:
        routes = self._view.routes.get(request.table_id)
        if routes is None or routes.record.version < request.version:
            raise WrongEpoch(f"{self!r} does not know the latest record of the table")
        replica = self._host.replicas.get(routes.record.partitions[0].partition)
        if replica is None or not replica.core.leads:
            raise NotLeader(None if replica is None else replica.core.leader)
        probe = Get(replica.record.epoch, ())
        if replica.answer_now(probe) is None:  # no lease: it hibernates, or another leader has replaced it
            self._system.ask(
                self._system.node, replica.partition, probe, self._clock.monotonic() + DEBIT_MAX_S
            )
            raise NotLeader(None)  # the read renews the lease before the sender asks again
        limits, now = self.tables[request.table_id], self.now()
        return Decision(self._system.node, limits.admit(request.charges, now, together=request.together))

    def _take(self, request: Debit) -> Done:
        if request.table_id in self.tables:
            self.tables[request.table_id].take(request.charges, self.now())
        return Done()
