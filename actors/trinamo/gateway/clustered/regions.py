"""Adds, changes and removes the replicas of global tables. Each is one change of the catalog (docs/design/regions.md).

With `--shared` all Regions have the same table. A replica is then only a name with its overrides (`SharedReplica`).
"""

from collections.abc import Callable, Mapping, Sequence

import attrs

from trinamo.cluster import Catalog, TableRecord, Tables
from trinamo.cluster.catalog import CatalogChange
from trinamo.cluster.global_tables import begin_deletion, peers_of, witness_of
from trinamo.cluster.records import Counters, GlobalMember, SharedReplica
from trinamo.cluster.replica_scaling import targets_of_new_replica
from trinamo.cluster.transitions import begin_streams
from trinamo.gateway.clustered.journals import check_quorum
from trinamo.gateway.clustered.members import Members
from trinamo.gateway.clustered.records import Conflict, TableRecords, same_namespace
from trinamo.gateway.clustered.replicas import Replicas
from trinamo.gateway.clustered.table_states import table_of
from trinamo.gateway.database import Table
from trinamo.model.regions import replica_errors as errors
from trinamo.model.regions import strong_updates as strong
from trinamo.model.regions.replica_settings import new_replica, updated_replica, with_stream
from trinamo.model.regions.replica_updates import check_key
from trinamo.model.requests.errors import (
    deletion_protected,
    in_use,
    table_in_use,
    table_not_found,
    tables_exceeded,
)
from trinamo.model.requests.limits import TABLES_MAX
from trinamo.model.requests.shapes import Request
from trinamo.model.scaling.targets import WRITE, ScalableTarget, is_auto_scaled
from trinamo.model.tables.specs import BillingMode, TableAddress, TableSpec, TableStatus
from trinamo.partition.state.settings import Replication

Decide = Callable[[TableRecord, Counters, float], CatalogChange]
"""Returns the change for a table that is stable, at the present time. May raise `ApiError` or `Conflict`."""


