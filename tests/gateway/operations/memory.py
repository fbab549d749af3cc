"""A database in dictionaries that meets the contract of `test_database.py`, for tests of operations.

Its slices are short, so that operations must read several of them for one page.
"""

from bisect import insort
from collections.abc import Sequence
from itertools import islice

import attrs

from gateway.operations.memory_streams import MemoryStreams
from trinamo.expressions import CheckedExpression, compile_condition, compile_update
from trinamo.gateway.database import (
    Action,
    ChangeSettings,
    Check,
    Delete,
    Put,
    RangeRead,
    Row,
    Slice,
    StoredItem,
    Table,
    Token,
    Transacted,
    Update,
    VectorSearch,
    Written,
)
from trinamo.model.indexes.global_index_keys import GlobalIndexKeys
from trinamo.model.indexes.indexes import check_updated_keys, size_with_entries
from trinamo.model.indexes.local_index_keys import LocalIndexKeys, prefix_end_of
from trinamo.model.requests.errors import (
    ApiError,
    deletion_protected,
    resource_not_found,
    table_exists,
    table_not_found,
    token_reused,
    transaction_too_large,
    updated_item_too_large,
)
from trinamo.model.requests.limits import ITEM_SIZE_MAX, TRANSACTION_SIZE_MAX
from trinamo.model.requests.token_content import TokenContent
from trinamo.model.tables.specs import TableAddress, TableSpec, TableStatus, with_creation_time
from trinamo.model.tables.update_table import UpdateSpec
from trinamo.model.values.items import Item, decode_item, encode_item
from trinamo.model.values.sizes import item_size

SLICE_COUNT_MAX = 3
NOW = 1.5


@attrs.define
class _Rows:
    table: Table
    keys: list[bytes] = attrs.field(factory=list)
    items: dict[bytes, StoredItem] = attrs.field(factory=dict)


class MemoryDatabase:
    """Changes of tables take effect at once."""

    def __init__(self) -> None:
        rows: dict[TableAddress, _Rows] = {}
        self.streams = MemoryStreams()
        self.tables = MemoryTables(rows, self.streams)
        self.items = MemoryItems(rows, self.streams)
        self.transactions = MemoryTransactions(rows, self.items)


class MemoryTables:
    settled = True
    throttling = False

    def __init__(self, rows: dict[TableAddress, _Rows], streams: MemoryStreams) -> None:
        self._rows = rows
        self._streams = streams

    def resolve(self, address: TableAddress) -> TableAddress:
        return address

    async def get(self, address: TableAddress) -> Table:
        rows = self._rows.get(address)
        if rows is None:
            raise resource_not_found()
        return rows.table

    async def find(self, address: TableAddress) -> Table | None:
        rows = self._rows.get(address)
        return None if rows is None else rows.table

    def known_spec(self, address: TableAddress) -> TableSpec | None:
        rows = self._rows.get(address)
        return None if rows is None else rows.table.spec

    async def describe(self, address: TableAddress) -> Table:
        table = await self.find(address)
        if table is None:
            raise table_not_found(address.name)
        return table

    async def list_names(self, account: str, region: str, after: str | None, count_max: int) -> Sequence[str]:
        names = sorted(name for *owner, name in self._rows if owner == [account, region])
        return list(islice((name for name in names if after is None or name > after), count_max))

    async def create(self, address: TableAddress, spec: TableSpec) -> Table:
        if address in self._rows:
            raise table_exists(address.name)
        table = Table(
            address,
            with_creation_time(spec, NOW),
            "6b7bd5a5-6a4b-4f0b-8b0f-3c5a3f1c2d3e",
            TableStatus.CREATING,
            NOW,
            as_of=NOW,
        )
        self._rows[address] = _Rows(attrs.evolve(table, status=TableStatus.ACTIVE))
        self._streams.follow(table)
        return table

    async def update(self, address: TableAddress, alter: UpdateSpec, request: object = None) -> Table:
        table = await self.describe(address)
        spec, next_spec = alter(table.spec, NOW)
        self._rows[address].table = attrs.evolve(table, spec=next_spec or spec)
        self._streams.follow(self._rows[address].table)
        status = TableStatus.ACTIVE if next_spec is None else TableStatus.UPDATING
        return attrs.evolve(table, spec=spec, status=status)

    async def change_settings(self, address: TableAddress, change: ChangeSettings) -> Table:
        table = await self.describe(address)
        spec = change(table.spec, NOW)
        self._rows[address].table = attrs.evolve(table, spec=spec)
        return self._rows[address].table

    async def delete(self, address: TableAddress) -> Table:
        table = await self.describe(address)
        if table.spec.deletion_protection:
            raise deletion_protected()
        del self._rows[address]
        self._streams.follow(attrs.evolve(table, spec=attrs.evolve(table.spec, stream_view=None)))
        return attrs.evolve(table, status=TableStatus.DELETING)

    async def wait_for_backfill(self, table: Table, index: str) -> Table:
        return table


