"""The behaviours of chaos, and the requests to which DynamoDB may show each.

Parameters have not been validated here, so any value may have any type.
"""

from collections.abc import Mapping
from enum import StrEnum, auto
from typing import Any, Final, NamedTuple

from trinamo.faults.target import TRANSACTIONS, WRITES

LIMIT_MAX: Final = 100
"""A page with a Limit up to this ends early only if its items are larger than 10 KB. Few are, so it is left alone."""

_PAGED: Final = frozenset({"Query", "Scan"})
_MAY_LAG: Final = _PAGED | {"GetItem", "BatchGetItem"}
_STATEMENTS: Final = frozenset({"ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction"})
_ON_ITEMS: Final = _MAY_LAG | WRITES | _STATEMENTS | TRANSACTIONS


class Behaviour(StrEnum):
    """Something that DynamoDB may do to a correct request. Tests meet them in this order."""

    SHORT_PAGES = auto()
    EMPTY_PAGES = auto()
    UNPROCESSED_ITEMS = auto()
    UNPROCESSED_KEYS = auto()
    STALE_READS = auto()
    INDEX_LAG = auto()
    REPLICA_LAG = auto()
    DUPLICATE_RECORDS = auto()
    LOST_ANSWER = auto()
    THROTTLE = auto()
    TRANSACTION_CONFLICT = auto()


PAGES: Final = frozenset({Behaviour.SHORT_PAGES, Behaviour.EMPTY_PAGES})
BATCHES: Final = frozenset({Behaviour.UNPROCESSED_ITEMS, Behaviour.UNPROCESSED_KEYS})
LAGS: Final = frozenset({Behaviour.STALE_READS, Behaviour.INDEX_LAG, Behaviour.REPLICA_LAG})


class Explanation(NamedTuple):
    """`event` ends the sentence "The test fails when …"."""

    event: str
    why: str
    mend: str


EXPLANATIONS: Final[Mapping[Behaviour, Explanation]] = {
    Behaviour.SHORT_PAGES: Explanation(
        "a result comes in several pages",
        "DynamoDB ends a page after 1 MB of items, which the tables of tests rarely have.",
        "Repeat the request with ExclusiveStartKey until the answer has no LastEvaluatedKey, or use a paginator.",
    ),
    Behaviour.EMPTY_PAGES: Explanation(
        "a page is empty although more items follow",
        "DynamoDB reads up to 1 MB and applies the filter afterwards, so a page may have no item at all.",
        "Go on until the answer has no LastEvaluatedKey, whether or not it has items.",
    ),
    Behaviour.UNPROCESSED_ITEMS: Explanation(
        "a batch is written only in part",
        "If a partition is busy, BatchWriteItem succeeds with some writes undone, and no SDK retries those.",
        "Send UnprocessedItems again, after a pause, until none are left; boto3's batch_writer does that.",
    ),
    Behaviour.UNPROCESSED_KEYS: Explanation(
        "a batch is read only in part",
        "If a partition is busy or the items exceed 16 MB, BatchGetItem succeeds with some keys unread.",
        "Ask for UnprocessedKeys again, after a pause, until none are left.",
    ),
    Behaviour.STALE_READS: Explanation(
        "a read misses the latest write",
        "Without ConsistentRead, DynamoDB may answer from a copy that does not have the last second's writes.",
        "Read with ConsistentRead=True, use what the write returns, or give the next write a condition.",
    ),
    Behaviour.INDEX_LAG: Explanation(
        "a global index lags behind its table",
        "DynamoDB updates a global index after it has answered the write, and no read of it is consistent.",
        "Decide by the table: to keep a value unique, put an item with that key under attribute_not_exists."
        " For a limit, count in an item under a condition.",
    ),
    Behaviour.REPLICA_LAG: Explanation(
        "a write has not reached another Region yet",
        "A global table replicates after it has answered the write, and ConsistentRead holds only within a Region.",
        "Read in the Region that has written, or create the table with MultiRegionConsistency STRONG.",
    ),
    Behaviour.LOST_ANSWER: Explanation(
        "a write takes effect, its answer is lost, and it is sent again",
        "After a timeout or a 500 nobody knows whether a write was done, and SDKs send it again by themselves.",
        "Make the repeat harmless: record an id under a condition, or use TransactWriteItems, which has a token,"
        " and retry its conflicts.",
    ),
    Behaviour.THROTTLE: Explanation(
        "a request is throttled once",
        "DynamoDB throttles briefly when a partition is hot or traffic grows fast, also on demand.",
        "This client was made without retries: leave those of the SDK on, or retry after a pause.",
    ),
    Behaviour.TRANSACTION_CONFLICT: Explanation(
        "a transaction meets another one",
        "DynamoDB cancels a transaction if another request is changing one of its items, and SDKs do not retry that.",
        "Look at CancellationReasons, and try again after a pause if one is TransactionConflict.",
    ),
    Behaviour.DUPLICATE_RECORDS: Explanation(
        "stream records are delivered twice",
        "Lambda delivers each record at least once, and may repeat a batch that has succeeded.",
        "Store the record's eventID together with the effect, under a condition, and skip those that you have seen.",
    ),
}


def fitting(operation: str, parameters: Mapping[str, Any]) -> list[Behaviour]:
    """Return the behaviours that a request may meet. Whether one has an effect also depends on the data."""
    if operation not in _ON_ITEMS:
        return []
    found = []
    limit = parameters.get("Limit")
    if limit is None or (isinstance(limit, int) and limit > LIMIT_MAX):
        if operation in _PAGED or (operation == "ExecuteStatement" and not writes(operation, parameters)):
            found.append(Behaviour.SHORT_PAGES)
        if any(parameters.get(name) for name in ("FilterExpression", "QueryFilter", "ScanFilter")):
            found += [Behaviour.EMPTY_PAGES] * (operation in _PAGED)
    if operation == "BatchWriteItem":
        found.append(Behaviour.UNPROCESSED_ITEMS)
    if operation == "BatchGetItem":
        found.append(Behaviour.UNPROCESSED_KEYS)
    if operation in _MAY_LAG:
        if not all(each.get("ConsistentRead") for each in reads_of(operation, parameters).values()):
            found.append(Behaviour.INDEX_LAG if parameters.get("IndexName") else Behaviour.STALE_READS)
        found.append(Behaviour.REPLICA_LAG)
    if writes(operation, parameters):
        found.append(Behaviour.LOST_ANSWER)
    if operation in TRANSACTIONS:
        found.append(Behaviour.TRANSACTION_CONFLICT)
    elif operation not in _STATEMENTS:
        found.append(Behaviour.THROTTLE)
    return found


def writes(operation: str, parameters: Mapping[str, Any]) -> bool:
    """Whether a request may change items."""
    if operation not in _STATEMENTS:
        return operation in WRITES
    given = parameters.get("Statements") or parameters.get("TransactStatements")
    statements = given if isinstance(given, list) else [parameters]
    return not all(
        isinstance(each, dict) and str(each.get("Statement")).lstrip()[:6].upper() == "SELECT"
        for each in statements
    )


def reads_of(operation: str, parameters: Mapping[str, Any]) -> dict[str, Mapping[str, Any]]:
    """Return the parameters of a read for each of its tables, by the name or ARN that it gives."""
    if operation != "BatchGetItem":
        return {str(parameters.get("TableName")): parameters}
    tables = parameters.get("RequestItems")
    if not isinstance(tables, dict):
        return {}
    return {name: each for name, each in tables.items() if isinstance(each, dict)}
