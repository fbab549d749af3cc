"""StartBulkPutItems, DescribeBulkOperation, CancelBulkOperation and ListBulkOperations."""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.backups import jobs
from trinamo.gateway.operations.common.operation import Operation
from trinamo.model.backups.jobs import Job, NewJob
from trinamo.model.requests.errors import ApiError, table_not_found, validation
from trinamo.model.requests.scalar_shapes import Integer, String
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.tables.specs import table_address

PAGE_DEFAULT: Final = 10  # API model

_INPUT: Final = Structure(
    "InputS3Configuration",
    jobs.BUCKET_OWNER,
    jobs.BUCKET,
    jobs.KEY_PREFIX,
    Member("InputFormat", String(one_of=("DYNAMODB_JSON", "ION")), required=True),
    jobs.COMPRESSION,
)
_OUTPUT: Final = Structure(
    "OutputS3Configuration",
    jobs.BUCKET_OWNER,
    Member("S3Bucket", jobs.BUCKET_NAME),
    jobs.KEY_PREFIX,
    *jobs.ENCRYPTION,
    Member("OutputType", List(String(one_of=("ERROR", "CONDITION_CHECK_FAILURE"))), required=True),
)
START_SHAPE: Final = Structure(
    "StartBulkPutItemsInput",
    jobs.CLIENT_TOKEN,
    Member("InputS3Configuration", _INPUT, required=True),
    Member("OutputS3Configuration", _OUTPUT, required=True),
    Member("TableName", String(1, 1024), required=True),
    Member("MaxWriteRequestUnits", Integer(1024)),
    Member("PerformanceTier", String(one_of=("STANDARD", "ACCELERATED"))),
)
_ARN: Final = Member("BulkOperationArn", String(37, 1024), required=True)
LIST_SHAPE: Final = Structure(
    "ListBulkOperationsInput", Member("MaxResults", Integer(1, jobs.PAGE_MAX)), Member("NextToken", String())
)


async def _start(database: Database, caller: Caller, request: Request) -> bytes:
    output = request["OutputS3Configuration"]
    jobs.check_encryption(output)
    if output["OutputType"] and "S3Bucket" not in output:
        raise jobs.invalid_request("OutputS3Configuration needs an S3Bucket for its OutputType")
    address = table_address(request["TableName"], *caller)
    if not jobs.is_in_region(database, caller, address.account, address.region):
        raise table_not_found(address.name)
    described = {"PerformanceTier": "STANDARD", **request}
    job = await database.jobs.begin_bulk_put(address, NewJob("bulk-operation", request, described))
    return _answer(job)


def _answer(job: Job) -> bytes:
    described = job.describe()
    [table] = described["TableDetails"]
    table["TableName"] = described.pop("TableName", table["TableName"])  # jobs of 0.11 have only the ARN
    return orjson.dumps({"BulkOperationDescription": described})


async def _find(database: Database, caller: Caller, arn: str, *, wait: bool) -> Job:
    if (job := await jobs.find_job(database, caller, "bulk-operation", arn, wait=wait)) is not None:
        return job
    raise ApiError(
        "ResourceNotFoundException", f"Requested resource not found: Bulk operation: {arn} not found"
    )


async def _describe(database: Database, caller: Caller, request: Request) -> bytes:
    job = await _find(database, caller, request[_ARN.name], wait=True)
    return _answer(job)


async def _cancel(database: Database, caller: Caller, request: Request) -> bytes:
    job = await _find(database, caller, request[_ARN.name], wait=False)
    region = job.arn.split(":")[3]  # a client of an alias is in another Region
    if not await database.jobs.cancel(caller.account, region, job.arn):
        raise validation(f"The bulk operation has ended and cannot be cancelled: {job.arn}")
    return orjson.dumps({_ARN.name: job.arn, "BulkOperationStatus": "CANCELLING"})


async def _list(database: Database, caller: Caller, request: Request) -> bytes:
    count_max = request.get("MaxResults", PAGE_DEFAULT)
    found, more = await jobs.list_jobs(
        database, caller, "bulk-operation", request.get("NextToken"), count_max
    )
    listed = jobs.summaries(found, _ARN.name, "BulkOperationStatus", "StartTime", "EndTime")
    return orjson.dumps({"BulkOperationsSummaryList": listed, **more})


START_BULK_PUT_ITEMS: Final = Operation("StartBulkPutItems", START_SHAPE, _start)
DESCRIBE_BULK_OPERATION: Final = Operation(
    "DescribeBulkOperation", Structure("DescribeBulkOperationInput", _ARN), _describe
)
CANCEL_BULK_OPERATION: Final = Operation(
    "CancelBulkOperation", Structure("CancelBulkOperationInput", _ARN), _cancel
)
LIST_BULK_OPERATIONS: Final = Operation("ListBulkOperations", LIST_SHAPE, _list)
