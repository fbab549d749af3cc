"""docs/compatibility.md: all operations of DynamoDB, and whether this version has them.

PYTHONPATH=tests .venv/bin/python -m dynamodb.support.compatibility > docs/compatibility.md
"""

from typing import Final

from botocore.session import Session

from trinamo.gateway.operations.registry import OPERATIONS

_HEAD: Final = """\
# Compatibility

Trinamo has all operations of DynamoDB and DynamoDB Streams, and those of [Application Auto Scaling](auto-scaling.md) for tables.
`tests/dynamodb/facts` lists facts about the behaviour of the service, which black-box tests verify. The tests also compare every
answer with botocore's model. [Limits](limits.md#differences-from-aws) has the differences from AWS.

Some operations have a note in the table:

* *stored*: the setting is stored and returned. It has no effect here.
* *with `--s3`*: jobs need [buckets](export-import.md).
* *none exist*: as on AWS today, no global table of version 2017.11.29 can be created. UpdateTable adds [replicas](regions.md).

Resource policies are enforced for callers with a policy, and with `--auth` for all: see [permissions](permissions.md).

| operation | supported |
|---|---|
"""
BULK_OPERATIONS: Final = {
    "StartBulkPutItems",
    "DescribeBulkOperation",
    "CancelBulkOperation",
    "ListBulkOperations",
}
"""These are newer than the botocore that aiobotocore allows, so tests that need its model leave them out."""
# Operations with a limit, and its name on the page.
_LIMITED: Final = {
    "CreateGlobalTable": "none exist",
    "DescribeContributorInsights": "stored",
    "DescribeGlobalTable": "none exist",
    "DescribeGlobalTableSettings": "none exist",
    "ExportTableToPointInTime": "with `--s3`",
    "ImportTable": "with `--s3`",
    "ListContributorInsights": "stored",
    "ListGlobalTables": "none exist",
    "StartBulkPutItems": "with `--s3`",
    "UpdateContributorInsights": "stored",
    "UpdateGlobalTable": "none exist",
    "UpdateGlobalTableSettings": "none exist",
}


def every_operation() -> list[str]:
    """Return the operations of DynamoDB and DynamoDB Streams, by name."""
    session = Session()
    models = [session.get_service_model(service) for service in ("dynamodb", "dynamodbstreams")]
    return sorted({name for model in models for name in model.operation_names} | BULK_OPERATIONS)


def page() -> str:
    rows = [
        f"| `{name}` | {_LIMITED.get(name, 'yes') if name in OPERATIONS else '—'} |"
        for name in every_operation()
    ]
    return _HEAD + "\n".join(rows) + "\n"


if __name__ == "__main__":
    print(page(), end="")
