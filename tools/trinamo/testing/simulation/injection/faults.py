"""The table of faults: the requests that each can happen to, and where the search tries it. Pure.

A fault that `trinamo.faults` or chaos also has bears the same name here.
"""

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

import orjson

from trinamo.access.operations import Trait
from trinamo.faults.behaviors import LIMIT_MAX
from trinamo.testing.simulation.injection.pages import limits_before_filter
from trinamo.testing.simulation.plans import SERVER_ERROR, FaultKind
from trinamo.testing.simulation.records import Attempt

RETRIES_MAX: Final = 10  # the attempts of our client and of boto3's legacy mode; other defaults are lower
LONG_SERIES: Final = 100  # refusals for a sender that makes more attempts


class FaultRow(NamedTuple):
    fits: Callable[[Attempt], bool]
    """Whether the fault can happen to a request that is being sent."""
    matters: Callable[[Attempt, int], bool]
    """Whether the fault with this size could have changed a request that has been answered."""
    sizes: tuple[int, ...] = (0,)
    """A random run draws one of these."""


def _always(attempt: Attempt, size: int = 0) -> bool:
    return True


def _never(attempt: Attempt, size: int = 0) -> bool:
    return False


def _uses_items(attempt: Attempt) -> bool:
    return Trait.ITEMS in attempt.traits


def _writes_to_dynamodb(attempt: Attempt) -> bool:
    return attempt.is_dynamodb and attempt.writes


def _can_time_out(attempt: Attempt) -> bool:
    return attempt.timeout_s is not None and attempt.writes


def _can_conflict(attempt: Attempt) -> bool:
    return Trait.TRANSACTION in attempt.traits or (_uses_items(attempt) and attempt.writes)


def _reads_long_page(attempt: Attempt) -> bool:
    """As in chaos, a small `Limit` asks for the top items, which fit in one page. That does not hold with a filter."""
    if Trait.PAGED not in attempt.traits or attempt.writes:
        return False
    limit = attempt.parameters.get("Limit")
    return not isinstance(limit, int) or limit > LIMIT_MAX or limits_before_filter(attempt)


def _wrote(attempt: Attempt, size: int) -> bool:
    return attempt.wrote


def _used_data(attempt: Attempt, size: int) -> bool:
    return bool(attempt.traits & (Trait.ITEMS | Trait.STREAM)) or attempt.writes or not attempt.is_dynamodb


def _could_miss(attempt: Attempt, size: int) -> bool:
    """Size 1 misses the last write, and size 0 all recent writes. The two differ only if there are several."""
    return attempt.missable > (0 if size else 1)


def _read_more(attempt: Attempt, size: int) -> bool:
    """Whether the page has read more items than a short page of this size would."""
    page = orjson.loads(attempt.response or b"{}")
    return int(page.get("ScannedCount", len(page.get("Items", ())))) > size


# The sizes for a random run: the writes that a held request waits for, and the attempts in a row that fail.
_WRITES: Final = (1, 1, 2, 2, 3, 4, 0)
_ATTEMPTS: Final = (1, 2, RETRIES_MAX)

FAULTS: Final[Mapping[FaultKind, FaultRow]] = {
    FaultKind.HOLD: FaultRow(_always, _used_data, _WRITES),
    FaultKind.DELAY: FaultRow(_always, _never),  # its size depends on `hold_s`
    FaultKind.LOST_ANSWER: FaultRow(_writes_to_dynamodb, _wrote, (0, SERVER_ERROR)),
    FaultKind.DELAYED_RETRY: FaultRow(_writes_to_dynamodb, _wrote, _WRITES),
    FaultKind.THROTTLE: FaultRow(_uses_items, _always, _ATTEMPTS),
    FaultKind.STALE_READS: FaultRow(lambda attempt: attempt.is_eventual, _could_miss, (0, 1)),
    # A kill before the request (size 0) always matters. One after it matters only if the request has written.
    FaultKind.KILL: FaultRow(_always, lambda attempt, size: attempt.wrote or not size, (0, 1)),
    FaultKind.CRASH: FaultRow(_writes_to_dynamodb, _wrote),
    FaultKind.PARTITION: FaultRow(_writes_to_dynamodb, _wrote),
    FaultKind.LATE_RESPONSE: FaultRow(_always, _used_data, _WRITES),
    FaultKind.TIMEOUT: FaultRow(_can_time_out, _wrote, (2, 3, 0)),
    FaultKind.DROP_REPLY: FaultRow(_writes_to_dynamodb, _wrote),
    FaultKind.FAIL_BEFORE: FaultRow(_uses_items, _always, _ATTEMPTS),
    FaultKind.TRANSACTION_CONFLICT: FaultRow(_can_conflict, _always, (0, 1)),
    FaultKind.SHORT_PAGES: FaultRow(_reads_long_page, _read_more, (1, 2)),
    FaultKind.LATE_TTL: FaultRow(_never, _never),  # it happens to a whole run
    FaultKind.PAUSE: FaultRow(lambda attempt: attempt.can_pause, _used_data, _WRITES),
}
