"""The errors that a cluster may return or log.

A read or write of items fails the seed with any error but these. The workloads judge the errors of other operations.

* A 500 or 503, from the end of the setup until the replicas are equal again, and for five seconds after the faults.
* A failed condition, a duplicate item, or a cancelled or running transaction, if the request is of a kind that can have it.
* Throttling that names the writes of a GSI.
* A missing table or GSI, in realistic mode or if the workload creates or removes tables.
* A code that the workload lists in `expected_errors`.

A logged error fails the seed too. The exceptions are storage errors of a node whose disk has failed, and reports of lost
entries after one node's power failure.
"""

import re
from collections.abc import Collection, Mapping
from typing import Any, Final

from trinamo.base import NodeId
from trinamo.model.requests.errors import ApiError

NOT_FOUND: Final = "ResourceNotFoundException"
CONFLICT: Final = "TransactionConflictException"
_SERVER_ERRORS: Final = ("InternalServerError", "ServiceUnavailable")
_ITEM_OPERATIONS: Final[Mapping[str, Collection[str]]] = {
    **dict.fromkeys(("GetItem", "BatchGetItem", "Query", "Scan"), ()),
    **dict.fromkeys(("PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem"), ()),
    "ExecuteStatement": ("DuplicateItemException",),
    "TransactGetItems": ("TransactionCanceledException",),
    "TransactWriteItems": ("TransactionCanceledException", "TransactionInProgressException"),
}
"""The operations whose errors are checked, each with the codes that it may return in any workload."""
_STORAGE_FAILURE: Final = re.compile(
    r"storage could not|store is damaged|engine is closed|: (StorageError|StorageDamaged|ReplicaDamaged)\("
)


def is_allowed(
    operation: str,
    parameters: Mapping[str, Any],
    error: ApiError,
    expected: Collection[str],
    *,
    is_healthy: bool,
) -> bool:
    """Whether a valid request may get this error. `expected` has the codes that its workload provokes."""
    if operation not in _ITEM_OPERATIONS:
        return True
    if error.code in _SERVER_ERRORS:
        return not is_healthy
    if error.code in expected or error.code in _ITEM_OPERATIONS[operation]:
        return True
    if error.code == "ConditionalCheckFailedException":
        return "ConditionExpression" in parameters
    if error.code == "ValidationException":  # where tables come and go, a GSI can be missing or backfilling
        return "IndexName" in parameters and NOT_FOUND in expected
    return "IndexWrite" in str(error.members)  # the throttling reason if a GSI is too far behind


def reports_storage_failure(line: str, node: NodeId) -> bool:
    """Whether a log line says that the storage of this node has failed."""
    is_of_node = f"node={node} " in line or f"{node}/p" in line
    return is_of_node and _STORAGE_FAILURE.search(line) is not None
