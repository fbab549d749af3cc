"""CreateBackup, DescribeBackup, ListBackups and DeleteBackup."""

import math
import re
from typing import Any, Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.database.backups import KnownBackup
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import EXISTING_TABLE_NAME, is_own
from trinamo.model.backups.backup_description import backup_description, backup_details, backup_summary
from trinamo.model.backups.backup_errors import foreign_backup
from trinamo.model.backups.backups import BackupAddress
from trinamo.model.requests.arns import aws_partition
from trinamo.model.requests.errors import invalid_parameters, validation
from trinamo.model.requests.scalar_shapes import NAME_PATTERN, Integer, String, TableName, Timestamp
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.tables.specs import TableAddress, table_address

PAGE_MAX: Final = 100  # API model
UNLIMITED_PAGE_MAX: Final = 700  # so many summaries with the longest names fit into a page of 1 MB

_ARN_SHAPE: Final = String(37, 1024)
_ARN: Final = re.compile(r"arn:([^:]*):([^:]*):([^:]*):([0-9]{12}):table/([^/]+)/backup/([^/]+)")
_REGION: Final = re.compile(
    r"(af|ap|ca|cn|eu|il|me|mx|sa|us|us-gov)-(central|(north|south)?(east|west)?)-[1-9]"
)

BACKUP_ARN: Final = Member("BackupArn", _ARN_SHAPE, required=True)
CREATE_SHAPE: Final = Structure(
    "CreateBackupInput",
    EXISTING_TABLE_NAME,
    Member("BackupName", String(3, 255, NAME_PATTERN), required=True),
)
DESCRIBE_SHAPE: Final = Structure("DescribeBackupInput", BACKUP_ARN)
DELETE_SHAPE: Final = Structure("DeleteBackupInput", BACKUP_ARN)
LIST_SHAPE: Final = Structure(
    "ListBackupsInput",
    Member("TableName", TableName()),
    Member("Limit", Integer(1, PAGE_MAX)),
    Member("TimeRangeLowerBound", Timestamp()),
    Member("TimeRangeUpperBound", Timestamp()),
    Member("ExclusiveStartBackupArn", _ARN_SHAPE),
    Member("BackupType", String(one_of=("USER", "SYSTEM", "AWS_BACKUP", "ALL"))),
)


def backup_address(database: Database, caller: Caller, arn: str) -> BackupAddress:
    """Return the address in the ARN of one of the caller's backups. Raises `ApiError`."""
    match = _ARN.fullmatch(arn)
    if match is None:
        raise validation("Invalid Backup ARN")
    partition, service, region, account, table, id_ = match.groups()
    partitions = aws_partition(region), "aws"  # backups of earlier releases have `aws` in every Region
    is_region = region == caller.region or _REGION.fullmatch(region)
    if partition not in partitions or service != "dynamodb" or not is_region:
        raise validation("Invalid Request: BackupArn is not valid")
    if not is_own(database, caller, account):
        raise foreign_backup()
    return BackupAddress(account, region, table, id_, arn)


def is_local(database: Database, caller: Caller, region: str) -> bool:
    """Whether the caller's tables in a Region are those of the request's Region."""
    return database.backups.namespace(caller.account, region) == database.backups.namespace(*caller)


def _own_table(database: Database, caller: Caller, name: str) -> TableAddress:
    address = table_address(name, *caller)
    if not is_own(database, caller, address.account):
        raise foreign_backup()
    return address


async def _create(database: Database, caller: Caller, request: Request) -> bytes:
    table = _own_table(database, caller, request["TableName"])
    return orjson.dumps(
        {"BackupDetails": backup_details(*await database.backups.create(table, request["BackupName"]))}
    )


async def _describe(database: Database, caller: Caller, request: Request) -> bytes:
    return _description(await database.backups.describe(_here(database, caller, request)), request)


async def _delete(database: Database, caller: Caller, request: Request) -> bytes:
    return _description(await database.backups.delete(_here(database, caller, request)), request)


def _here(database: Database, caller: Caller, request: Request) -> BackupAddress:
    """Return the address of a request's backup. As observed, the Region in its ARN does not count."""
    return backup_address(database, caller, request["BackupArn"])._replace(region=caller.region)


def _description(known: KnownBackup, request: Request) -> bytes:
    described = backup_description(*known)
    described["BackupDetails"]["BackupArn"] = request["BackupArn"]
    return orjson.dumps({"BackupDescription": described})


async def _list(database: Database, caller: Caller, request: Request) -> bytes:
    lower, upper = request.get("TimeRangeLowerBound", -math.inf), request.get("TimeRangeUpperBound", math.inf)
    if lower > upper:
        raise invalid_parameters("Time range lower bound must be less than or equal to upper bound")
    after = _position(database, caller, request.get("ExclusiveStartBackupArn"))
    table = _own_table(database, caller, request["TableName"]) if "TableName" in request else None
    names = () if table is None else (table.name, database.tables.resolve(table).name)
    found = {
        (backup.id, backup.spec.name): backup_summary(backup, status)
        for backup, status in await database.backups.list_all(*(caller if table is None else table[:2]))
        if (table is None or backup.spec.name in names)
        and request.get("BackupType", "USER") in ("ALL", backup.type)
        and lower <= backup.created_at < upper
    }
    rest = [found[position] for position in sorted(found) if position > after]
    page = rest[: request.get("Limit", UNLIMITED_PAGE_MAX)]
    answer: dict[str, Any] = {"BackupSummaries": page}
    if len(page) < len(rest):
        answer["LastEvaluatedBackupArn"] = page[-1]["BackupArn"]
    return orjson.dumps(answer)


def _position(database: Database, caller: Caller, arn: str | None) -> tuple[str, str]:
    """Return the place of a backup in the list, whether it exists or not."""
    if arn is None:
        return "", ""
    start = backup_address(database, caller, arn)
    if not is_local(database, caller, start.region):
        raise validation("Invalid Request: ExclusiveStartBackupArn does not match the region of the request")
    return start.id, start.table


CREATE_BACKUP: Final = Operation("CreateBackup", CREATE_SHAPE, _create)
DELETE_BACKUP: Final = Operation("DeleteBackup", DELETE_SHAPE, _delete)
DESCRIBE_BACKUP: Final = Operation("DescribeBackup", DESCRIBE_SHAPE, _describe)
LIST_BACKUPS: Final = Operation("ListBackups", LIST_SHAPE, _list)