class ClusterRegions:
    """Implements `trinamo.gateway.database.Regions` with the catalog."""

    def __init__(self, catalog: Catalog, records: TableRecords, replicas: Replicas, *, shared: bool) -> None:
        self._catalog = catalog
        self._view = catalog.view
        self._records = records
        self._replicas = replicas
        self._members = Members(records, replicas.faults)
        self._shared = shared

    def __repr__(self) -> str:
        return f"<ClusterRegions {self._view!r}>"

    # -- adding -----------------------------------------------------------------------------------------------

    async def create_replica(
        self, address: TableAddress, action: Request, source_overrides: Request | None = None
    ) -> Table:
        new = address._replace(region=action["RegionName"])

        def decide(table: TableRecord, counters: Counters, now: float) -> CatalogChange:
            if table.journal:
                raise strong.no_further_replica()
            self._check_new(table, new.region)
            self._check_source(table, action)
            source = _updating(table, with_stream(table.spec, now))
            source = begin_streams(source, now, self._view.tables.values())
            spec = new_replica(source.target_spec, action, now)
            if source_overrides is not None:
                source = _updating(source, updated_replica(source.target_spec, source_overrides, now))
            if not self._shared:
                return self._add_members(source, {new.region: spec}, counters, now)
            replicas = table.shared_replicas or (SharedReplica(address.region, source.target_spec),)
            return CatalogChange(
                [attrs.evolve(source, shared_replicas=(*replicas, SharedReplica(new.region, spec)))], []
            )

        table = await self._change(address, decide)
        own = self._records.resolve(address)
        new = own._replace(region=new.region)  # a replica has the table's own name, not that of an alias
        if self._records.settled and self._replicas.faults.holds_back(own, new.region):
            await self._records.wait_until_stable(address)
        elif self._records.settled:
            await self._wait_until_active(address, new)
            await self._replicas.wait_for_links(self._records.known(new))
        shown = table.replicas
        assert shown is not None, "it has the new replica"
        others = tuple(each for each in shown.others if each.address.region != new.region)
        return attrs.evolve(table, status=TableStatus.UPDATING, replicas=shown._replace(others=others))

    def _check_new(self, table: TableRecord, region: str) -> None:
        new = table.address._replace(region=region)
        if _find_shared(table, region) if self._shared else new in self._view.tables:
            is_gone = not self._shared and self._records.is_gone(self._view.tables[new])
            raise Conflict(errors.replica_exists(new.name), temporary=is_gone)

    def _check_source(self, table: TableRecord, action: Request) -> None:
        spec = table.spec
        if any(index.status is not TableStatus.ACTIVE for index in table.indexes):
            raise Conflict(in_use(f"Indexes are being updated. Table: {spec.name}"), temporary=True)
        if spec.billing_mode is BillingMode.PROVISIONED:
            for index in (None, *(each.name for each in spec.global_indexes)):
                if not is_auto_scaled(self._view.targets, table.address, index, WRITE):
                    raise errors.not_auto_scaled(index)
        check_key(spec, action)

    def _add_members(
        self, source: TableRecord, specs: Mapping[str, TableSpec], counters: Counters, now: float
    ) -> CatalogChange:
        """Return the change that adds tables to the group of `source`, by their Regions. The catalog makes the members peers."""
        placement, first = self._catalog.placement, source.member
        if first is None or not first.group:
            first = GlobalMember(placement.draw_id(), Replication(f"{source.region}/{counters.version}"))
        added, targets, used = list[TableRecord](), list[ScalableTarget](), 0
        for region, spec in specs.items():
            if len(same_namespace(source.address._replace(region=region), self._view.tables)) >= TABLES_MAX:
                raise tables_exceeded()
            replication = Replication(
                f"{region}/{counters.version + 1}", stable_us=first.replication.stable_us
            )
            member = GlobalMember(first.group, replication, first.name)
            bare = TableRecord(
                source.account,
                region,
                placement.draw_id(),
                spec,
                TableStatus.CREATING,
                now,
                (),
                member=member,
            )
            bare = begin_streams(bare, now, self._view.tables.values())
            placed, more = placement.place_table(bare, counters.partition + used)
            added, used = [*added, placed], used + more
            if not placed.is_journal:
                targets += targets_of_new_replica(source, placed, self._view, placement.draw_id)
        return CatalogChange([attrs.evolve(source, member=first), *added], [], used, targets=targets)

    # -- changing and removing --------------------------------------------------------------------------------

    async def update_replicas(self, address: TableAddress, actions: Sequence[Request]) -> Table:
        by_region = {action["RegionName"]: action for action in actions}

        def decide(table: TableRecord, _: Counters, now: float) -> CatalogChange:
            if self._shared:
                for region, action in by_region.items():
                    old = _require_shared(table, region)
                    new = attrs.evolve(old, spec=updated_replica(old.spec, action, now))
                    (table,) = _replace_shared(table, old, new).tables
                return CatalogChange([table], [])
            members = [self._require_member(table, region) for region in by_region]
            specs = [updated_replica(each.spec, by_region[each.region], now) for each in members]
            return CatalogChange(list(map(_updating, members, specs)), [])

        table = await self._change(address, decide, shows_old=True)
        await self._wait_until_active(*(address._replace(region=region) for region in by_region))
        return attrs.evolve(table, status=TableStatus.UPDATING)

    async def delete_replica(self, address: TableAddress, region: str) -> Table:
        deleted = address._replace(region=region)

        def decide(table: TableRecord, _: Counters, now: float) -> CatalogChange:
            if table.journal:  # a valid request deletes more, and goes to `end_strong`
                updates = strong.MemberUpdates("Delete", [{"RegionName": region}], None)
                strong.check_ending(updates, self._other_regions(table, address), witness_of(table))
            if self._shared:
                return _replace_shared(table, _require_shared(table, region), None)
            member = self._require_member(table, region)
            self._members.check_may_leave(member, now)
            if member.spec.deletion_protection:
                raise deletion_protected()
            return CatalogChange([begin_deletion(member, now)], [])

        await self._replicas.receive(self._records.known(deleted))  # for its stream and its last backup
        table = await self._change(address, decide, shows_old=True)
        await self._wait_until_active(deleted)
        assert table.replicas is not None, "it had this replica"
        others = [
            each._replace(status=TableStatus.DELETING) if each.address.region == region else each
            for each in table.replicas.others
        ]
        return attrs.evolve(
            table, status=TableStatus.UPDATING, replicas=table.replicas._replace(others=tuple(others))
        )

    async def protect(self, address: TableAddress, *, protected: bool) -> Table:
        def decide(table: TableRecord, _counters: Counters, _now: float) -> CatalogChange:
            if self._shared:
                old = _require_shared(table, address.region)
                return _replace_shared(table, old, attrs.evolve(old, protected=protected))
            member = self._require_member(table, table.region).member
            return CatalogChange(
                [attrs.evolve(table, member=member and attrs.evolve(member, protected=protected))], []
            )

        return await self._change(address, decide)

    async def disassociate(self, address: TableAddress) -> Table:
        def decide(table: TableRecord, _: Counters, now: float) -> CatalogChange:
            if table.journal:
                raise errors.not_disassociated("the table has strong consistency")
            if self._shared:
                old = _require_shared(table, address.region)
                _check_unprotected(old)
                return _replace_shared(table, old, None)
            member = self._require_member(table, table.region).member
            assert member is not None
            _check_unprotected(member)
            self._members.check_may_leave(table, now, "disassociated")
            for peer in peers_of(table, self._view.tables):
                if self._replicas.faults.cut(table.region, peer.region, table.address):
                    raise errors.not_disassociated(f"the replica in {peer.region} is not reachable")
            leaving = attrs.evolve(member, leaving=True)
            return CatalogChange([attrs.evolve(table, status=TableStatus.UPDATING, member=leaving)], [])

        await self._replicas.receive(self._records.known(address))
        table = await self._change(address, decide)
        await self._wait_until_active(address)
        return table

    def _other_regions(self, table: TableRecord, asked: TableAddress) -> list[str]:
        regions = [each.region for each in peers_of(table, self._view.tables)]
        return regions or [each.region for each in table.shared_replicas if each.region != asked.region]

    def _require_member(self, table: TableRecord, region: str) -> TableRecord:
        members = (table, *peers_of(table, self._view.tables)) if table.peers else ()
        found = next((each for each in members if each.region == region), None)
        if found is None:
            raise errors.not_a_replica(region, is_global=bool(members))
        check_active(found)
        return found

    # -- the catalog ------------------------------------------------------------------------------------------

    async def _change(self, address: TableAddress, decide: Decide, *, shows_old: bool = False) -> Table:
        """Commit a change. Returns the table at `address` after it, or before it."""
        resolved, shown = self._records.resolve(address), list[Table]()

        def show(now: float) -> TableRecord:
            record = self._view.tables[resolved]
            shown.append(self._members.with_replicas(table_of(record, now), record, address.region))
            return record

        async def attempt(now: float) -> TableRecord:
            def decide_now(counters: Counters, tables: Tables) -> CatalogChange:
                table = tables.get(resolved)
                if table is None or self._records.is_gone(table):
                    raise table_not_found(address.name)
                if table.peers and table.status is TableStatus.CREATING:
                    raise Conflict(errors.replica_is_being_added(address.name, table.region), temporary=True)
                check_quorum(table, self._replicas.faults)
                check_active(table)
                self._members.check_members_are_stable(table)
                show(now)
                return decide(table, counters, now)

            change = await self._catalog.change(decide_now)
            assert change is not None, "there always is one"
            return change.tables[0] if shows_old or resolved not in self._view.tables else show(now)

        await self._records.commit(attempt)
        return shown[-1]

    async def _wait_until_active(self, *addresses: TableAddress) -> None:
        """In settled mode, wait a limited time until these tables are ACTIVE or gone, and tell all nodes."""

        def are_active() -> bool:
            records: Sequence[TableRecord | None] = [self._records.known(each) for each in addresses]
            return all(record is None or record.status is TableStatus.ACTIVE for record in records)

        if self._records.settled and not are_active():
            await self._records.wait_for(are_active)
            await self._records.announce()


