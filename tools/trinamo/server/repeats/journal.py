"""An undo log of the items that requests write. A position in it is a snapshot of the tables, which costs nothing to
take.

Before each write, the journal reads the items that the write may replace, and keeps them as an entry. A *position* is an
index into the entries. To go back to it, the journal writes the old items again. It uses only DynamoDB's API.

Some changes cannot be undone that way, such as a DeleteTable. They begin a new *epoch*, in which all earlier positions
are invalid.

All coroutines run in the cluster's thread. The journal's own requests bypass the layers, and are not counted as usage.
"""

from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from typing import Any, Final, NamedTuple

from trinamo.access.accesses import Access, table_of
from trinamo.access.operations import changes_tables
from trinamo.access.schemas import TableSchema
from trinamo.access.statements import attributes_of
from trinamo.base import Tree
from trinamo.bugs.chaos.records.runs import ItemId, Row
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.items import Item
from trinamo.server.calls import call
from trinamo.server.layers.behaviors.engine import copied
from trinamo.server.layers.behaviors.schemas import id_of, key_of

BATCH_SIZE: Final = 25
ENTRIES_MAX: Final = 2_000  # outside a repeat, in which the number of requests is bounded


class JournalEntry(NamedTuple):
    """The rows that one request has replaced. `sender` is None for an unknown client."""

    before: dict[ItemId, Row]
    sender: object
    at: float


