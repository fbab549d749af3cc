"""The interface of backups, point-in-time recovery and restores."""

from collections.abc import Callable, Sequence
from typing import NamedTuple, Protocol

from trinamo.gateway.database.tables import Table
from trinamo.model.backups.backups import Backup, BackupAddress, BackupStatus, Window
from trinamo.model.tables.specs import PointInTimeRecovery, TableAddress, TableSpec

RestoredSpec = Callable[[TableSpec], TableSpec]
"""Returns the spec of a restored table, given that of its source. May raise `ApiError`."""
ChangeRecovery = Callable[[PointInTimeRecovery | None, float], PointInTimeRecovery | None]
"""Returns the new setting of point-in-time recovery, given the old one and the present time."""


class KnownBackup(NamedTuple):
    """A backup, and its status when it was read."""

    backup: Backup
    status: BackupStatus


class ContinuousBackups(NamedTuple):
    """The recovery of a table. It is not `available` while the table is created, and has no `window` while it is disabled."""

    available: bool
    window: Window | None


class Backups(Protocol):
    """The backups and the past of all tables. A table that is missing, or is being filled, raises `backed_up_table_not_found`."""

    def namespace(self, account: str, region: str) -> tuple[str, str]:
        """Return the account and Region whose tables and backups these name. With `--shared` they are always the same."""
        ...

    async def create(self, table: TableAddress, name: str) -> KnownBackup:
        """Begin a backup. It has every write that was acknowledged before the call, and none that begins after it."""
        ...

    async def describe(self, address: BackupAddress) -> KnownBackup:
        """Return a backup. Raises `backup_not_found`."""
        ...

    async def list_all(self, account: str, region: str) -> Sequence[KnownBackup]:
        """Return the backups of an account and Region, in any order."""
        ...

    async def delete(self, address: BackupAddress) -> KnownBackup:
        """Delete a backup of a user that is not in use, and return it as DELETED."""
        ...

    async def restore(self, source: BackupAddress, target: TableAddress, spec: RestoredSpec) -> Table:
        """Begin to restore a backup, and return the new table as CREATING."""
        ...

    async def describe_recovery(self, table: TableAddress) -> ContinuousBackups:
        """Return the state of a table's point-in-time recovery."""
        ...

    async def change_recovery(self, table: TableAddress, change: ChangeRecovery) -> ContinuousBackups:
        """Change the setting of point-in-time recovery. It is in force when the call returns."""
        ...

    async def restore_to_time(
        self, source: TableAddress, moment: float | None, target: TableAddress, spec: RestoredSpec
    ) -> Table:
        """Begin to restore a table as it was at a moment, or at the latest restorable time. Returns the new one as CREATING."""
        ...
