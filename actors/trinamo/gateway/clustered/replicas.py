"""The writes of the other replicas of a global table, as the requests of one Region meet them (docs/design/regions.md).

In settled mode a request first waits until its Region has the writes that the others have acknowledged. It does not wait
for writes that a fault holds back, nor for more than two seconds.
"""

from collections.abc import Callable, Iterable, Iterator
from itertools import chain

from trinamo.base import OperatingError, WrongEpoch
from trinamo.cluster import PartitionRecord, Router, TableRecord
from trinamo.cluster.global_tables import journal_of, peers_of
from trinamo.cluster.replication import replication_waits, wait_replicated
from trinamo.cluster.tasks import for_each
from trinamo.faults.regions import RegionFaults
from trinamo.gateway.clustered.records import TableRecords
from trinamo.gateway.database import Table
from trinamo.model.tables.specs import TableStatus
from trinamo.partition.messages.requests import WaitForIndex
from trinamo.partition.reads.feed_progress import INDEX_WAIT_MAX_S
from trinamo.world import Clock, move_on_at

Link = tuple[TableRecord, str]
"""A member that sends writes, and the name of one that gets them."""


class Replicas:
    """Waits for the writes of other Regions."""

    def __init__(self, clock: Clock, records: TableRecords, router: Router, faults: RegionFaults) -> None:
        self.faults = faults
        self._clock = clock
        self._records = records
        self._view = records.view
        self._router = router
        self._asked: dict[str, list[tuple[PartitionRecord, WaitForIndex]]] = {}  # by the id of the table
        self._asked_in = self._view.tables

    def __repr__(self) -> str:
        return f"<Replicas {self.faults!r}>"

    def has_received(self, table_id: str) -> bool:
        """Whether this node knows at once that `receive` need not wait."""
        if table_id not in self._view.routes or not self._view.routes[table_id].record.peers:
            return True
        if self._asked_in is not self._view.tables:  # every change of the view replaces this dict
            self._asked, self._asked_in = {}, self._view.tables
        asked = self._asked.get(table_id)
        if asked is None:
            asked = [
                call
                for pair in self._incoming(table_id)
                for call in replication_waits(*pair, unless_held=True)
            ]
            self._asked[table_id] = asked
        return all(self._router.answer_now(route, request) for route, request in asked)

    async def receive(self, table: Table | TableRecord | None) -> None:
        """In settled mode, wait until a table has the writes of the other Regions."""
        if table is not None and not self.has_received(table.table_id):
            await self._wait(lambda: self._incoming(table.table_id))

    async def exchange(self, table: TableRecord | None) -> None:
        """In settled mode, wait until a table and the other Regions have each other's writes, as it joins or leaves them."""
        if table is not None and table.peers and self._records.settled:
            await self._wait(lambda: chain(self._incoming(table.table_id), self._outgoing(table.table_id)))

    async def _wait(self, links: Callable[[], Iterable[Link]]) -> None:
        await move_on_at(self._clock, self._clock.monotonic() + INDEX_WAIT_MAX_S, lambda: self._ask(links))

    async def _ask(self, links: Callable[[], Iterable[Link]]) -> None:
        while True:
            try:
                await for_each(links(), lambda link: wait_replicated(self._router, *link, unless_held=True))
            except WrongEpoch:
                continue  # a partition was split, and the view shows that by now
            except OperatingError:
                pass  # eventual consistency is better than no answer
            return

    def _outgoing(self, table_id: str) -> Iterator[Link]:
        if (routes := self._view.routes.get(table_id)) is not None:
            for peer in peers_of(routes.record, self._view.tables):
                if peer.member is not None:
                    yield routes.record, peer.member.name

    def _incoming(self, table_id: str) -> Iterator[Link]:
        routes = self._view.routes.get(table_id) if self._records.settled else None
        if routes is not None and (member := routes.record.member) is not None:
            table = routes.record
            journal = journal_of(table, self._view.tables)
            for peer in [journal] if journal else peers_of(table, self._view.tables):
                if peer.status is not TableStatus.CREATING:  # or it has taken no writes
                    yield peer, member.name