def _updating(table: TableRecord, target: TableSpec) -> TableRecord:
    return (
        table if target == table.spec else attrs.evolve(table, next_spec=target, status=TableStatus.UPDATING)
    )


def check_active(table: TableRecord) -> None:
    if table.status is not TableStatus.ACTIVE:
        being = {TableStatus.CREATING: "created", TableStatus.DELETING: "deleted"}.get(
            table.status, "updated"
        )
        raise Conflict(table_in_use(table.spec.name, being), temporary=True)


def _check_unprotected(replica: GlobalMember | SharedReplica) -> None:
    if replica.protected:
        raise errors.not_disassociated("set DisassociationProtectionEnabled to false first")


def _find_shared(table: TableRecord, region: str) -> SharedReplica | None:
    return next((each for each in table.shared_replicas if each.region == region), None)


def _require_shared(table: TableRecord, region: str) -> SharedReplica:
    found = _find_shared(table, region)
    if found is None:
        raise errors.not_a_replica(region, is_global=bool(table.shared_replicas))
    return found


def _replace_shared(table: TableRecord, old: SharedReplica, new: SharedReplica | None) -> CatalogChange:
    replaced = (new if each is old else each for each in table.shared_replicas)
    kept = tuple(each for each in replaced if each is not None)
    return CatalogChange([attrs.evolve(table, shared_replicas=kept if len(kept) > 1 else ())], [])