class MemoryItems:
    def __init__(self, rows: dict[TableAddress, _Rows], streams: MemoryStreams) -> None:
        self._rows = rows
        self._streams = streams
        self.errors: dict[str, ApiError] = {}
        """Tables, by name, whose batches fail."""

    async def get(self, table: Table, key: bytes, *, consistent: bool) -> StoredItem | None:
        return self._rows[table.address].items.get(key)

    async def get_many(
        self, table: Table, keys: Sequence[bytes], *, consistent: bool
    ) -> Sequence[StoredItem | None]:
        self._check_error(table)
        return [await self.get(table, key, consistent=consistent) for key in keys]

    async def write(self, table: Table, write: Put | Delete | Update) -> Written:
        written, new = _evaluated(self._rows[table.address], write)
        if written.condition_met:
            self.change(table, write.key, new)
        return attrs.evolve(written, collection_size=_collection_size(self._rows[table.address], write.key))

    def change(self, table: Table, key: bytes, new: StoredItem | None) -> None:
        """Store an item, or delete it if `new` is None."""
        rows = self._rows[table.address]
        old = rows.items.pop(key, None)
        self._streams.note(rows.table, old, new)
        if old is not None:
            rows.keys.remove(key)
        if new is not None:
            insort(rows.keys, key)
            rows.items[key] = new

    async def write_many(self, table: Table, writes: Sequence[Put | Delete]) -> Sequence[Written | None]:
        self._check_error(table)
        return [await self.write(table, write) for write in writes]

    def _check_error(self, table: Table) -> None:
        if table.spec.name in self.errors:
            raise self.errors[table.spec.name]

    async def read(self, table: Table, read: RangeRead) -> Slice:
        every = _all_rows(self._rows[table.address], read.index, fetch_items=read.fetch_items)
        found = [row for row in every if read.keys.holds(row.key)]
        if not read.forward:
            found.reverse()
        rows: list[Row] = []
        for row in found[: min(SLICE_COUNT_MAX, read.count_max or SLICE_COUNT_MAX)]:
            rows.append(row)
            if sum(row.size + row.fetched_size for row in rows) > read.size_max:
                break
        if len(rows) == len(found):
            return Slice(rows, None)
        return Slice(rows, read.keys.after(rows[-1].key, forward=read.forward))

    async def wait_for_index(self, table: Table, index: str) -> None:
        pass

    async def find_nearest(self, table: Table, search: VectorSearch) -> Sequence[bytes]:
        keys = GlobalIndexKeys(table.spec.keys, search.index.key.partition, ())
        items = [decode_item(stored.item) for stored in self._rows[table.address].items.values()]
        entries = [entry for item in items if (entry := search.index.entry(item)) is not None]
        return [
            encode_item(entry)
            for entry in entries
            if search.keys.holds(keys.of_item(entry)) and _is_met(search.condition, entry)
        ]


