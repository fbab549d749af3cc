"""The errors of operations on backups, point-in-time recovery and restores."""

from datetime import UTC, datetime

from trinamo.model.backups.backups import BACKUPS_MAX, RESTORES_MAX, Backup, Window
from trinamo.model.requests.errors import ApiError, limit_exceeded, validation


def backup_not_found(arn: str) -> ApiError:
    """The backup does not exist in the Region, or no longer."""
    return ApiError("BackupNotFoundException", f"Backup not found: {arn}")


def foreign_backup() -> ApiError:
    """The backup, or the table to back up, is of another account. No policy can allow that."""
    return ApiError("AccessDeniedException", members={"Message": "Access is denied"})


def backup_in_use(arn: str, restored: str) -> ApiError:
    """The backup is being restored. `restored` is `table` for DeleteBackup, and `another table` for a second restore."""
    return ApiError("BackupInUseException", f"Backup is being used to restore {restored}: {arn}")


def backup_in_progress(arn: str) -> ApiError:
    """A backup that is CREATING is deleted or restored. The text is ours."""
    return ApiError("BackupInUseException", f"Backup is being created: {arn}")


def system_backup_stays(backup: Backup) -> ApiError:
    """DeleteBackup of the backup of a deleted table."""
    assert backup.expires_at is not None
    return validation(
        f"Invalid Request: User is not allowed to delete the system backup with arn {backup.arn}."
        f" It will automatically expire on {_shown(backup.expires_at)}"
    )


def backups_unavailable(table: str) -> ApiError:
    """The table is too new. Terraform retries if the text contains `Backups are being enabled`."""
    text = f"Backups are being enabled for the table: {table}. Please retry later"
    return ApiError("ContinuousBackupsUnavailableException", text)


def backups_exceeded() -> ApiError:
    """CreateBackup when the account has the maximum number of backups in the Region. DynamoDB has no such limit."""
    return limit_exceeded(
        f"Subscriber limit exceeded: Trinamo keeps at most {BACKUPS_MAX} backups per subscriber"
    )


def recovery_disabled(table: str) -> ApiError:
    """A restore to a time, or an export, of a table without point-in-time recovery."""
    text = f"Point in time recovery is not enabled for table '{table}'"
    return ApiError("PointInTimeRecoveryUnavailableException", text)


def invalid_restore_time(table: str, moment: float, window: Window) -> ApiError:
    """The table cannot be restored to that time."""
    text = (
        f"RestoreDateTime '{_shown(moment)}' must be within EarliestRestorableDateTime '{_shown(window.earliest)}'"
        f" and LatestRestorableDateTime '{_shown(window.latest)}' for table '{table}'"
    )
    return ApiError("InvalidRestoreTimeException", text)


def target_exists(table: str) -> ApiError:
    """A restore to the name of an existing table."""
    return ApiError("TableAlreadyExistsException", f"Table already exists: {table}")


def target_in_use(table: str, source_arn: str) -> ApiError:
    """A restore to the name of a table that is being restored."""
    return ApiError(
        "TableInUseException", f"Table: {table} is already being restored from backup: {source_arn}"
    )


def restores_exceeded() -> ApiError:
    """A restore while the account has the maximum number of them in progress."""
    return limit_exceeded(
        f"Subscriber limit exceeded: Only {RESTORES_MAX} restore operations can be done simultaneously"
    )


def ambiguous_time(table: str, moment: float, code: str = "InvalidRestoreTimeException") -> ApiError:
    """A time that names no single state. DynamoDB has no such error, because its clock never goes back."""
    return ApiError(
        code,
        f"The state of table {table} at {_shown(moment)} is ambiguous or unknown, because the clock was set back. "
        "Choose a later time, create a backup, or disable and enable point-in-time recovery.",
    )


def _shown(moment: float) -> str:
    try:
        return datetime.fromtimestamp(moment, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    except OverflowError, ValueError, OSError:  # no date, such as milliseconds that were sent for seconds
        return str(moment)
