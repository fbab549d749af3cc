"""Snapshots of tables. Unnamed ones are lost when the process ends, and named ones are files (`named_snapshots`).

Requests are held back while a snapshot is taken. This hold is a lease in every process, which is renewed as long as the
copy makes progress. So a snapshot may have any size, and one that is stuck, or whose process dies, blocks nobody for long.

An unnamed snapshot stays in the process that took it. Another one that is to restore it copies it first, since the node of that
process may be crashed.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Container, Iterator, Sequence, Sized
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

import attrs
import trio

from trinamo.base import OperatingError, OutcomeUnknown, Tree, WrongEpoch
from trinamo.cluster import JobLedger, TableRecord
from trinamo.cluster.catalog import CatalogChange, Tables
from trinamo.cluster.records import decode_record, encode_record
from trinamo.cluster.scalable_targets import copy_targets, replace_targets, targets_replaced
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.model.scaling.targets import ScalableTarget
from trinamo.model.tables.specs import TableAddress
from trinamo.node.node import Node
from trinamo.server.control.catching_up import wait_for_copies
from trinamo.server.control.kept_records import KeptRecords, after_triggers, give_back, keep_records
from trinamo.server.control.kept_tables import KeptTables, likenesses_of
from trinamo.server.control.live_cluster import LiveCluster, elsewhere, everywhere
from trinamo.server.control.majority import on_majority
from trinamo.server.control.named_snapshots import NamedSnapshots, is_named, no_snapshot
from trinamo.server.control.quiescence import work_ended
from trinamo.server.control.restore_room import RestoreRoom
from trinamo.server.control.snapshot_file import Snapshot
from trinamo.supervisor.tables.spare_renewal import renew_spares
from trinamo.supervisor.tables.table_snapshots import (
    SavedTable,
    restore_snapshot,
    take_snapshot,
    wait_until_filled,
)
from trinamo.world.folder import Folder, TemporaryFolder
from trinamo.world.spool import Spool

SNAPSHOTS_MAX: Final = 64
PLACES_SHOWN: Final = 5
HOLD_S: Final = 10.0  # the lease: longer than a read waits for an election
RENEW_AFTER_S: Final = 1.0
FILLING_MAX_S: Final = (
    20.0  # for backups, restores, imports and new replicas. Requests are not held meanwhile
)

Chosen = Callable[[TableRecord], bool]


@asynccontextmanager
async def requests_held(cluster: LiveCluster, id_: str) -> AsyncIterator[Callable[[], Awaitable[None]]]:
    """Hold back the requests of all processes, and yield a function that renews the lease.

    Raises `BadControlRequest` if the lease ends in any process. The local lease begins before the others, so it also ends first.
    The other processes close their barriers before this one does, because their requests may need this process.
    """
    clock = cluster.clock
    renewed = clock.monotonic()
    lease = clock.cancel_scope(renewed + HOLD_S)

    async def extend_elsewhere(seconds: float) -> None:
        if await elsewhere(cluster, "extend hold", id=id_, seconds=seconds) != [True] * len(holders):
            raise BadControlRequest("the snapshot failed: a process failed or started in the meantime")

    async def renew() -> None:
        nonlocal renewed
        elapsed = clock.monotonic() - renewed
        if elapsed >= RENEW_AFTER_S:
            await extend_elsewhere(elapsed)
            lease.deadline += elapsed
            renewed += elapsed

    try:
        with lease:
            holders = await elsewhere(cluster, "hold requests", id=id_, seconds=HOLD_S)
            async with cluster.barrier.closed():
                yield renew
            await extend_elsewhere(0.0)  # a process that started after the last renewal may have written
    finally:
        with trio.CancelScope(shield=True):
            await elsewhere(cluster, "release requests", id=id_)
    if lease.cancelled_caught:
        raise BadControlRequest(
            f"the snapshot made no progress for {HOLD_S:.0f} seconds: requests or transactions did not end"
        )


class Snapshots:
    """Takes and restores snapshots of a cluster's tables. Large ones are temporary files in `directory`.

    Named ones are in `folder`. They neither copy nor replace `positions`, the table in which triggers store their positions:
    the server may have other triggers by the time of the restore.
    """

    def __init__(
        self,
        cluster: LiveCluster,
        directory: Path | None = None,
        folder: Folder | None = None,
        positions: str | None = None,
    ) -> None:
        self.named = NamedSnapshots(cluster, folder or TemporaryFolder(), directory)
        self._positions = positions
        self._directory = directory
        self._cluster = cluster
        self._taken = 0
        self._taking = trio.Lock()  # a snapshot that waited at a barrier for another would use up its lease
        self._snapshots: dict[str, Snapshot] = {}

    def __repr__(self) -> str:
        return f"<Snapshots {list(self._snapshots)}>"

    @property
    def is_empty(self) -> bool:
        return not self._snapshots

    async def take(self, account: str | None = None, region: str | None = None) -> str:
        """Copy all tables as of one moment, or those of an account and Region. Return an id for `restore`.

        Raises `BadControlRequest`.
        """
        # The wait is outside the lock, because it may be for a function that takes a snapshot too.
        return await after_triggers(self._cluster, [(account, region)], partial(self._take, account, region))

    async def _take(self, account: str | None, region: str | None) -> str:
        async with self._taking:
            if len(self._snapshots) >= SNAPSHOTS_MAX:
                raise BadControlRequest(f"there are already {SNAPSHOTS_MAX} snapshots; a reset removes them")
            copy = partial(self._copy, account, region, is_named=False)
            id_, self._snapshots[id_] = await on_majority(self._cluster, copy, failed="the snapshot failed")
            return id_

    async def take_named(self, name: str, account: str | None = None, region: str | None = None) -> None:
        """Do what `take` does, and store the snapshot under a new name. Raises `BadControlRequest`."""
        take = partial(self._take_named, name, account, region)
        await after_triggers(self._cluster, [(account, region)], take)

    async def _take_named(self, name: str, account: str | None, region: str | None) -> None:
        async with self._taking:
            await self.named.check_free(account, name)
            copy = partial(self._copy, account, region, is_named=True)
            _, snapshot = await on_majority(self._cluster, copy, failed="the snapshot failed")
            await self.named.save(name, snapshot)

    async def check_has_tables(
        self, account: str | None, region: str | None, confined_to: str | None
    ) -> None:
        """Raise `BadControlRequest` if an account and a Region have no table, but the caller can see some elsewhere."""

        async def check(node: Node) -> None:
            tables = [
                each
                for each in node.view.tables.values()
                if each.is_visible and each.spec.name != self._positions
            ]
            if any(map(_copied(node, account, region), tables)):
                return
            if others := list(filter(_copied(node, confined_to, None), tables)):
                places = sorted({_place_text(account and each.account, each.region) for each in others})
                raise BadControlRequest(
                    f"the snapshot would save no table: the server has its tables in {', '.join(places[:PLACES_SHOWN])}"
                    f"{' and more' if len(places) > PLACES_SHOWN else ''}, not in {_place_text(account, region)}. "
                    'To take it anyway, pass --allow-empty, or "allow_empty": true'
                )

        if account is not None or region is not None:
            await on_majority(self._cluster, check, failed="the snapshot failed")

    async def _copy(
        self, account: str | None, region: str | None, node: Node, *, is_named: bool
    ) -> tuple[str, Snapshot]:
        self._taken += 1
        # The count alone would repeat the ID of another process, or of one that has ended.
        id_ = f"s{self._taken}-{node.world.random.getrandbits(32):08x}"
        chosen = _without(self._positions if is_named else None, _copied(node, account, region))
        for record in filter(chosen, list(node.view.tables.values())):
            await node.database.replicas.receive(record)
        spool = Spool(self._directory)
        with ExitStack() as on_failure:
            on_failure.callback(spool.close)
            await wait_until_filled(node.catalog, chosen, node.world.clock, FILLING_MAX_S)
            async with requests_held(self._cluster, id_) as renew:
                tables = list(filter(chosen, node.view.tables.values()))
                streamed = [each.table_id for each in tables if each.streams]
                unprocessed = await keep_records(self._cluster, streamed, spool, is_named=is_named)
                marks_them = not is_named and self._may_keep(node, tables)
                likenesses = await likenesses_of(node, tables if marks_them else (), renew)
                copies = await take_snapshot(
                    node.catalog, node.router, chosen, node.world.clock, spool, renew
                )
            on_failure.pop_all()
        is_within = _within(node, account, region)
        targets = (each for each in node.view.targets.values() if is_within(each.key.table))
        saved_targets = copy_targets(node.view, targets)
        return id_, Snapshot(account, region, spool, copies, saved_targets, likenesses, unprocessed)

    def _may_keep(self, node: Node, tables: Sized) -> bool:
        """Whether a restore of these tables may keep some (`kept_tables`)."""
        # Reads spend capacity too, and only a new table has all of it again.
        return len(tables) > 1 and self._cluster.processes is None and not node.config.throttling

    async def restore(self, id_: str) -> list[Tree]:
        """Restore the tables of a snapshot, and remove tables that were created after it. All backups stay.

        Returns the triggers that have got unprocessed records back. Raises `BadControlRequest`.
        """
        failed, attempted = "the snapshot was not restored", set[str]()
        snapshot = await self._find(id_)
        left_out = self._positions if is_named(id_) else None
        account, region = snapshot.account, snapshot.region
        removal = _Removal(account, region, keeps_backups=True)
        copies: list[SavedTable] | None = None

        async def replace_tables(node: Node) -> Node:
            nonlocal copies
            if (
                copies is None
            ):  # the same for all attempts. A backup never changes, so one that exists is kept
                present = node.view.tables
                copies = [
                    each
                    for each in snapshot.copies
                    if not (each.record.backup and each.record.address in present)
                ]
            if any(region not in (None, each.record.region) for each in snapshot.copies):
                await everywhere(self._cluster, "add aliases")  # a reset of their Region may have ended them
            chosen, clock = _without(left_out, _copied(node, account, region)), node.world.clock
            await wait_until_filled(
                node.catalog, lambda each: chosen(each) and bool(each.backup), clock, FILLING_MAX_S
            )
            await _before_removal(node, account, region)
            within = _within(node, account, region)
            if copies or not removal.is_done(node):
                targets = partial(targets_replaced, node.view, within, snapshot.targets, clock.wall())
                await self._replace(
                    node, snapshot, copies, chosen, targets, attempted, is_named=is_named(id_)
                )
            else:
                with _after_commit():
                    await replace_targets(node.catalog, within, snapshot.targets, clock.wall())
            return node

        async with work_ended(self._cluster, [(account, region)]):
            node = await on_majority(
                self._cluster,
                replace_tables,
                failed=failed,
                unknown="the snapshot may or may not have been restored",
            )
            await everywhere(self._cluster, "follow catalog", version=node.view.version)
            replayable = await give_back(self._cluster, snapshot.unprocessed, snapshot.spool)
        if not node.config.settled:
            # The tables are restored in any case, and a partition without a leader soon serves no reads.
            with suppress(OperatingError):
                await wait_for_copies(
                    self._cluster, filter(_copied(node, account, region), node.view.tables.values())
                )
        return replayable

    async def _replace(
        self,
        node: Node,
        snapshot: Snapshot,
        copies: Sequence[SavedTable],
        chosen: Chosen,
        targets: Callable[[Tables], CatalogChange],
        attempted: set[str],
        *,
        is_named: bool,
    ) -> None:
        """Make one attempt to replace the chosen tables, except for backups and for those that still equal their copies."""
        known = dict(snapshot.likenesses)
        snapshot.likenesses.clear()  # so a second attempt replaces all tables
        async with AsyncExitStack() as hold:
            kept = KeptTables(node, self._cluster.barrier, hold, known)
            processes = self._cluster.processes
            replaced = await kept.choose(copies)
            sharers = 1 if processes is None else 1 + len(processes.others)
            room = RestoreRoom(node, replaced, sharers, self._directory, is_named=is_named)
            if not attempted:  # otherwise the tables of an earlier attempt may still take their room
                await room.require()

            def exchanged_targets(restored: Tables) -> CatalogChange:
                if any(chosen(each) and each.backup and each.filling for each in node.view.tables.values()):
                    raise WrongEpoch("a backup has begun during the restore, and still needs its table")
                return targets(kept.with_kept(restored))

            await restore_snapshot(
                node.catalog,
                node.router,
                replaced,
                lambda table: chosen(table) and table.backup is None and table.address not in kept.tables,
                node.world.clock,
                attempted=attempted,
                targets=exchanged_targets,
                before_exchange=kept.before_exchange if self._may_keep(node, snapshot.copies) else None,
                room=room.for_batch,
            )
            snapshot.likenesses.update(kept.likenesses())

    async def require(self, id_: str) -> None:
        """Raise `BadControlRequest` if no process has this snapshot, or if its file cannot be restored."""
        if is_named(id_):
            await self._find(id_)
        elif id_ not in self._snapshots and not any(await elsewhere(self._cluster, "find snapshot", id=id_)):
            raise no_snapshot(id_)

    async def is_of(self, id_: str, account: str) -> bool:
        """Whether there is such a snapshot, and it has only the tables of this account."""
        if is_named(id_):
            return id_.startswith(f"{account}/")
        if id_ in self._snapshots:
            return self._snapshots[id_].account == account
        found = await elsewhere(self._cluster, "find snapshot", id=id_)
        return any(each["account"] == account for each in found if each)

    async def _find(self, id_: str) -> Snapshot:
        try:
            if is_named(id_):
                return await self.named.load(id_)
            return self._snapshots.get(id_) or await self._fetch(id_)
        except OperatingError as error:
            raise BadControlRequest(f"the snapshot was not restored: {error}") from error

    async def _fetch(self, id_: str) -> Snapshot:
        """Return a temporary copy of a snapshot of another process. Raises `BadControlRequest` or an `OperatingError`."""
        processes = self._cluster.processes
        found = next(filter(None, await elsewhere(self._cluster, "find snapshot", id=id_)), None)
        if processes is None or found is None:
            raise no_snapshot(id_)
        spool = Spool(self._directory)
        while spool.end < found["end"]:
            spool.append(await processes.call(found["node"], "read snapshot", id=id_, position=spool.end))
        copies: list[SavedTable] = []
        for encoded, start, end in found["tables"]:
            record = decode_record(encoded)
            assert isinstance(record, TableRecord)
            copies.append(SavedTable(record, spool, start, end))
        targets = [each for each in map(decode_record, found["targets"]) if isinstance(each, ScalableTarget)]
        unprocessed = [KeptRecords(*each) for each in found["unprocessed"]]
        return Snapshot(found["account"], found["region"], spool, copies, targets, unprocessed=unprocessed)

    def describe(self, id_: str) -> dict[str, Any] | None:
        """Return a snapshot without its rows, for another process. None if it is not here."""
        snapshot, processes = self._snapshots.get(id_), self._cluster.processes
        if snapshot is None or processes is None:
            return None
        return {
            "node": processes.node,
            "account": snapshot.account,
            "region": snapshot.region,
            "end": snapshot.spool.end,
            "tables": [(encode_record(each.record), each.start, each.end) for each in snapshot.copies],
            "targets": [encode_record(each) for each in snapshot.targets],
            "unprocessed": [tuple(each) for each in snapshot.unprocessed],
        }

    def read(self, id_: str, position: int) -> bytes:
        """Return one record of a snapshot's spool, for another process. Raises `BadControlRequest`."""
        if id_ not in self._snapshots:
            raise no_snapshot(id_)
        spool = self._snapshots[id_].spool
        return next(spool.read(position, spool.end))

    def remove(self, id_: str) -> None:
        """Remove an unnamed snapshot of this process, if it still exists."""
        self._snapshots.pop(id_, None)

    def remove_of(self, account: str) -> None:
        """Remove the unnamed snapshots of this process that have only the tables of an account."""
        for id_ in [id_ for id_, each in self._snapshots.items() if each.account == account]:
            self.remove(id_)

    def clear(self) -> None:
        """Remove all unnamed snapshots of this process."""
        self._snapshots.clear()

    async def clear_everywhere(self) -> None:
        """Remove the unnamed snapshots of all processes."""
        self.clear()
        await elsewhere(self._cluster, "clear snapshots")


