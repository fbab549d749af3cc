"""ImportTable, DescribeImport and ListImports."""

from typing import Any, Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.backups import jobs
from trinamo.gateway.operations.backups.jobs import BUCKET, BUCKET_OWNER, CLIENT_TOKEN, PAGE_MAX
from trinamo.gateway.operations.common.operation import Operation
from trinamo.model.backups.jobs import NewJob
from trinamo.model.requests.arns import make_arn
from trinamo.model.requests.scalar_shapes import Integer, String
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.tables.create_table import CREATE_TABLE, table_spec
from trinamo.model.tables.specs import TableAddress

# A new table gets no local indexes and no stream from an import.
_PARAMETERS: Final = (
    "TableName",
    "AttributeDefinitions",
    "KeySchema",
    "BillingMode",
    "ProvisionedThroughput",
    "OnDemandThroughput",
    "SSESpecification",
    "GlobalSecondaryIndexes",
    "VectorIndexes",
)
_NO_COUNTS: Final = dict.fromkeys(
    ("ErrorCount", "ProcessedSizeBytes", "ProcessedItemCount", "ImportedItemCount"), 0
)
IMPORT_SHAPE: Final = Structure(
    "ImportTableInput",
    CLIENT_TOKEN,
    Member(
        "S3BucketSource",
        Structure("S3BucketSource", BUCKET_OWNER, BUCKET, jobs.KEY_PREFIX),
        required=True,
    ),
    Member("InputFormat", String(one_of=("DYNAMODB_JSON", "ION", "CSV")), required=True),
    Member(
        "InputFormatOptions",
        Structure(
            "InputFormatOptions",
            Member(
                "Csv",
                Structure(
                    "CsvOptions",
                    Member("Delimiter", String(1, 1, "[,;:|\\t ]")),
                    Member("HeaderList", List(String(1, 65_536, r"[\x20-\x21\x23-\x2B\x2D-\x7E]*"), 1, 255)),
                ),
            ),
        ),
    ),
    jobs.COMPRESSION,
    Member(
        "TableCreationParameters",
        Structure(
            "TableCreationParameters",
            *(member for member in CREATE_TABLE.members if member.name in _PARAMETERS),
        ),
        required=True,
    ),
)
DESCRIBE_SHAPE: Final = Structure("DescribeImportInput", Member("ImportArn", String(37, 1024), required=True))
LIST_SHAPE: Final = Structure(
    "ListImportsInput",
    Member("TableArn", String(1, 1024)),
    Member("PageSize", Integer(1, PAGE_MAX)),
    Member("NextToken", String(112, 1024)),
)


async def _import(database: Database, caller: Caller, request: Request) -> bytes:
    spec = table_spec(request["TableCreationParameters"])
    if "Csv" in request.get("InputFormatOptions", {}) and request["InputFormat"] != "CSV":
        raise jobs.invalid_request(
            f"Unsupported InputFormatOptions for the given input format: {request['InputFormat']}."
        )
    account, region = database.backups.namespace(*caller)
    source = request["S3BucketSource"]
    described = {
        "InputCompressionType": "NONE",
        **request,
        "S3BucketSource": {"S3BucketOwner": account, **source},
        "CloudWatchLogGroupArn": make_arn("logs", region, account, "log-group:/aws-dynamodb/imports:*"),
        **_NO_COUNTS,
    }
    # DynamoDB: only another table name conflicts with a token.
    compared = {"ClientToken": request.get("ClientToken"), "TableName": spec.name}
    new = NewJob("import", compared, described)
    job = await database.jobs.begin_import(TableAddress(*caller, spec.name), new, spec)
    answer = job.describe()
    if job.is_running:
        del answer["ProcessedSizeBytes"]
    return orjson.dumps({"ImportTableDescription": answer})


async def _describe(database: Database, caller: Caller, request: Request) -> bytes:
    described = await jobs.describe_table_job(database, caller, "import", request["ImportArn"])
    return orjson.dumps({"ImportTableDescription": described})


async def _list(database: Database, caller: Caller, request: Request) -> bytes:
    table = jobs.listed_table(database, caller, request["TableArn"]) if "TableArn" in request else None

    def is_chosen(described: dict[str, Any]) -> bool:
        return "TableArn" not in request or (table is not None and described["TableArn"] == table.arn)

    count_max = request.get("PageSize", PAGE_MAX)
    found, more = await jobs.list_jobs(
        database, caller, "import", request.get("NextToken"), count_max, is_chosen
    )
    members = ("S3BucketSource", "CloudWatchLogGroupArn", "InputFormat", "StartTime", "EndTime")
    listed = jobs.summaries(found, "ImportArn", "ImportStatus", "TableArn", *members)
    return orjson.dumps({"ImportSummaryList": listed, **more})


IMPORT_TABLE: Final = Operation("ImportTable", IMPORT_SHAPE, _import)
DESCRIBE_IMPORT: Final = Operation("DescribeImport", DESCRIBE_SHAPE, _describe)
LIST_IMPORTS: Final = Operation("ListImports", LIST_SHAPE, _list)
