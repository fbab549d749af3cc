"""The catalog of tables, which any node reads and changes.

Each change is one log entry of the system partition. The node that commits it sends it to all others.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

import attrs

from trinamo.actor import ActorSystem
from trinamo.base import OperatingError, PartitionId
from trinamo.cluster.announcements import announce_version
from trinamo.cluster.global_tables import spread_settings, with_peers
from trinamo.cluster.records import (
    COUNTERS_KEY,
    SYSTEM_EPOCH,
    SYSTEM_PARTITION,
    TABLES_END,
    CatalogChanged,
    Counters,
    NodeState,
    PartitionRecord,
    TableRecord,
    Topology,
    TopologyRequest,
    decode_record,
    encode_record,
    target_key,
)
from trinamo.cluster.replica_scaling import targets_of_new_indexes
from trinamo.cluster.router import Router
from trinamo.cluster.spares import Spares, with_partitions_of
from trinamo.cluster.table_placement import TablePlacement, split_keys_of
from trinamo.cluster.transitions import begin_streams, complete, replace_partitions, replace_split
from trinamo.cluster.view import CatalogView
from trinamo.model.requests.errors import resource_not_found, split_in_progress
from trinamo.model.scaling.targets import ScalableTarget
from trinamo.model.tables.specs import TableAddress, TableSpec, TableStatus, with_creation_time
from trinamo.partition.messages.requests import CompareAndSwap, Get, Read
from trinamo.partition.state.stored import item_of
from trinamo.world.timeline import Steps

CATALOG_FOLLOWER: Final = "catalog follower"
"""The name of the actor on every node that receives changes."""
_ROWS_MAX: Final = 1 << 30


class CatalogChange(NamedTuple):
    """One change: records to write and keys to remove.

    `partitions` is the number of new partition ids. `clock_offset_us` and `clock_steps` are the new offset and steps of the wall
    clock, and `topology` is the new topology. None means that it stays. `row` is the key of another row of the system partition,
    the value that it must still have, and its new one. `targets` are those of auto scaling to write.
    """

    tables: Sequence[TableRecord]
    removed: Sequence[bytes]
    partitions: int = 0
    clock_offset_us: int | None = None
    topology: Topology | None = None
    row: tuple[bytes, bytes | None, bytes] | None = None
    targets: Sequence[ScalableTarget] = ()
    clock_steps: Steps | None = None


Tables = dict[TableAddress, TableRecord]
Decide = Callable[[Counters, Tables], CatalogChange | None]


class Catalog:
    """Reads and changes the catalog from one node."""

    def __init__(
        self,
        system: ActorSystem,
        router: Router,
        view: CatalogView,
        placement: TablePlacement,
        spares: Spares | None = None,
    ) -> None:
        """Without `spares`, a reset keeps no partitions."""
        self.spares = spares
        self.view = view
        self.placement = placement
        self._system = system
        self._router = router

    def __repr__(self) -> str:
        return f"<Catalog {self.view!r}>"

    # -- reading ----------------------------------------------------------------------------------------------

    async def refresh(self) -> None:
        """Read the catalog into this node's view, if the view is old."""
        while True:
            counters, _ = await self._read_counters()
            if counters.version <= self.view.version:
                return
            tables, targets, read_with = await self._read_tables()
            if read_with is None and (await self._read_counters())[0] == counters:
                read_with = counters  # nothing has changed meanwhile
            if read_with is not None:
                self.view.replace(read_with, tables, targets)
                return

    async def confirm(self) -> None:
        """Refresh the view, and note that requests may trust it for a while."""
        begin, silent = self._system.world.clock.monotonic(), self._system.silent
        await self.refresh()
        leader = self._router.leader(SYSTEM_PARTITION)
        # The leader announces no changes to a node that has reached it only through another node.
        if leader is None or not (leader in silent or self._system.is_silent(leader)):
            self.view.confirmed_at = max(self.view.confirmed_at, begin)

    async def probe(self) -> None:
        """Commit a log entry that changes nothing. Raises operating errors."""
        row = COUNTERS_KEY, (await self._read_counters())[1]
        await self._router.call(self._router.system_route, CompareAndSwap(SYSTEM_EPOCH, (row,), (row,)))

    async def find_topology(self, deadline: float) -> None:
        """Ask all other nodes for the latest topology, until `deadline`."""
        asked = [
            self._system.ask(node, CATALOG_FOLLOWER, TopologyRequest(), deadline)
            for node in self._system.peers
        ]
        for reply in asked:
            with suppress(OperatingError):  # some may be down; the caller asks again
                self.view.learn_topology(await reply.wait())

    async def announce(self, deadline: float, *, once: bool) -> None:
        """Return when the other nodes know that this node's version exists, or at `deadline`."""
        own = self._system.node
        others = [
            each.node
            for each in self.view.topology.nodes
            if each.node != own and each.state is not NodeState.DOWN
        ]
        leads = self._router.leader(SYSTEM_PARTITION) == own
        await announce_version(
            self._system, CATALOG_FOLLOWER, self.view.version, others, deadline, leads=leads, once=once
        )

    async def _read_counters(self) -> tuple[Counters, bytes | None]:
        route = self._router.system_route
        found = await self._router.call(route, Get(SYSTEM_EPOCH, (COUNTERS_KEY,)))
        value = found.values[0]
        if value is None:
            return Counters(topology=self.view.topology), None
        item = item_of(value)
        counters = decode_record(item)
        assert isinstance(counters, Counters)
        topology = self.view.named(counters.topology or self.view.topology)  # early versions had none
        if topology is not counters.topology:
            counters = attrs.evolve(counters, topology=topology)
        return counters, item

    async def _read_tables(self) -> tuple[Tables, list[ScalableTarget], Counters | None]:
        """Return all tables and targets. If one request was enough, also return the counters that it read with them."""
        tables: dict[TableAddress, TableRecord] = {}
        targets: list[ScalableTarget] = []
        counters: Counters | None = None
        start = COUNTERS_KEY
        while True:
            read = Read(SYSTEM_EPOCH, start, TABLES_END, _ROWS_MAX, _ROWS_MAX)
            rows = await self._router.call(self._router.system_route, read)
            for _, value in rows.rows:
                record = decode_record(item_of(value))
                if isinstance(record, Counters):
                    counters = record
                elif isinstance(record, ScalableTarget):
                    targets.append(record)
                else:
                    assert isinstance(record, TableRecord)
                    tables[record.address] = record
            if rows.done:
                return tables, targets, counters if start == COUNTERS_KEY else None
            start = rows.rows[-1][0] + b"\x00"

    # -- changing ---------------------------------------------------------------------------------------------

    async def change(self, decide: Decide) -> CatalogChange | None:
        """Commit the change that `decide` returns for the current catalog, and send it to every node.

        `decide` is called again if another change is committed first. It returns None for no change, and may raise an
        error. Raises `OutcomeUnknown` if the answer of the system partition is lost.
        """
        while True:
            counters, found = await self._read_counters()
            if counters.version != self.view.version:
                await self.refresh()
                continue
            change = decide(counters, self.view.tables)
            if change is None:
                return None
            offset, steps = change.clock_offset_us, change.clock_steps
            version = counters.version + 1
            written = with_peers(self.view.tables, change.tables, change.removed)
            change = change._replace(tables=[_to_commit(each, version) for each in written])
            topology = counters.topology
            if change.topology is not None:
                topology = attrs.evolve(change.topology, version=version)
            new = attrs.evolve(
                counters,
                version=version,
                partition=counters.partition + change.partitions,
                clock_offset_us=counters.clock_offset_us if offset is None else offset,
                topology=topology,
                clock_steps=counters.clock_steps if steps is None else steps,
            )
            writes: list[tuple[bytes, bytes | None]] = [(COUNTERS_KEY, encode_record(new))]
            writes += [(record.catalog_key, encode_record(record)) for record in change.tables]
            writes += [(target_key(each.key), encode_record(each)) for each in change.targets]
            writes += [(key, None) for key in change.removed]
            expected = [(COUNTERS_KEY, found)]
            if change.row is not None:
                key, old, value = change.row
                expected.append((key, old))
                writes.append((key, value))
            swap = CompareAndSwap(SYSTEM_EPOCH, tuple(expected), tuple(writes))
            swapped = await self._router.call(self._router.system_route, swap)
            if swapped.done:
                self._publish(counters, new, change)
                return change
            await self.refresh()

    def _publish(self, old: Counters, new: Counters, change: CatalogChange) -> None:
        message = CatalogChanged(
            old.version, new, tuple(change.tables), tuple(change.removed), tuple(change.targets)
        )
        nodes = dict.fromkeys(self.view.topology.node_ids)  # also those that this change removes
        self.view.apply(message)
        for node in nodes | dict.fromkeys(self.view.topology.node_ids):
            if node != self._system.node:
                self._system.tell(node, CATALOG_FOLLOWER, message)

    async def create_table(
        self, address: TableAddress, spec: TableSpec, now: float, admit: Callable[[Tables], None]
    ) -> TableRecord:
        """Add a table, and return it in CREATING. `admit` raises an error if the existing tables do not allow it.

        A table that takes a spare is committed as ACTIVE, unless its partitions must first open a stream.
        """
        account, region, _ = address
        table_id, declared = self.placement.draw_id(), with_creation_time(spec, now)
        bare = TableRecord(account, region, table_id, declared, TableStatus.CREATING, now, ())

        created = bare

        def decide(counters: Counters, tables: Tables) -> CatalogChange:
            nonlocal created
            admit(tables)
            change = self._place([begin_streams(bare, now, tables.values())], counters, tables)
            (created,) = change.tables
            is_ready = change.removed and not created.streams
            return change._replace(tables=[complete(created)]) if is_ready else change

        change = await self.change(decide)
        assert change is not None, "a table was added"
        return attrs.evolve(created, version=change.tables[0].version)

    async def add(
        self, records: Sequence[TableRecord], *, keeps_splits: bool = False
    ) -> Sequence[TableRecord]:
        """Add copies of these tables with new ids and partitions, in one log entry."""
        new = [attrs.evolve(record, table_id=self.placement.draw_id()) for record in records]
        change = await self.change(
            lambda counters, tables: self._place(new, counters, tables, keeps_splits=keeps_splits)
        )
        assert change is not None, "tables were added"
        return change.tables

    def _place(
        self, new: Sequence[TableRecord], counters: Counters, tables: Tables, *, keeps_splits: bool = False
    ) -> CatalogChange:
        """Return the change that adds tables. Each gets the partitions of a spare, or new ones."""
        free = [each for each in tables.values() if each.is_spare] if self.spares else []
        added, taken, partitions = list[TableRecord](), list[bytes](), 0
        for record in new:
            keys = split_keys_of(record) if keeps_splits else {}
            spare = None if self.spares is None or keys else self.spares.find(record, free)
            if spare is None:
                placed, used = self.placement.place_table(record, counters.partition + partitions, keys)
                added.append(placed)
                partitions += used
            else:
                free = [each for each in free if each is not spare]
                added.append(with_partitions_of(spare, record))
                taken.append(spare.catalog_key)
        return CatalogChange(added, taken, partitions)

    async def begin_split(self, table_id: str, start: bytes, index: str | None = None) -> PartitionId:
        """Begin to split a partition of a table, or of its global index `index`, before the key `start`.

        Returns the id of the new partition.

        If a partition begins at that key, or a split there is in progress, its partition is returned.
        """
        new = PartitionId(0)

        def decide(counters: Counters, tables: Tables) -> CatalogChange | None:
            nonlocal new
            record = next((each for each in tables.values() if each.table_id == table_id), None)
            if record is None or not record.is_visible or record.filling is not None:
                raise resource_not_found()
            owner = record if index is None else record.index(index)
            if owner is None or owner.status is TableStatus.DELETING:
                raise resource_not_found()
            existing = (*owner.partitions, *(split.partition for split in owner.splits))
            found = next((each.partition for each in existing if each.start == start), None)
            if found is not None:
                new = found
                return None
            source = [each for each in owner.partitions if each.start < start][-1]
            if any(split.source == source.partition for split in owner.splits):
                raise split_in_progress()
            new = PartitionId(counters.partition)
            splits = (*owner.splits, self.placement.place_split(source, start, new, existing))
            if isinstance(owner, TableRecord):
                return CatalogChange([attrs.evolve(owner, splits=splits)], [], 1)
            indexes = [
                attrs.evolve(each, splits=splits) if each == owner else each for each in record.indexes
            ]
            return CatalogChange([attrs.evolve(record, indexes=tuple(indexes))], [], 1)

        await self.change(decide)
        return new

    async def end_split(self, table_id: str, name: str, *, again: bool) -> bool:
        """Remove a split with its new partition. With `again`, begin it anew. Returns False if it was over already."""

        def decide(counters: Counters, _: Tables) -> CatalogChange | None:
            routes = self.view.routes.get(table_id)
            splits = () if routes is None else routes.record.all_splits
            old = next((each for each in splits if each.consumer == name), None)
            if routes is None or old is None:
                return None
            record, new = routes.record, None
            if again:
                source, others = (
                    self.view.partitions[old.source],
                    (record.index_of(old.source) or record).partitions,
                )
                new = self.placement.place_split(
                    source, old.partition.start, PartitionId(counters.partition), others
                )
            return CatalogChange([replace_split(record, old, new)], [], int(again))

        return await self.change(decide) is not None

    async def alter_table(self, alter: Callable[[Tables], TableRecord]) -> TableRecord:
        """Commit the changed table that `alter` returns, and return it. `alter` may raise an error.

        The other replicas of a global table get the settings that they share with it.
        """
        altered: TableRecord | None = None

        def decide(counters: Counters, tables: Tables) -> CatalogChange | None:
            nonlocal altered
            new, placed, used = alter(tables), list[TableRecord](), 0
            for record in spread_settings(tables[new.address], new, tables):
                record, more = self.placement.place_indexes(record, counters.partition + used)
                placed, used = [*placed, record], used + more
            altered = placed[0]
            now = round(self._system.world.clock.wall(), 3)
            targets = list(targets_of_new_indexes(placed, self.view, self.placement.draw_id, now))
            return (
                None
                if altered == tables[altered.address]
                else CatalogChange(placed, [], used, targets=targets)
            )

        await self.change(decide)
        assert altered is not None, "`decide` was called"
        return altered

    async def update(self, table_id: str, change: Callable[[TableRecord], TableRecord]) -> None:
        """Replace the record of a table by the result of `change`, if the table still exists."""

        def decide(_: Counters, tables: Tables) -> CatalogChange | None:
            for record in tables.values():
                if record.table_id == table_id and (changed := change(record)) != record:
                    return CatalogChange([changed], [])
            return None

        await self.change(decide)

    async def replace(self, old: TableRecord, new: TableRecord) -> None:
        """Replace the record `old` by `new`, unless the table has changed since."""
        await self.update(old.table_id, lambda record: new if record.version == old.version else record)

    async def remove(self, chosen: Callable[[TableRecord], bool]) -> None:
        """Remove the tables for which `chosen` returns True, in one log entry."""

        def decide(_: Counters, tables: Tables) -> CatalogChange | None:
            removed = [record.catalog_key for record in tables.values() if chosen(record)]
            return CatalogChange([], removed) if removed else None

        await self.change(decide)

    async def reset(self, chosen: Callable[[TableRecord], bool] | None = None) -> Sequence[TableRecord]:
        """Remove the `chosen` tables in one log entry. Returns the spares that it has made of them, which are not empty yet.

        Without `chosen`, remove all tables and scalable targets, and set the clock offset to 0.
        """

        def decide(counters: Counters, tables: Tables) -> CatalogChange | None:
            gone = [
                each for each in tables.values() if not each.is_spare and (chosen is None or chosen(each))
            ]
            rewinds = chosen is None and bool(counters.clock_offset_us or counters.clock_steps)
            kept: list[TableRecord] = []
            # Partitions with timestamps of the advanced clock would pass these on to the timeline, which begins anew.
            if self.spares is not None and not rewinds:
                kept, surplus = self.spares.keep(gone, tables.values())
                gone += surplus
            removed = [record.catalog_key for record in gone]
            removed += map(target_key, self.view.targets if chosen is None else ())
            if rewinds:
                return CatalogChange(kept, removed, clock_offset_us=0, clock_steps=())
            return CatalogChange(kept, removed) if removed else None

        change = await self.change(decide)
        return () if change is None else change.tables

    async def change_topology(self, alter: Callable[[Topology], Topology]) -> Topology:
        """Commit the topology that `alter` returns, and return it. `alter` may raise an error."""
        altered = self.view.topology

        def decide(counters: Counters, _: Tables) -> CatalogChange | None:
            nonlocal altered
            assert counters.topology is not None, "it was read"
            altered = alter(counters.topology)
            return None if altered == counters.topology else CatalogChange([], [], topology=altered)

        await self.change(decide)
        return altered

    async def replace_partitions(
        self, replaced: Mapping[PartitionId, tuple[PartitionRecord, PartitionRecord]]
    ) -> None:
        """Replace the old record of each of these partitions by the new one, unless it has changed meanwhile."""

        def decide(counters: Counters, tables: Tables) -> CatalogChange | None:
            changed = [
                new for record in tables.values() if (new := replace_partitions(record, replaced)) != record
            ]
            assert counters.topology is not None, "it was read"
            system = counters.topology.system
            old, new_system = replaced.get(SYSTEM_PARTITION, (None, system))
            topology = attrs.evolve(counters.topology, system=new_system) if old == system else None
            return CatalogChange(changed, [], topology=topology) if changed or topology is not None else None

        await self.change(decide)

    async def advance_clock(self, seconds: float, proposed: list[int] | None = None) -> int:
        """Advance the wall clock of every node. Returns the new offset in microseconds.

        All attempts of one advance share the list `proposed`, which collects their offsets. So only one takes effect.
        """
        earlier, offset_us = list(proposed or ()), 0

        def decide(counters: Counters, _: Tables) -> CatalogChange | None:
            nonlocal offset_us
            offset_us = counters.clock_offset_us
            if offset_us in earlier:
                return None
            offset_us += round(seconds * 1e6)
            if proposed is not None:
                proposed.append(offset_us)
            return CatalogChange([], [], 0, offset_us)

        await self.change(decide)
        return offset_us


def _to_commit(table: TableRecord, version: int) -> TableRecord:
    """Return a record as it is written. A history that ends has a gap, so the next one begins anew."""
    since_us = table.history_since_us if table.keeps_history else None
    return attrs.evolve(table, version=version, history_since_us=since_us)
