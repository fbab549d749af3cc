"""The database as operations see it: one interface each for its parts.

Operations implement the API, and `trinamo.gateway.clustered` implements these interfaces with the cluster. Operations
pass encoded keys (`trinamo.model.tables.keys`), encoded items (`trinamo.model.values.items.encode_item`), sizes, and
checked expressions.

1. An implementation raises `ApiError` if the service answers with an error, such as a missing table or throttling. A
   condition that is false is a result, not an error.
2. If the outcome of a write is unknown, the error is an internal server error. A committed change is never answered
   with an error.
3. A consistent read sees every write that was acknowledged before the read began.

Of its sibling packages it may import none.
"""

from typing import Protocol

from trinamo.gateway.database.backups import Backups
from trinamo.gateway.database.items import (
    UNREAD,
    Delete,
    Items,
    KeyRange,
    Put,
    RangeRead,
    Row,
    Slice,
    StoredItem,
    Unread,
    Update,
    VectorSearch,
    Written,
)
from trinamo.gateway.database.jobs import Jobs
from trinamo.gateway.database.regions import Regions
from trinamo.gateway.database.scaling import Scaling
from trinamo.gateway.database.streams import ShardSlice, Streams
from trinamo.gateway.database.tables import ChangeSettings, IndexCounts, IndexState, Table, Tables
from trinamo.gateway.database.transactions import Action, Check, Token, Transacted, Transactions


class Database(Protocol):
    """The parts of the database."""

    @property
    def tables(self) -> Tables:
        """The control plane."""
        ...

    @property
    def items(self) -> Items:
        """The data plane."""
        ...

    @property
    def transactions(self) -> Transactions:
        """Reads and writes of several items at one moment."""
        ...

    @property
    def streams(self) -> Streams:
        """The streams of the tables."""
        ...

    @property
    def backups(self) -> Backups:
        """Backups, point-in-time recovery and restores."""
        ...

    @property
    def jobs(self) -> Jobs:
        """Exports and imports."""
        ...

    @property
    def scaling(self) -> Scaling:
        """The targets of auto scaling."""
        ...

    @property
    def regions(self) -> Regions:
        """The replicas of global tables."""
        ...


__all__ = [
    "UNREAD",
    "Action",
    "Backups",
    "ChangeSettings",
    "Check",
    "Database",
    "Delete",
    "IndexCounts",
    "IndexState",
    "Items",
    "Jobs",
    "KeyRange",
    "Put",
    "RangeRead",
    "Regions",
    "Row",
    "Scaling",
    "ShardSlice",
    "Slice",
    "StoredItem",
    "Streams",
    "Table",
    "Tables",
    "Token",
    "Transacted",
    "Transactions",
    "Unread",
    "Update",
    "VectorSearch",
    "Written",
]
