"""The interface of the data plane: reads and writes items by key, and reads ranges of keys in slices."""

import enum
from collections.abc import Sequence
from typing import Final, NamedTuple, Protocol

from trinamo.base import immutable
from trinamo.expressions import CheckedExpression
from trinamo.gateway.database.tables import Table
from trinamo.model.indexes.indexes import IndexKey, VectorIndex
from trinamo.model.tables.keys import successor
from trinamo.model.values.items import Item

# Reading.


class StoredItem(NamedTuple):
    """An encoded item, and its size as DynamoDB counts it."""

    item: bytes
    size: int


class Unread(enum.Enum):
    """The type of `UNREAD`."""

    UNREAD = enum.auto()


UNREAD: Final = Unread.UNREAD
"""The result for a key that a batch did not read."""


class KeyRange(NamedTuple):
    """The keys from `start` (included) to `end` (excluded; None means no end)."""

    start: bytes
    end: bytes | None

    def holds(self, key: bytes) -> bool:
        """Whether a key is in the range."""
        return self.start <= key and (self.end is None or key < self.end)

    def after(self, key: bytes, *, forward: bool) -> KeyRange:
        """Return the rest of the range, after `key` has been read."""
        return KeyRange(successor(key), self.end) if forward else KeyRange(self.start, key)


@immutable
class RangeRead:
    """The keys to read, their order, and the limits of the result.

    `index` is the name of an index to read instead of the table; `keys` are then keys of its entries
    (`trinamo.model.indexes.local_index_keys`, `trinamo.model.indexes.global_index_keys`). With `fetch_items` a local index returns
    whole items instead of its entries.

    Reading stops after `count_max` rows, or after the row that brings the total size above `size_max`, fetched items included.
    """

    keys: KeyRange
    size_max: int
    count_max: int | None = None
    forward: bool = True
    consistent: bool = False
    index: str | None = None
    fetch_items: bool = False


@immutable
class Row:
    """An item of a table, or an entry of an index, with its key and size.

    If items were fetched for the entries of an index, `item` is the item, and `fetched_size` the item's size.
    """

    key: bytes
    size: int
    item: bytes
    fetched_size: int = 0


class Slice(NamedTuple):
    """Some rows of a range, in the order of reading. `rest` is the range that remains to be read, None if there is none.

    With `page_full` the page of a Query or Scan ends here, before its limits. Only an injected fault sets it.
    """

    rows: Sequence[Row]
    rest: KeyRange | None
    page_full: bool = False


@immutable
class VectorSearch:
    """A search of a vector index for the `count_max` vectors nearest to a packed one (`trinamo.model.values.vectors`).

    Only entries with these keys are searched that meet the condition.
    """

    index: VectorIndex
    keys: KeyRange
    vector: bytes
    condition: CheckedExpression | None
    count_max: int


# Writing.


@immutable
class Put:
    """Store an item under a key."""

    key: bytes
    item: bytes
    size: int
    condition: CheckedExpression | None = None
    return_old: bool = False


@immutable
class Delete:
    """Remove the item under a key, if there is one."""

    key: bytes
    condition: CheckedExpression | None = None
    return_old: bool = False


@immutable
class Update:
    """Change the item under a key, or create it. Without an `update` expression no attribute is changed.

    The leader checks the size of the updated item, and the types of the `index_keys`.
    """

    key: bytes
    attributes: Item
    """The key attributes, for an item that is created."""
    update: CheckedExpression | None
    condition: CheckedExpression | None = None
    return_old: bool = False
    index_keys: tuple[IndexKey, ...] = ()


@immutable
class Written:
    """The result of a write. Sizes are 0 where there is no item; `old` is the old item, if it was requested and existed.

    If `condition_met` is false, nothing was written, and `new_size` is the size of the item that was refused.
    """

    condition_met: bool
    old_size: int
    new_size: int
    old: bytes | None = None
    collection_size: int | None = None
    """If the table has local indexes: the size of all items and index entries with this partition key value."""


class Items(Protocol):
    """The items of all tables."""

    async def get(self, table: Table, key: bytes, *, consistent: bool) -> StoredItem | None:
        """Read one item."""
        ...

    async def get_many(
        self, table: Table, keys: Sequence[bytes], *, consistent: bool
    ) -> Sequence[StoredItem | Unread | None]:
        """Read several items, perhaps at different times. Returns one result for each key, in order, None for a missing item."""
        ...

    async def write(self, table: Table, write: Put | Delete | Update) -> Written:
        """Write one item atomically. Raises `ApiError` if an update cannot be applied."""
        ...

    async def write_many(self, table: Table, writes: Sequence[Put | Delete]) -> Sequence[Written | None]:
        """Write several items, each atomically by itself. The result is None for a write that certainly had no effect."""
        ...

    async def read(self, table: Table, read: RangeRead) -> Slice:
        """Read the first rows of a range, or the last ones if not `forward`.

        A slice may end before the limits of `read`, and may even be empty. Then `rest` is the range at which to continue.
        """
        ...

    async def find_nearest(self, table: Table, search: VectorSearch) -> Sequence[bytes]:
        """Return encoded entries in any order. The nearest ones are among them.

        An entry may have changed since it met the condition.
        """
        ...

    async def wait_for_index(self, table: Table, index: str) -> None:
        """Return once a global index contains all writes so far. In realistic mode return at once."""
        ...