class MemoryTransactions:
    """Nothing runs at the same time, so there are no conflicts."""

    def __init__(self, rows: dict[TableAddress, _Rows], items: MemoryItems) -> None:
        self._rows = rows
        self._items = items
        self._committed: dict[tuple[str, str, str], tuple[TokenContent, Transacted]] = {}

    async def write(self, actions: Sequence[Action | ApiError], token: Token | None) -> Transacted:
        if token is not None and token[:3] in self._committed:
            content, transacted = self._committed[token[:3]]
            if not token.content.repeats(content.encode()):
                raise token_reused()
            return transacted
        results: list[Written | ApiError] = []
        changes = []
        for action in actions:
            if isinstance(action, ApiError):
                results.append(action)
                continue
            table, write = action
            try:
                written, new = _evaluated(self._rows[table.address], write)
            except ApiError as error:
                results.append(error)
                continue
            results.append(written)
            if not isinstance(write, Check):
                changes.append((table, write.key, new))
        done = [each for each in results if isinstance(each, Written) and each.condition_met]
        if len(done) < len(actions):
            return Transacted(False, results)
        if sum(max(each.old_size, each.new_size) for each in done) > TRANSACTION_SIZE_MAX:
            raise transaction_too_large()
        for change in changes:
            self._items.change(*change)
        if token is not None:
            sizes = [Written(True, each.old_size, each.new_size) for each in done]
            self._committed[token[:3]] = token.content, Transacted(True, sizes, repeated=True)
        return Transacted(True, results)

    async def read(self, items: Sequence[tuple[Table, bytes]]) -> Sequence[StoredItem | None]:
        return [self._rows[table.address].items.get(key) for table, key in items]


def _all_rows(rows: _Rows, name: str | None, *, fetch_items: bool) -> list[Row]:
    """Return all rows of the table, or of an index, in the order of their keys."""
    if name is None:
        return [Row(key, rows.items[key].size, rows.items[key].item) for key in rows.keys]
    assert rows.table.indexes is not None
    index = rows.table.indexes.named(name)
    assert index is not None
    table = rows.table.spec.keys
    found = []
    for key, stored in rows.items.items():
        entry = index.entry(decode_item(stored.item))
        if entry is not None:
            shown = (stored.item, stored.size) if fetch_items else (encode_item(entry), 0)
            if index.is_local:
                entry_key = LocalIndexKeys(table, index.key.sort[0]).of_item(key, entry)
            else:
                entry_key = GlobalIndexKeys(table, index.key.partition, index.key.sort).of_item(entry)
            found.append(Row(entry_key, item_size(entry), *shown))
    return sorted(found, key=lambda row: row.key)


def _collection_size(rows: _Rows, key: bytes) -> int | None:
    indexes, keys = rows.table.indexes, rows.table.spec.keys
    if indexes is None or not indexes.local:
        return None
    prefix = key[: prefix_end_of(keys, key)]
    return sum(
        size_with_entries(indexes.local, decode_item(stored.item), stored.size)
        for other, stored in rows.items.items()
        if other.startswith(prefix)
    )


def _is_met(condition: CheckedExpression | None, old: Item | None) -> bool:
    if condition is None:
        return True
    return compile_condition(condition.text, condition.names, condition.values)(old)


def _evaluated(rows: _Rows, write: Put | Delete | Update | Check) -> tuple[Written, StoredItem | None]:
    """Return the result of a write, and the item after it. Raises `ApiError`."""
    old = rows.items.get(write.key)
    old_size = 0 if old is None else old.size
    returned = old.item if old is not None and write.return_old else None
    old_item = None if old is None else decode_item(old.item)
    if not _is_met(write.condition, old_item):
        return Written(False, old_size, write.size if isinstance(write, Put) else 0, returned), old
    new = old if isinstance(write, Check) else _new(write, old_item, rows.table)
    return Written(True, old_size, 0 if new is None else new.size, returned), new


def _new(write: Put | Delete | Update, old: Item | None, table: Table) -> StoredItem | None:
    if isinstance(write, Delete):
        return None
    if isinstance(write, Put):
        return StoredItem(write.item, write.size)
    given = write.update or CheckedExpression("", None, None)
    new = compile_update(given.text, given.names, given.values).apply(old, write.attributes)
    if new is None:
        return None
    local = () if table.indexes is None else table.indexes.local
    if size_with_entries(local, new, item_size(new)) > ITEM_SIZE_MAX:
        raise updated_item_too_large()
    check_updated_keys(write.index_keys, old, new)
    return StoredItem(encode_item(new), item_size(new))
