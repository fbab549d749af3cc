"""The behaviours of chaos, and the requests to which DynamoDB may show each.

Parameters have not been validated here, so any value may have any type.
"""

from collections.abc import Mapping
from enum import StrEnum, auto
from typing import Final, NamedTuple

from trinamo.access.accesses import Action, writes_items
from trinamo.access.operations import Trait, row_of
from trinamo.gateway.http.protocol import ApiRequest

LIMIT_MAX: Final = 100
"""A page with a Limit up to this ends early only if its items are larger than 10 KB. Few are, so it is left alone."""

_FILTERS: Final = ("FilterExpression", "QueryFilter", "ScanFilter")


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


def fitting(request: ApiRequest) -> list[Behaviour]:
    """Return the behaviours that a request may meet. Whether one has an effect also depends on the data."""
    traits = row_of(request.operation).traits
    if Trait.ITEMS not in traits or any(part.problem for part in request.accesses):
        return []
    parts, limit = request.accesses, request.parameters.get("Limit")
    first, writes = parts[0], writes_items(parts)
    is_plain = not traits & (Trait.STATEMENTS | Trait.TRANSACTION)
    is_long = Trait.PAGED in traits and (limit is None or (isinstance(limit, int) and limit > LIMIT_MAX))
    may_lag = is_plain and (first.action is Action.GET or Trait.PAGED in traits)
    is_eventual = may_lag and not all(part.members.get("ConsistentRead") for part in parts)
    fits = {
        Behaviour.SHORT_PAGES: is_long and not writes,
        Behaviour.EMPTY_PAGES: is_long and is_plain and any(map(first.members.get, _FILTERS)),
        Behaviour.UNPROCESSED_ITEMS: Trait.BATCH in traits and is_plain and writes,
        Behaviour.UNPROCESSED_KEYS: Trait.BATCH in traits and is_plain and not writes,
        Behaviour.STALE_READS: is_eventual and first.index is None,
        Behaviour.INDEX_LAG: is_eventual and first.index is not None,
        Behaviour.REPLICA_LAG: may_lag,
        Behaviour.LOST_ANSWER: writes,
        # A transaction or a batch of statements reports a throttle for each part, not as its error.
        Behaviour.THROTTLE: is_plain or Trait.PAGED in traits,
        Behaviour.TRANSACTION_CONFLICT: Trait.TRANSACTION in traits,
    }
    return [behaviour for behaviour, holds in fits.items() if holds]
