"""All operations of DynamoDB, according to botocore."""

from typing import Final

from botocore.session import Session

BULK_OPERATIONS: Final = {
    "StartBulkPutItems",
    "DescribeBulkOperation",
    "CancelBulkOperation",
    "ListBulkOperations",
}
"""These are newer than the botocore that aiobotocore allows, so tests that need its model leave them out."""


def every_operation() -> list[str]:
    """Return the operations of DynamoDB and DynamoDB Streams, by name."""
    session = Session()
    models = [session.get_service_model(service) for service in ("dynamodb", "dynamodbstreams")]
    return sorted({name for model in models for name in model.operation_names} | BULK_OPERATIONS)
