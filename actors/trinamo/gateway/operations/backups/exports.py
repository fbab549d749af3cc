"""ExportTableToPointInTime, DescribeExport and ListExports."""

import math
import re
from functools import partial
from typing import Any, Final

import orjson

from trinamo.expressions.export_filter import PARAMETERS, ExportFilter
from trinamo.formats.export_layout import format_time
from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database, Table
from trinamo.gateway.operations.backups import jobs
from trinamo.gateway.operations.backups.jobs import (
    BUCKET,
    BUCKET_OWNER,
    CLIENT_TOKEN,
    PAGE_MAX,
    invalid_request,
)
from trinamo.gateway.operations.common.checks import check_names_and_values
from trinamo.gateway.operations.common.members import EXPRESSION_NAMES, EXPRESSION_VALUES
from trinamo.gateway.operations.common.operation import Operation
from trinamo.model.backups.backups import Window
from trinamo.model.backups.jobs import NewJob
from trinamo.model.requests.errors import ApiError, backed_up_table_not_found, invalid_parameters
from trinamo.model.requests.scalar_shapes import Integer, String, Timestamp
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.tables.specs import TableAddress

INCREMENT_MIN_S: Final = 15 * 60  # DynamoDB: the period of an incremental export
INCREMENT_MAX_S: Final = 24 * 3600
PREFIX_SIZE_MAX: Final = 948  # DynamoDB: bytes, although the API model allows 1,024 characters
_PREFIX: Final = String(3)  # DynamoDB: the API model has no minimum

_TABLE: Final = String(1, 1024)
_INCREMENT: Final = Member(
    "IncrementalExportSpecification",
    Structure(
        "IncrementalExportSpecification",
        Member("ExportFromTime", Timestamp()),
        Member("ExportToTime", Timestamp()),
        Member("ExportViewType", String(one_of=("NEW_IMAGE", "NEW_AND_OLD_IMAGES"))),
    ),
)
_FILTER: Final = Member(
    "FilterSpecification",
    Structure(
        "FilterSpecification",
        Member("FilterExpression", String()),
        Member("ProjectionExpression", String()),
        Member("KeyConditionExpression", String()),
        EXPRESSION_NAMES,
        EXPRESSION_VALUES,
    ),
)
EXPORT_SHAPE: Final = Structure(
    "ExportTableToPointInTimeInput",
    Member("TableArn", _TABLE, required=True),
    Member("ExportTime", Timestamp()),
    CLIENT_TOKEN,
    BUCKET,
    BUCKET_OWNER,
    Member("S3Prefix", String(0, 1024)),
    *jobs.ENCRYPTION,
    Member("ExportFormat", String(one_of=("ION", "DYNAMODB_JSON"))),
    Member("ExportType", String(one_of=("FULL_EXPORT", "INCREMENTAL_EXPORT"))),
    _INCREMENT,
    _FILTER,
)
DESCRIBE_SHAPE: Final = Structure("DescribeExportInput", Member("ExportArn", String(37, 1024), required=True))
LIST_SHAPE: Final = Structure(
    "ListExportsInput",
    Member("TableArn", _TABLE),
    Member("MaxResults", Integer(1, PAGE_MAX)),
    Member("NextToken", String()),
)


async def _export(database: Database, caller: Caller, request: Request) -> bytes:
    parts = jobs.split_arn(request["TableArn"])
    if parts is None:
        raise invalid_parameters("tableArn is not a valid ARN")
    if not re.fullmatch("table/[^/]+", parts[2]):
        raise invalid_request("Table ARN is invalid.")
    if "S3Prefix" in request:
        jobs.check_constraints(request["S3Prefix"], "s3Prefix", _PREFIX)
    jobs.check_encryption(request)
    _check_type(request)
    given = _with_plain_filter(request)
    if not jobs.is_in_region(database, caller, *parts[:2]):
        raise backed_up_table_not_found(request["TableArn"])
    described = {"S3SseAlgorithm": "AES256", "ExportFormat": "DYNAMODB_JSON", **given}
    del described["TableArn"]
    address = TableAddress(*parts[:2], parts[2].removeprefix("table/"))
    job = await database.jobs.begin_export(address, NewJob("export", given, described), partial(_plan, given))
    return orjson.dumps({"ExportDescription": job.describe()})


def _check_type(request: Request) -> None:
    kind, increment = request.get("ExportType"), request.get(_INCREMENT.name)
    if increment is None:
        if kind == "INCREMENTAL_EXPORT":
            raise invalid_request(
                "Incremental Export Specification expected when export type is set as Incremental Export"
            )
    elif kind is None:
        raise invalid_request(
            "Export Type expected to be Incremental Export when incremental export specification is provided"
        )
    elif kind == "FULL_EXPORT":
        raise invalid_request(
            "When Export Type is Full Export , Incremental Export Specification should not be provided"
        )
    elif "ExportFromTime" not in increment:
        raise invalid_request("ExportFromTime must be provided in IncrementalExportSpecification")
    elif "ExportTime" in request:  # this text is ours
        raise invalid_request("ExportTime should not be provided for an Incremental Export")