def _kept_accounts(node: Node, account: str | None) -> Container[str]:
    """Return the accounts that a request leaves alone. It reaches a sandbox only if it names its account."""
    return node.config.sandboxes.known if account is None else ()


def _within(node: Node, account: str | None, region: str | None) -> Callable[[TableAddress], bool]:
    kept_accounts = _kept_accounts(node, account)
    aliased = node.database.records.seen_by(account, region).aliases
    # Not `table in seen_by(...)`: the reset of one account or Region keeps the tables that all share.
    return lambda table: (
        account in (None, table.account)
        and (region in (None, table.region) or table in aliased)
        and table.account not in kept_accounts
    )


def _copied(node: Node, account: str | None, region: str | None) -> Chosen:
    """Return a filter for the tables of a snapshot, or of the reset of an account or Region."""
    chosen, kept_accounts = tables_of(account, region), _kept_accounts(node, account)
    aliased = node.database.records.seen_by(account, region).aliases
    return lambda record: (chosen(record) or record.address in aliased) and record.owner not in kept_accounts


def _place_text(account: str | None, region: str | None) -> str:
    return " of ".join(filter(None, (region, account and f"account {account}")))


def _without(name: str | None, chosen: Chosen) -> Chosen:
    return lambda record: chosen(record) and not (record.is_visible and record.spec.name == name)


