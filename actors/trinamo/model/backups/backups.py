"""Backups of tables, and the window of point-in-time recovery. Times are in seconds since 1970."""

import enum
import math
from typing import Final, NamedTuple

from trinamo.base import frozen
from trinamo.model.tables.specs import PointInTimeRecovery, TableSpec
from trinamo.wire import Message

DAY_S: Final = 86_400
PERIOD_DAYS_MAX: Final = 35  # DynamoDB: of point-in-time recovery, and its default
DELAY_S: Final = 300.0  # DynamoDB: the latest restorable time is five minutes ago
RESTORES_MAX: Final = 50  # DynamoDB: at the same time in an account
BACKUPS_MAX: Final = 2_500  # of an account in a Region, as for tables: each costs as much as an unused one

_BACKUP: Final = "/backup/"


class BackupType(enum.StrEnum):
    """Who made a backup: a user, or the service when a table with point-in-time recovery was deleted."""

    USER = "USER"
    SYSTEM = "SYSTEM"


class BackupStatus(enum.StrEnum):
    """The BackupStatus of a description."""

    CREATING = "CREATING"
    AVAILABLE = "AVAILABLE"
    DELETED = "DELETED"


class BackupAddress(NamedTuple):
    """The parts of a backup's ARN, and the ARN as the request has it."""

    account: str
    region: str
    table: str
    id: str
    arn: str


class Window(NamedTuple):
    """The times to which a table can be restored, and the period of its point-in-time recovery."""

    earliest: float
    latest: float
    period_days: int

    def has(self, moment: float) -> bool:
        return self.earliest <= moment <= self.latest


class RestoreSummary(NamedTuple):
    """A restore in progress: the ARN of its backup or source table, and the time of its items."""

    source_arn: str
    moment: float

    def describe(self) -> dict[str, object]:
        table_arn, is_backup, _ = self.source_arn.rpartition(_BACKUP)
        if is_backup:
            source = {"SourceBackupArn": self.source_arn, "SourceTableArn": table_arn}
        else:
            source = {"SourceTableArn": self.source_arn}
        return {**source, "RestoreDateTime": self.moment, "RestoreInProgress": True}


@frozen
class Backup(Message):
    """A backup, with what it has recorded about its table. `items` and `size` are known once it is complete."""

    WIRE = "model.backup"
    arn: str
    name: str
    type: BackupType
    created_at: float
    table_id: str
    table_created_at: float
    spec: TableSpec
    items: int = 0
    size: int = 0

    @property
    def id(self) -> str:
        """The end of the ARN. The ids of backups have the order of their times."""
        return self.arn.rpartition(_BACKUP)[2]

    @property
    def table_arn(self) -> str:
        return self.arn.rpartition(_BACKUP)[0]

    @property
    def expires_at(self) -> float | None:
        return self.created_at + PERIOD_DAYS_MAX * DAY_S if self.type is BackupType.SYSTEM else None

    def has_expired(self, now: float) -> bool:
        return self.expires_at is not None and self.expires_at <= now


def backup_arn(table_arn: str, now: float, id_: str) -> str:
    """Return the ARN of a backup that is made now. `id_` begins with eight random hexadecimal digits."""
    return f"{table_arn}{_BACKUP}{round(now * 1000):014}-{id_[:8]}"


def system_backup_name(table: str) -> str:
    return f"{table}$DeletedTableBackup"


def earliest_restorable(recovery: PointInTimeRecovery, since: float, horizon: float, now: float) -> float:
    """Return the begin of the window. The partitions have kept their changes `since`, and removed those up to `horizon`.

    A restore to the second in which recovery was enabled gives the table as it was when it was enabled.
    """
    enabled = math.floor(max(recovery.enabled_at, since))
    return max(enabled, now - recovery.period_days * DAY_S, math.ceil(horizon * 1000) / 1000)


def with_period(old: PointInTimeRecovery | None, period_days: int | None, now: float) -> PointInTimeRecovery:
    """Return the setting of recovery that is enabled now, or stays so. A longer period does not bring back what was lost."""
    if old is None:
        return PointInTimeRecovery(now, period_days or PERIOD_DAYS_MAX)
    if period_days is None or period_days == old.period_days:
        return old
    return PointInTimeRecovery(max(old.enabled_at, math.ceil(now - old.period_days * DAY_S)), period_days)
