"""The other replicas of a global table, as the requests of one Region meet them (docs/design/regions.md).

In settled mode a request first waits until its Region has the writes that the others have acknowledged. It does not wait
for writes that a fault holds back, nor for more than two seconds.
"""

from collections.abc import Callable, Iterable, Iterator
from itertools import chain

import attrs

from trinamo.base import OperatingError, WrongEpoch
from trinamo.cluster import PartitionRecord, Router, TableRecord
from trinamo.cluster.global_tables import journal_of, members_of, peers_of, witness_of
from trinamo.cluster.replication import replication_waits, wait_replicated
from trinamo.cluster.tasks import for_each
from trinamo.faults.regions import RegionFaults
from trinamo.gateway.clustered.journals import check_quorum
from trinamo.gateway.clustered.records import Conflict, TableRecords
from trinamo.gateway.database import Table
from trinamo.model.requests.errors import validation
from trinamo.model.tables.replica_description import GlobalTable, RegionalReplica, Witness
from trinamo.model.tables.replica_errors import recent_source, replica_in_use, stream_is_needed
from trinamo.model.tables.specs import TableAddress, TableStatus
from trinamo.model.tables.strong_updates import check_strong_spec, only_one_deleted
from trinamo.model.tables.throughput import DAY_S
from trinamo.partition.messages.requests import WaitForIndex
from trinamo.partition.reads.feed_progress import INDEX_WAIT_MAX_S
from trinamo.world import Clock, move_on_at

Link = tuple[TableRecord, str]
"""A member that sends writes, and the name of one that gets them."""


class Replicas:
    """Waits for the writes of other Regions, and describes their replicas."""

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

    # -- writes -----------------------------------------------------------------------------------------------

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

    # -- the catalog ------------------------------------------------------------------------------------------

    def with_replicas(self, table: Table, record: TableRecord, region: str) -> Table:
        """Return a table with its replicas, as a request to `region` sees them."""
        member = record.member
        if record.shared_replicas:
            others = [
                RegionalReplica(record.address._replace(region=each.region), table.status, each.spec)
                for each in record.shared_replicas
                if each.region != region
            ]
            protected = all(each.protected for each in record.shared_replicas if each.region == region)
        elif member is not None:
            others = [
                RegionalReplica(each.address, each.status, each.spec)
                for each in members_of(record, self._view.tables)
                if each.region != record.region and not self._records.is_gone(each)
            ]
            protected = member.protected
            table = attrs.evolve(table, status=TableStatus.UPDATING) if member.leaving else table
        else:
            return table
        if record.journal:
            return self._with_journal(table, record, tuple(others))
        return attrs.evolve(table, replicas=GlobalTable(tuple(others), protected)) if others else table

    def _with_journal(self, table: Table, record: TableRecord, others: tuple[RegionalReplica, ...]) -> Table:
        journal, region = journal_of(record, self._view.tables), witness_of(record)
        if journal and not journal.is_open_journal and table.status is TableStatus.ACTIVE:
            table = attrs.evolve(table, status=TableStatus.UPDATING)
        witness = (
            None if region is None else Witness(region, journal.status if journal else TableStatus.ACTIVE)
        )
        return attrs.evolve(table, replicas=GlobalTable(others, is_strong=True, witness=witness))

    def check_members_are_stable(self, table: TableRecord) -> None:
        """Check that no member of a global table is being added or disassociated. Raises `Conflict`."""
        if (journal := journal_of(table, self._view.tables)) and not journal.is_open_journal:
            raise Conflict(replica_in_use(table.spec.name), temporary=True)
        for each in (table, *peers_of(table, self._view.tables)) if table.peers else ():
            if each.status is TableStatus.CREATING or (each.member and each.member.leaving):
                raise Conflict(replica_in_use(table.spec.name), temporary=True)

    def check_change(self, old: TableRecord, new: TableRecord) -> None:
        """Check a change of the settings of a replica, which the others will follow. Raises `Conflict`, `ApiError`."""
        if not (old.peers or old.shared_replicas) or new.status is TableStatus.DELETING:
            return
        before, after = old.target_spec, new.target_spec
        if old.journal:
            check_quorum(old, self.faults)
            check_strong_spec(after)
        elif after.stream_view is None:
            raise stream_is_needed()
        if before.settings_replication != after.settings_replication:
            raise validation("GlobalTableSettingsReplicationMode of a table with replicas cannot be changed")
        if before.time_to_live != after.time_to_live:
            self.check_members_are_stable(old)
        is_spreading = any(peer.status is TableStatus.UPDATING for peer in peers_of(old, self._view.tables))
        if is_spreading and new.next_spec is not None and old.next_spec is None:
            raise Conflict(replica_in_use(after.name), temporary=True)

    async def wait_for_settings(self, address: TableAddress) -> None:
        """In settled mode, wait until the other replicas of a table use its time to live."""
        table = self._records.known(address)
        for peer in peers_of(table, self._view.tables) if table and self._records.settled else ():
            await self._records.wait_until(peer.address, lambda each: not each.time_to_live_is_changing)

    def check_may_leave(self, table: TableRecord, now: float, verb: str = "deleted") -> None:
        """Check that a member is not being filled, and has filled no other in the last day. Raises `Conflict`, `ApiError`."""
        if table.journal:
            self.check_members_are_stable(table)
            raise only_one_deleted()
        if table.peers and table.status is TableStatus.CREATING:
            raise Conflict(replica_in_use(table.spec.name), temporary=True)
        for peer in peers_of(table, self._view.tables):
            is_source = peer.member and table.member and peer.member.source == table.member.name
            if is_source and now < peer.created_at + DAY_S:
                raise recent_source(verb)
