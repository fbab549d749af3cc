"""The interface of the control plane: creates, changes, describes and deletes tables by their address."""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, Protocol

import attrs

from trinamo.model.backups.backups import RestoreSummary
from trinamo.model.indexes.indexes import Indexes, indexes_of
from trinamo.model.regions.replica_description import GlobalTable
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.specs import TableAddress, TableSpec, TableStatus
from trinamo.model.tables.update_table import UpdateSpec

ChangeSettings = Callable[[TableSpec, float], TableSpec]
"""Returns the new spec of a table, given the old one and the present time. May raise `ApiError`."""


class IndexCounts(NamedTuple):
    """The number of entries of an index, and their total size."""

    entries: int
    bytes: int


class IndexState(NamedTuple):
    """The status of a global index. `backfilling` is true while the table's existing items are added to it."""

    status: TableStatus
    backfilling: bool = False


@attrs.frozen
class Table:
    """A table of the catalog. Times are in seconds since 1970."""

    address: TableAddress
    spec: TableSpec
    table_id: str
    """The UUID that users see."""
    status: TableStatus
    created_at: float
    item_count: int = 0
    size_bytes: int = 0
    index_counts: Mapping[str, IndexCounts] = attrs.field(factory=dict)
    as_of: float = 0.0
    """The time at which the table was read, 0 for operations on items."""
    index_states: Mapping[str, IndexState] = attrs.field(factory=dict)
    """Global indexes by name. An index that is missing here has the table's status."""
    target: TableSpec | None = None
    """The spec after the update in progress. The table may be ACTIVE meanwhile."""
    restore: RestoreSummary | None = None
    """The restore that is filling the table."""
    has_peers: bool = False
    """Whether tables of other Regions send it their writes."""
    is_strong: bool = False
    """Whether it is a global table with strong consistency."""
    replicas: GlobalTable | None = None
    """The other replicas of a global table. Only operations on tables get them."""
    indexes: Indexes | None = attrs.field(init=False, repr=False, eq=False)
    """The indexes of `spec`, prepared for use."""

    @indexes.default
    def _make_indexes(self) -> Indexes | None:
        return indexes_of(self.spec)


class Tables(Protocol):
    """The tables of all accounts and Regions."""

    @property
    def settled(self) -> bool:
        """Whether the cluster is in settled mode, where changes take effect before they are answered."""
        ...

    @property
    def throttling(self) -> bool:
        """Whether capacity is enforced."""
        ...

    def resolve(self, address: TableAddress) -> TableAddress:
        """Return the address that a table has. With `--shared`, all accounts and Regions have the same tables."""
        ...

    async def get(self, address: TableAddress) -> Table:
        """Return a table that can be read and written. Raises `resource_not_found`.

        Every operation on items calls this, so it does not wait if the table is known.
        """
        ...

    async def find(self, address: TableAddress) -> Table | None:
        """Return a table in any status, without its counts; None if there is none, or if it is being restored or imported."""
        ...

    def known_spec(self, address: TableAddress) -> TableSpec | None:
        """Return the spec of a table as this node knows it, which may be old; None if there is no such table."""
        ...

    async def describe(self, address: TableAddress) -> Table:
        """Return a table in any status, with its counts if it can be read and written. Raises `table_not_found`."""
        ...

    async def list_names(self, account: str, region: str, after: str | None, count_max: int) -> Sequence[str]:
        """Return up to `count_max` names greater than `after`, in ascending order of their bytes."""
        ...

    async def create(self, address: TableAddress, spec: TableSpec) -> Table:
        """Begin to create a table, and return it as CREATING. Raises `table_exists`, `limit_exceeded`."""
        ...

    async def update(self, address: TableAddress, alter: UpdateSpec, request: Request | None = None) -> Table:
        """Begin to change a table as `alter` says, and return it.

        `alter` gets the spec in force, and may be called several times. With the `request` of UpdateTable, it is accepted
        beside the changes in progress that allow it. Raises `table_not_found`, `in_use`, and the errors of `alter`.
        """
        ...

    async def change_settings(self, address: TableAddress, change: ChangeSettings) -> Table:
        """Change settings that do not need the status UPDATING. The table may be UPDATING for another reason.

        Raises `table_not_found`, `table_in_use`, and the errors of `change`.
        """
        ...

    async def delete(self, address: TableAddress) -> Table:
        """Begin to delete a table, and return it as DELETING. Raises `table_not_found`, `table_in_use`."""
        ...

    async def wait_for_backfill(self, table: Table, index: str) -> Table:
        """Return the table once a global index of it can be read. In realistic mode return it at once, as it is."""
        ...
