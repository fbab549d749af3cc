"""Loads the tables of `--init` into a data directory, and keeps its `ProjectFile` up to date.

1. A load is recorded as begun before its table is created, and as finished after its last step. So the next start
   completes a load that was killed. A table without a record counts as finished.
2. If a load is rejected, its new table is removed. No client has seen the table, and the correction may change any part of it.
3. Before clients can use an unfinished table, its keys are recorded. So its completion brings back no item that they delete.
4. The catalog decides which tables exist. The record of a table that was deleted, or removed by a reset, is dropped.
5. If a load is completed with other seeds, no item is removed, since a client may have written it. Each start says so, until a reset.
"""

from collections.abc import Awaitable, Callable, Sequence
from typing import Final

import attrs

from trinamo.base.commands import reset_advice
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.server.init.edits import digest_of_seeds
from trinamo.server.init.loader import InitialLoader, Outcome, count_of_items
from trinamo.server.init.origins import Origin, Shape
from trinamo.server.init.project_file import Load, ProjectFile, RecordedTable
from trinamo.server.init.remainder import can_complete, remainder, stored_keys
from trinamo.server.init.tables import InitialTable, Request, tell

_MIXED: Final = "mixed"  # replaces the digest of the seeds, if a table has parts of several versions


@attrs.define(eq=False)
class ProjectLoad:
    """One start of a server with a data directory, with or without `--init`."""

    file: ProjectFile
    loader: InitialLoader
    locate: Callable[[TableAddress], TableAddress]
    """Returns a table's address in the catalog, which differs with `--shared`."""
    discard: Callable[[TableAddress], Awaitable[None]]
    """Removes a table, even a protected one, and leaves no backup or stream."""
    now: Callable[[], float]
    """Returns the time by which items expire."""
    sync: Callable[[], Awaitable[object]]
    """Syncs the nodes' logs. The file may only describe items that survive a power failure."""
    url: str
    _stored: set[TableAddress] = attrs.Factory(set)
    """The tables that existed before this start."""

    async def run(self, tables: Sequence[InitialTable]) -> list[str]:
        """Create or complete the tables, and return lines for the user. Raises `ValueError` with one line, or `ApiError`."""
        declared = {self._address(there, table): table for there, table in self.loader.places(tables)}
        records = self.file.tables
        reachable = [each for each in records if self.locate(each) == each]
        if not tables and all(records[each].load is Load.FINISHED for each in reachable):
            return []
        for account, region in sorted({each[:2] for each in (*declared, *reachable)}):
            await self._list_tables(account, region)
        for address in reachable:
            await self._check_record(address)
        await self._check_unrecorded(declared)
        for address, table in declared.items():
            is_done = address in self._stored or not (table.items or table.updates or table.replicas.others)
            seeds = None if address in self._stored else digest_of_seeds(table)
            records.setdefault(
                address, RecordedTable(_origin(table), Load.FINISHED if is_done else Load.BEGUN, seeds=seeds)
            )
        self.file.write()
        lines = await self.loader.load(tables, self._load_table)
        replicas = {
            address._replace(region=each)
            for address, table in declared.items()
            for each in table.replicas.regions
        }
        for address in filter(records.__contains__, reachable):
            title, origin = self._title(address), records[address].origin
            if records[address].load is not Load.FINISHED:
                await self._pause(address)
                remedy = "delete the table and restart" if address in declared else "pass that file to --init"
                lines.append(
                    f"{title} is incomplete, because its load from {origin} was interrupted: {remedy}"
                )
            elif tables and address not in declared and address not in replicas:
                there = " in that Region" if any(each.name == address.name for each in tables) else ""
                lines.append(
                    f"{title} is no longer declared{there}, and keeps its items; it came from {origin}"
                )
        self.file.write()
        return lines

    async def _list_tables(self, account: str, region: str) -> None:
        """Add to `_stored`. Unlike DescribeTable, this does not wait for a table with an unavailable partition."""
        loader = attrs.evolve(self.loader, account=account, region=region)
        request: Request = {}
        while True:
            page = await loader.ask("ListTables", request)
            self._stored.update(TableAddress(account, region, name) for name in page["TableNames"])
            if "LastEvaluatedTableName" not in page:
                return
            request = {"ExclusiveStartTableName": page["LastEvaluatedTableName"]}

    async def _describe(self, address: TableAddress) -> Request:
        answer = await self._loader_of(address).ask("DescribeTable", {"TableName": address.name})
        return dict(answer["Table"])

    async def _check_record(self, address: TableAddress) -> None:
        """Drop the record of a deleted table, and end the paused load of a table that the user has replaced."""
        recorded = self.file.tables[address]
        if address not in self._stored:
            del self.file.tables[address]
        elif (
            recorded.created_at and recorded.created_at != (await self._describe(address))["CreationDateTime"]
        ):
            self.file.tables[address] = RecordedTable(recorded.origin, seeds=recorded.seeds)

    async def _check_unrecorded(self, declared: dict[TableAddress, InitialTable]) -> None:
        """Raise `ValueError` if a table from a release without records evidently belongs to a stack that lost its name."""
        for address, table in declared.items():
            invented = _origin(table).invented
            former = address._replace(name=invented or address.name)
            is_unrecorded = former in self._stored and former not in self.file.tables
            if address in self._stored or not is_unrecorded or former not in declared:
                continue
            shape, taker = Shape.of(await self._describe(former)), declared[former]
            if _origin(table).shape == shape != _origin(taker).shape:
                raise ValueError(
                    f"{taker.source} would take over {self._title(former)}, which matches {table.source}: "
                    f"start once without {taker.source.name}, so that the directory records the table's origin"
                )

    async def _load_table(self, loader: InitialLoader, table: InitialTable) -> Outcome:
        address, origin = self._address(loader, table), _origin(table)
        recorded = self.file.tables[address]
        if address not in self._stored:
            return await self._create(loader, table)
        if origin.file != recorded.origin.file:
            # A restore or a client may have removed the indexes that only the recorded file declares.
            if origin.competes_with(recorded.origin) and not origin.shape.extends(
                Shape.of(await self._describe(address))
            ):
                return Outcome.of_existing(
                    table,
                    f"and is not changed, because it belongs to {recorded.origin}: rename the table in "
                    f"{table.source}, or remove the other file to hand the table over",
                )
            line = f"{self._title(address)} came from {recorded.origin}, and now belongs to {origin}"
            tell([line], table.no_echo)
        self.file.tables[address] = attrs.evolve(recorded, origin=origin)
        if recorded.load is Load.FINISHED or not can_complete(table, await self._describe(address)):
            self._check_seeds(address, table)
            return await loader.load_table(table)
        return await self._complete(loader, table)

    def _check_seeds(self, address: TableAddress, table: InitialTable) -> None:
        """Name the step that loads edited seeds. If an earlier release recorded no digest, the seeds count as unchanged."""
        recorded, seeds = self.file.tables[address], digest_of_seeds(table)
        if recorded.seeds is None:
            self.file.tables[address] = attrs.evolve(recorded, seeds=seeds)
        elif table.items and recorded.seeds == _MIXED:
            self._tell_of_mixed_seeds(address, table)
        elif table.items and recorded.seeds != seeds:
            line = f"the initial items of {self._title(address)} have changed since it was created"
            self._advise_reset(line, "loads them", table)

    async def _check_seeds_of_completion(self, address: TableAddress, table: InitialTable) -> None:
        """Record the seeds that the table will have. An empty table gets nothing but the present ones."""
        recorded, seeds = self.file.tables[address], digest_of_seeds(table)
        if recorded.seeds not in (None, seeds):
            request = {"TableName": address.name, "ConsistentRead": True, "Limit": 1}
            if (await self._loader_of(address).ask("Scan", request))["Items"]:
                seeds = _MIXED
                self._tell_of_mixed_seeds(address, table)
        self.file.tables[address] = attrs.evolve(recorded, seeds=seeds)
        self.file.write()

    def _tell_of_mixed_seeds(self, address: TableAddress, table: InitialTable) -> None:
        line = (
            f"the initial items of {self._title(address)} have changed since its load was interrupted, "
            "and it keeps the items that it had by then"
        )
        self._advise_reset(line, "loads only the present item files", table)

    def _advise_reset(self, reason: str, purpose: str, table: InitialTable) -> None:
        step = reset_advice(self.url, purpose) + ". If the server is in a container, run it there."
        tell([f"{reason}: {step}"], table.no_echo)

    async def _create(self, loader: InitialLoader, table: InitialTable) -> Outcome:
        address = self._address(loader, table)
        try:
            outcome = await loader.load_table(table)
        except ApiError, ValueError:
            await self.discard(address)
            raise
        await self._finish(address)
        return outcome

    async def _complete(self, loader: InitialLoader, table: InitialTable) -> Outcome:
        address = self._address(loader, table)
        recorded = self.file.tables[address] = attrs.evolve(self.file.tables[address], load=Load.BEGUN)
        self.file.write()
        await loader.wait_until_active(table)
        await self._check_seeds_of_completion(address, table)
        rest = await remainder(loader, table, recorded, self.now())
        await loader.complete(table, rest)
        await self._finish(address)
        reviewed = loader.review and await loader.review(loader, table)
        ending = loader.count_of_expired(rest) + (f"; the table exists, {reviewed}" if reviewed else "")
        return Outcome(f"completed the interrupted load of table {table.name}", count_of_items(rest) + ending)

    async def _finish(self, address: TableAddress) -> None:
        recorded = self.file.tables[address]
        if recorded.load is not Load.FINISHED:
            await self.sync()
            self.file.tables[address] = RecordedTable(recorded.origin, seeds=recorded.seeds)
            self.file.write()

    async def _pause(self, address: TableAddress) -> None:
        recorded, described = self.file.tables[address], await self._describe(address)
        if recorded.load is Load.PAUSED:
            return
        written = recorded.written
        if described["TableStatus"] != "CREATING":
            written |= await stored_keys(self._loader_of(address), described)
        await self.sync()
        self.file.tables[address] = RecordedTable(
            recorded.origin, Load.PAUSED, described["CreationDateTime"], written, recorded.seeds
        )

    def _address(self, loader: InitialLoader, table: InitialTable) -> TableAddress:
        return self.locate(TableAddress(loader.account, loader.region, table.name))

    def _loader_of(self, address: TableAddress) -> InitialLoader:
        return attrs.evolve(self.loader, account=address.account, region=address.region)

    def _title(self, address: TableAddress) -> str:
        account = "" if address.account == self.loader.account else f" of account {address.account}"
        return f"table {address.name} in {address.region}{account}"


def _origin(table: InitialTable) -> Origin:
    return table.origin or Origin(table.source.name, table.source.name, None, Shape.of(table.creation))