async def reset_catalog(cluster: LiveCluster, account: str | None = None, region: str | None = None) -> None:
    """Remove all tables, exports and imports, and set the clock offset to 0, or only remove those of an account and Region.

    Raises `BadControlRequest`.
    """
    removal = _Removal(account, region)

    async def reset(node: Node) -> int:
        catalog = node.catalog
        spares: Sequence[TableRecord] = ()
        if account is None and region is None:
            if not removal.is_done(node) or node.view.clock_offset_s or node.view.targets:
                spares = await catalog.reset()
        else:
            await _before_removal(node, account, region)
            if not removal.is_done(node):
                spares = await catalog.reset(_copied(node, account, region))
            with _after_commit():
                await replace_targets(catalog, _within(node, account, region))
        with _after_commit():
            await JobLedger(node.router).clear(
                account, region, () if region is None else _kept_accounts(node, account)
            )
        with suppress(OperatingError):  # the tables are gone in any case, and `CatalogCleanup` tries again
            await renew_spares(catalog, node.router, node.world.clock, spares)
        return catalog.view.version

    unknown = "the reset failed, and may or may not have removed the tables"
    version = await on_majority(cluster, reset, failed="the reset failed", unknown=unknown)
    await everywhere(cluster, "follow catalog", version=version)


@attrs.define
class _Removal:
    """The attempts to remove the tables of an account and a Region. A second removal would take new tables too."""

    account: str | None
    region: str | None
    keeps_backups: bool = False
    _earlier: set[str] | None = None

    def is_done(self, node: Node) -> bool:
        """Begin an attempt, and return whether the tables that the previous attempt found are gone."""
        chosen = (
            _copied(node, self.account, self.region) if self.account or self.region else tables_of(None, None)
        )
        tables = filter(chosen, node.view.tables.values())
        present = {each.table_id for each in tables if not (self.keeps_backups and each.backup)}
        if self._earlier is not None and self._earlier.isdisjoint(present):
            return True
        self._earlier = present
        return False


@contextmanager
def _after_commit() -> Iterator[None]:
    """The tables have changed, so no error in this block may claim that the step had no effect."""
    try:
        yield
    except OperatingError as error:
        raise OutcomeUnknown(str(error)) from error


async def _before_removal(node: Node, account: str | None, region: str | None) -> None:
    """In settled mode, wait until the other Regions have the writes of one whose tables will be removed."""
    for record in filter(tables_of(account, region), list(node.view.tables.values()) if region else ()):
        await node.database.replicas.exchange(record)


def tables_of(account: str | None, region: str | None) -> Chosen:
    """Return a filter for the tables of an account and a Region; None means any."""
    return lambda record: (
        not record.is_spare and account in (None, record.owner) and region in (None, record.region)
    )
