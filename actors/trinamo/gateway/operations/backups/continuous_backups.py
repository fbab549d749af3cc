"""UpdateContinuousBackups and DescribeContinuousBackups: the setting of point-in-time recovery, and its window."""

from typing import Any, Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.database.backups import ContinuousBackups
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.common.table_names import EXISTING_TABLE_NAME
from trinamo.model.backups.backups import PERIOD_DAYS_MAX, with_period
from trinamo.model.requests.errors import validation
from trinamo.model.requests.scalar_shapes import Boolean, Integer
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.tables.specs import PointInTimeRecovery, table_address

DESCRIBE_SHAPE: Final = Structure("DescribeContinuousBackupsInput", EXISTING_TABLE_NAME)
UPDATE_SHAPE: Final = Structure(
    "UpdateContinuousBackupsInput",
    EXISTING_TABLE_NAME,
    Member(
        "PointInTimeRecoverySpecification",
        Structure(
            "PointInTimeRecoverySpecification",
            Member("PointInTimeRecoveryEnabled", Boolean(), required=True),
            Member("RecoveryPeriodInDays", Integer(1, PERIOD_DAYS_MAX)),
        ),
        required=True,
    ),
)


async def _update(database: Database, caller: Caller, request: Request) -> bytes:
    given = request["PointInTimeRecoverySpecification"]
    enabled, period_days = given["PointInTimeRecoveryEnabled"], given.get("RecoveryPeriodInDays")
    if not enabled and period_days is not None:
        raise validation(
            "Invalid Request: Cannot specify RecoveryPeriodInDays when disabling point-in-time recovery"
        )

    def change(old: PointInTimeRecovery | None, now: float) -> PointInTimeRecovery | None:
        return with_period(old, period_days, now) if enabled else None

    return _answer(
        await database.backups.change_recovery(table_address(request["TableName"], *caller), change)
    )


async def _describe(database: Database, caller: Caller, request: Request) -> bytes:
    return _answer(await database.backups.describe_recovery(table_address(request["TableName"], *caller)))


def _answer(found: ContinuousBackups) -> bytes:
    described: dict[str, Any] = {"PointInTimeRecoveryStatus": "DISABLED"}
    if found.window is not None:
        described = {
            "PointInTimeRecoveryStatus": "ENABLED",
            "RecoveryPeriodInDays": found.window.period_days,
            "EarliestRestorableDateTime": found.window.earliest,
            "LatestRestorableDateTime": found.window.latest,
        }
    status = "ENABLED" if found.available else "DISABLED"
    backups = {"ContinuousBackupsStatus": status, "PointInTimeRecoveryDescription": described}
    return orjson.dumps({"ContinuousBackupsDescription": backups})


DESCRIBE_CONTINUOUS_BACKUPS: Final = Operation("DescribeContinuousBackups", DESCRIBE_SHAPE, _describe)
UPDATE_CONTINUOUS_BACKUPS: Final = Operation("UpdateContinuousBackups", UPDATE_SHAPE, _update)
