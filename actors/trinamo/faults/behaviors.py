"""The behaviors of chaos, and the requests to which DynamoDB may show each.

Parameters have not been validated here, so any value may have any type.
"""

from collections.abc import Mapping, Sequence
from enum import StrEnum, auto
from typing import Any, Final, Protocol

from trinamo.access.accesses import Access, Action, writes_items
from trinamo.access.operations import Trait, row_of
from trinamo.access.pages import has_filter

LIMIT_MAX: Final = 100
"""A page with a Limit up to this ends early only if its items are larger than 10 KB. Few are, so it is left alone."""
LOOP_LIMIT_MIN: Final = 10  # a loop with a smaller Limit may stop early, because it has enough items


class RequestBehavior(StrEnum):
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


PAGES: Final = frozenset({RequestBehavior.SHORT_PAGES, RequestBehavior.EMPTY_PAGES})
BATCHES: Final = frozenset({RequestBehavior.UNPROCESSED_ITEMS, RequestBehavior.UNPROCESSED_KEYS})
LAGS: Final = frozenset({RequestBehavior.STALE_READS, RequestBehavior.INDEX_LAG, RequestBehavior.REPLICA_LAG})


class Parsed(Protocol):
    """A request with its parts."""

    @property
    def operation(self) -> str: ...
    @property
    def parameters(self) -> Mapping[str, Any]: ...
    @property
    def accesses(self) -> Sequence[Access]: ...


def fitting(request: Parsed) -> list[RequestBehavior]:
    """Return the behaviors that a request may meet. Whether one has an effect also depends on the data."""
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
        RequestBehavior.SHORT_PAGES: is_long and not writes,
        RequestBehavior.EMPTY_PAGES: is_long and is_plain and has_filter(first.members),
        RequestBehavior.UNPROCESSED_ITEMS: Trait.BATCH in traits and is_plain and writes,
        RequestBehavior.UNPROCESSED_KEYS: Trait.BATCH in traits and is_plain and not writes,
        RequestBehavior.STALE_READS: is_eventual and first.index is None,
        RequestBehavior.INDEX_LAG: is_eventual and first.index is not None,
        RequestBehavior.REPLICA_LAG: may_lag,
        RequestBehavior.LOST_ANSWER: writes,
        # A transaction or a batch of statements reports a throttle for each part, not as its error.
        RequestBehavior.THROTTLE: is_plain or Trait.PAGED in traits,
        RequestBehavior.TRANSACTION_CONFLICT: Trait.TRANSACTION in traits,
    }
    return [behavior for behavior, holds in fits.items() if holds]