def _with_plain_filter(request: Request) -> dict[str, Any]:
    """Check the names and values of the filter, and return a request that JSON can hold."""
    chosen = request.get(_FILTER.name)
    if chosen is None:
        return dict(request)
    if not chosen:
        raise invalid_request("Invalid FilterSpecification: The specification can not be empty")
    check_names_and_values(chosen, PARAMETERS)
    if EXPRESSION_VALUES.name in chosen:
        chosen = {**chosen, EXPRESSION_VALUES.name: chosen[EXPRESSION_VALUES.name].tree}
    return {**request, _FILTER.name: chosen}


def _plan(given: dict[str, Any], table: Table, window: Window | None) -> dict[str, Any]:
    if len(given.get("S3Prefix", "").encode()) > PREFIX_SIZE_MAX:
        raise invalid_request("S3 Prefix is too long")
    increment = given.get(_INCREMENT.name)
    # If the clock has gone back, the window begins before the creation time.
    created_at = table.created_at if window is None else min(table.created_at, window.earliest)
    if increment is not None and increment["ExportFromTime"] < math.floor(created_at):
        shown = _shown(increment["ExportFromTime"])
        raise _invalid_time(
            f"Incremental export period from time cannot be less than the table creation time : {shown}"
        )
    if window is None:
        text = f"Point in time recovery is not enabled for table '{table.address.name}'"
        raise ApiError("PointInTimeRecoveryUnavailableException", text)
    ExportFilter(given.get(_FILTER.name, {}), table.spec.keys)
    if increment is None:
        moment = given.get("ExportTime")
        if moment is not None:
            _check_time(moment, window, created_at)
        return {"ExportTime": table.as_of if moment is None else moment}
    increment = {"ExportToTime": math.floor(table.as_of), "ExportViewType": "NEW_AND_OLD_IMAGES", **increment}
    begin, end = increment["ExportFromTime"], increment["ExportToTime"]
    if end > window.latest:
        raise _invalid_time(
            f"Incremental export period to time cannot be greater than the current time : {_shown(end)}"
        )
    if begin >= end:
        raise _invalid_time(
            "Incremental export period from time should not be greater or equal to incremental export period to time"
        )
    if not INCREMENT_MIN_S <= round(end - begin, 3) <= INCREMENT_MAX_S:
        bound = "less than 15 minutes" if end - begin < INCREMENT_MIN_S else "more than 24 hours"
        raise _invalid_time(
            f"Difference between export period from time and export period to time is {bound}"
        )
    _check_time(begin, window, created_at)
    return {_INCREMENT.name: increment}


def _check_time(moment: float, window: Window, created_at: float) -> None:
    if math.floor(created_at) <= moment < window.earliest:
        raise _invalid_time("Point in Time Recovery is not available for specified export time")
    if not window.earliest <= moment <= window.latest:
        raise _invalid_time("Export Time is invalid")


def _shown(moment: float) -> str:
    try:
        return format_time(moment, "seconds")
    except ValueError, OverflowError, OSError:
        return str(moment)  # beyond the calendar


def _invalid_time(text: str) -> ApiError:
    return ApiError("InvalidExportTimeException", text)


async def _describe(database: Database, caller: Caller, request: Request) -> bytes:
    described = await jobs.describe_table_job(database, caller, "export", request["ExportArn"])
    return orjson.dumps({"ExportDescription": described})


async def _list(database: Database, caller: Caller, request: Request) -> bytes:
    address = jobs.listed_table(database, caller, request["TableArn"]) if "TableArn" in request else None
    table = None if address is None else await database.tables.find(address)

    def is_chosen(described: dict[str, Any]) -> bool:
        return "TableArn" not in request or (table is not None and described["TableId"] == table.table_id)

    count_max = request.get("MaxResults", PAGE_MAX)
    found, more = await jobs.list_jobs(
        database, caller, "export", request.get("NextToken"), count_max, is_chosen
    )
    typed = ({"ExportType": "FULL_EXPORT", **each} for each in found)
    return orjson.dumps(
        {"ExportSummaries": jobs.summaries(typed, "ExportArn", "ExportStatus", "ExportType"), **more}
    )


EXPORT_TABLE_TO_POINT_IN_TIME: Final = Operation("ExportTableToPointInTime", EXPORT_SHAPE, _export)
DESCRIBE_EXPORT: Final = Operation("DescribeExport", DESCRIBE_SHAPE, _describe)
LIST_EXPORTS: Final = Operation("ListExports", LIST_SHAPE, _list)
