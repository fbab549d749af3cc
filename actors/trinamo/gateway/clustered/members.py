"""The members of a global table in the catalog: how a Region describes them, and which changes they allow."""

import attrs

from trinamo.cluster import TableRecord
from trinamo.cluster.global_tables import journal_of, members_of, peers_of, witness_of
from trinamo.faults.regions import RegionFaults
from trinamo.gateway.clustered.journals import check_quorum
from trinamo.gateway.clustered.records import Conflict, TableRecords
from trinamo.gateway.database import Table
from trinamo.model.regions.replica_description import GlobalTable, RegionalReplica, Witness
from trinamo.model.regions.replica_errors import recent_source, replica_in_use, stream_is_needed
from trinamo.model.regions.strong_updates import check_strong_spec, only_one_deleted
from trinamo.model.requests.errors import validation
from trinamo.model.settings.throughput import DAY_S
from trinamo.model.tables.specs import TableAddress, TableStatus


class Members:
    """Describes the replicas of a table, and checks changes against them."""

    def __init__(self, records: TableRecords, faults: RegionFaults) -> None:
        self._faults = faults
        self._records = records
        self._view = records.view

    def __repr__(self) -> str:
        return f"<Members {self._view!r}>"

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
            table = attrs.evolve(table, status=TableStatus.UPDATING) if record.is_disassociating else table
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
            if each.status is TableStatus.CREATING or each.is_disassociating:
                raise Conflict(replica_in_use(table.spec.name), temporary=True)

    def check_change(self, old: TableRecord, new: TableRecord) -> None:
        """Check a change of the settings of a replica, which the others will follow. Raises `Conflict`, `ApiError`."""
        has_replicas = old.journal or old.shared_replicas or peers_of(old, self._view.tables)
        if not has_replicas or new.status is TableStatus.DELETING:
            return
        before, after = old.target_spec, new.target_spec
        if old.journal:
            check_quorum(old, self._faults)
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