class Journal:
    """The log of one test. `now` gives the time of an entry."""

    def __init__(self, now: Callable[[], float]) -> None:
        self.entries: list[JournalEntry] = []
        self.epoch = 0
        """Changes when earlier positions become invalid."""
        self.is_pinned = False
        """Whether a session needs the present positions. A full log then grows, and does not begin a new epoch."""
        self.engine: Handle
        """Performs the journal's own requests. The owner sets it before the first request."""
        self.now = now
        self._schemas: dict[TableAddress, TableSchema] = {}
        self._expiries: dict[TableAddress, str | None] = {}

    async def record(self, sender: object, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        """Perform a request, and log what it replaces."""
        parts = [part for part in request.accesses if part.writes]
        before = await self._rows(parts)
        answer = await handle(request)
        if isinstance(answer, ApiError):
            return answer
        if changes_tables(request.operation) or (len(self.entries) >= ENTRIES_MAX and not self.is_pinned):
            self.begin_epoch()
        elif parts:
            # For PartiQL, `before` may have a whole table. Add the rows that are new, and keep only those that have changed.
            if any(part.statement for part in parts):
                after = await self._rows(parts)
                before = {id_: Row(row.key, None) for id_, row in after.items()} | before
                before = {id_: row for id_, row in before.items() if after.get(id_) != row}
            self.entries.append(JournalEntry(before, sender, self.now()))
        return answer

    def begin_epoch(self) -> None:
        """Forget everything, because the tables have changed in a way that cannot be undone."""
        self.entries, self._schemas, self._expiries, self.epoch = [], {}, {}, self.epoch + 1

    @asynccontextmanager
    async def undone(self, position: int) -> AsyncIterator[None]:
        """Put the tables and the log back to a position, and return to the present unless the block raises."""
        later, changes = self.entries[position:], await self.undo(position)
        yield
        # Apply the undone writes again. The block has left the tables as they were at the position.
        for id_, (before, after) in changes.items():
            await self._write({id_: after}, {id_: before})
        self.entries += later

    async def rewind(self, position: int) -> None:
        """Put the tables back to a position, by a further entry that can be undone."""
        earlier = self._since(position)
        present = {id_: await self._read(id_.table, row.key) for id_, row in earlier.items()}
        # The entry has the present rows, so a later `undo` also takes this rewind back.
        self.entries.append(JournalEntry(present, None, self.now()))
        await self._write(earlier, present)

    async def undo(self, position: int) -> dict[ItemId, tuple[Row, Row]]:
        """Put the tables back to a position. Return the rows that had changed since then: as they were, and as they became."""
        earlier = self._since(position)
        present = {id_: await self._read(id_.table, row.key) for id_, row in earlier.items()}
        await self._write(earlier, present)
        del self.entries[position:]
        return {id_: (row, present[id_]) for id_, row in earlier.items() if row != present[id_]}

    async def changes_of(self, entry: JournalEntry) -> dict[ItemId, tuple[Row, Row]]:
        """Return the rows that an entry has replaced: as they were, and as they are now."""
        return {id_: (row, await self._read(id_.table, row.key)) for id_, row in entry.before.items()}

    def ids(self, table: TableAddress | None, items: Sequence[Mapping[str, Any] | None]) -> Iterator[ItemId]:
        """Yield the ids of keys or items, if their table has been written."""
        for item in items:
            if table in self._schemas:
                with suppress(ApiError):  # a projection without the key
                    yield ItemId(table, id_of(self._schemas[table], item))

    async def schema_of(self, table: TableAddress) -> TableSchema:
        if table not in self._schemas:
            self._schemas[table] = TableSchema.of((await self._ask("DescribeTable", table))["Table"])
        return self._schemas[table]

    async def expiry_of(self, table: TableAddress) -> str | None:
        """Return the TTL attribute of a table."""
        if table not in self._expiries:
            described = await self._ask("DescribeTimeToLive", table)
            self._expiries[table] = described["TimeToLiveDescription"].get("AttributeName")
        return self._expiries[table]

    def _since(self, position: int) -> dict[ItemId, Row]:
        """Return the rows as they were at a position, for all items that were written since.

        The row that was replaced first comes last, so that it also wins among the replicas of a global table.
        """
        rows: dict[ItemId, Row] = {}
        for entry in self.entries[position:]:
            for id_, row in entry.before.items():
                rows.setdefault(id_, row)
        return dict(reversed(rows.items()))

    async def _rows(self, parts: Sequence[Access]) -> dict[ItemId, Row]:
        """Return the rows that writes may replace. For a statement that does not spell out its key, that is the whole table."""
        rows: dict[ItemId, Row] = {}
        for part in parts:
            with suppress(ApiError):  # the engine rejects this part too, but may perform the other statements
                table, attributes = table_of(part), attributes_of(part)
                schema = await self.schema_of(table)
                if part.statement is None or attributes.keys() >= set(schema.key):
                    found = [await self._read(table, key_of(schema, attributes))]
                else:
                    found = [Row(key_of(schema, item), item) for item in await self._scan(table)]
                rows |= {ItemId(table, id_of(schema, row.key)): row for row in found}
        return rows

    async def _scan(self, table: TableAddress) -> list[Item]:
        page = await self._ask("Scan", table, ConsistentRead=True)
        items: list[Item] = page["Items"]
        while start := page.get("LastEvaluatedKey"):
            page = await self._ask("Scan", table, ConsistentRead=True, ExclusiveStartKey=start)
            items += page["Items"]
        return items

    async def _read(self, table: TableAddress, key: Item) -> Row:
        return Row(key, (await self._ask("GetItem", table, Key=key, ConsistentRead=True)).get("Item"))

    async def _write(self, rows: Mapping[ItemId, Row], present: Mapping[ItemId, Row]) -> None:
        """Store those `rows` that differ from the `present` ones.

        It sends batches, because they share their rounds of replication, which are most of the cost of an undo.
        """
        writes_by_turn: dict[tuple[int, TableAddress], list[Tree]] = {}
        # The replicas of an item in a global table must be written in order, so each write of it gets a later turn.
        turns: Counter[tuple[str, bytes]] = Counter()
        for id_, row in rows.items():
            replicated_item = id_.table.name, id_.id
            # Once one replica is written, its change spreads to the others. So they are written too, even if they
            # look right now.
            if row != present[id_] or turns[replicated_item]:
                turns[replicated_item] += 1
                write = (
                    {"PutRequest": {"Item": row.item}} if row.item else {"DeleteRequest": {"Key": row.key}}
                )
                writes_by_turn.setdefault((turns[replicated_item], id_.table), []).append(write)
        for (_, table), writes in sorted(writes_by_turn.items(), key=lambda each: each[0][0]):
            for start in range(0, len(writes), BATCH_SIZE):
                batch = copied({"RequestItems": {table.name: writes[start : start + BATCH_SIZE]}})
                response = await call(self.engine, "BatchWriteItem", batch, (table.account, table.region))
                for write in response["UnprocessedItems"].get(table.name, ()):  # under an injected fault
                    ((kind, members),) = write.items()
                    await self._ask("PutItem" if kind == "PutRequest" else "DeleteItem", table, **members)

    def _ask(self, operation: str, table: TableAddress, **members: Any) -> Awaitable[Tree]:
        parameters = copied({"TableName": table.name, **members})
        return call(self.engine, operation, parameters, (table.account, table.region))
