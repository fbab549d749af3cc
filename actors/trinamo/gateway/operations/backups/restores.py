"""RestoreTableFromBackup and RestoreTableToPointInTime: a new table with the items of a backup, or of an earlier moment."""

from functools import partial
from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Table
from trinamo.gateway.operations.backups.on_demand import BACKUP_ARN, backup_address, is_local
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import is_own
from trinamo.gateway.operations.tables.describe_table import describe
from trinamo.model.backups.restores import OVERRIDES, TARGET_NAME, check_encryption_override, restored_spec
from trinamo.model.requests.errors import owner_only, validation
from trinamo.model.requests.limits import TABLE_ARN_LENGTH_MAX
from trinamo.model.requests.scalar_shapes import Boolean, String, Timestamp, is_table_arn
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.tables.create_table import TABLE_NAME_MISSING
from trinamo.model.tables.specs import TableAddress, table_address

FROM_BACKUP_SHAPE: Final = Structure("RestoreTableFromBackupInput", TARGET_NAME, BACKUP_ARN, *OVERRIDES)
TO_TIME_SHAPE: Final = Structure(
    "RestoreTableToPointInTimeInput",
    Member("SourceTableArn", String(1, TABLE_ARN_LENGTH_MAX)),
    Member("SourceTableName", TARGET_NAME.shape),
    TARGET_NAME,
    Member("UseLatestRestorableTime", Boolean()),
    Member("RestoreDateTime", Timestamp()),
    *OVERRIDES,
)


async def _from_backup(database: Database, caller: Caller, request: Request) -> bytes:
    source = backup_address(database, caller, request["BackupArn"])
    check_encryption_override(request, from_other_region=not is_local(database, caller, source.region))
    target = TableAddress(*caller, request["TargetTableName"])
    return _answer(await database.backups.restore(source, target, partial(restored_spec, request=request)))


async def _to_time(database: Database, caller: Caller, request: Request) -> bytes:
    source, moment = _source(database, caller, request), _moment(request)
    if any("WarmThroughput" in index for index in request.get("GlobalSecondaryIndexOverride", ())):
        raise validation(
            "Invalid Request: WarmThroughput of an index cannot be set during the restore operation"
        )
    check_encryption_override(request, from_other_region=not is_local(database, caller, source.region))
    target, spec = TableAddress(*caller, request["TargetTableName"]), partial(restored_spec, request=request)
    return _answer(await database.backups.restore_to_time(source, moment, target, spec))


def _source(database: Database, caller: Caller, request: Request) -> TableAddress:
    arn, name = request.get("SourceTableArn"), request.get("SourceTableName")
    if arn is not None and name is not None:
        raise validation("Invalid Request: Must provide exactly one of: sourceTableArn, sourceTableName")
    if arn is None and name is None:
        raise validation(TABLE_NAME_MISSING)
    if arn is not None and not is_table_arn(arn):
        raise validation("Invalid Request: sourceTableArn is not a valid ARN")
    source = table_address(arn or name, *caller)
    if not is_own(database, caller, source.account):
        raise owner_only()
    return source


def _moment(request: Request) -> float | None:
    """Return the time of a request, None for the latest restorable one."""
    moment: float | None = request.get("RestoreDateTime")
    if moment is not None and request.get("UseLatestRestorableTime"):
        raise validation("Invalid Request: Both RestoreDateTime and UseLatestRestorableTime cannot be set")
    if moment is None and not request.get("UseLatestRestorableTime"):
        raise validation(
            "Invalid Request: Either one of RestoreDateTime or UseLatestRestorableTime must be specified"
        )
    return moment


def _answer(table: Table) -> bytes:
    description = describe(table)
    description.setdefault("BillingModeSummary", {"BillingMode": table.spec.billing_mode.value})
    return orjson.dumps({"TableDescription": description})


RESTORE_TABLE_FROM_BACKUP: Final = Operation("RestoreTableFromBackup", FROM_BACKUP_SHAPE, _from_backup)
RESTORE_TABLE_TO_POINT_IN_TIME: Final = Operation("RestoreTableToPointInTime", TO_TIME_SHAPE, _to_time)
