"""The order of checks of operations on backups, and of restores."""

from dynamodb.checks import Check
from dynamodb.checks.common import wrong_type
from dynamodb.checks.settings import ARN, constraint, order
from dynamodb.support.calls import TABLE

BACKUP = f"{ARN}no.such/backup/01234567890123-a1b2c3d4"
TNF = "TableNotFoundException"
INVALID = "Invalid Request: "
SHORT = "have length greater than or equal to"
OF_BACKUP = (
    Check("no ARN", {"BackupArn": f"{ARN}no.such"}, "Invalid Backup ARN"),
    Check("service", {"BackupArn": BACKUP.replace("dynamodb", "s3")}, f"{INVALID}BackupArn is not valid"),
    Check(
        "account",
        {"BackupArn": BACKUP.replace("0" * 12, "1" * 12)},
        "Access is denied",
        code="AccessDeniedException",
    ),
)
MISSING = Check("backup", {}, f"Backup not found: {BACKUP}", code="BackupNotFoundException")
BAD_TARGET = constraint("TargetTableName", "ab", "targetTableName", f"{SHORT} 3")
BAD_KEY = Check("encryption", {"SSESpecificationOverride": {"Enabled": True, "SSEType": "AES256"}}, None)
ORDERS = (
    order(
        "CreateBackup",
        {"TableName": TABLE, "BackupName": "first"},
        wrong_type("BackupName"),
        constraint("BackupName", "a b", "backupName", "satisfy regular expression pattern: [a-zA-Z0-9_.-]+"),
        Check("table", {"TableName": "no.such"}, "Table not found: no.such", code=TNF),
    ),
    order(
        "DeleteBackup",
        {"BackupArn": BACKUP},
        constraint("BackupArn", "short", "backupArn", f"{SHORT} 37"),
        *OF_BACKUP,
        MISSING,
    ),
    order(
        "RestoreTableFromBackup",
        {"TargetTableName": TABLE, "BackupArn": BACKUP},
        wrong_type("BillingModeOverride"),
        BAD_TARGET,
        *OF_BACKUP,
        BAD_KEY,
        MISSING,
    ),
    order(
        "RestoreTableToPointInTime",
        {"TargetTableName": TABLE, "SourceTableName": TABLE, "RestoreDateTime": 1},
        wrong_type("UseLatestRestorableTime", "Boolean"),
        BAD_TARGET,
        Check(
            "two sources",
            {"SourceTableArn": ARN + TABLE},
            f"{INVALID}Must provide exactly one of: sourceTableArn, sourceTableName",
        ),
        Check(
            "two times",
            {"UseLatestRestorableTime": True},
            f"{INVALID}Both RestoreDateTime and UseLatestRestorableTime cannot be set",
        ),
        BAD_KEY,
        Check("source", {"SourceTableName": "no.such"}, "Table not found: no.such", code=TNF),
        Check(
            "recovery",
            {},
            f"Point in time recovery is not enabled for table '{TABLE}'",
            code="PointInTimeRecoveryUnavailableException",
        ),
    ),
)
