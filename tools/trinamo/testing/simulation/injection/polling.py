"""Recognizes polling: a thread asks the same question again, and gets the same response. Pure."""

from collections.abc import Hashable
from typing import Final

import attrs

from trinamo.testing.simulation.records import Attempt

REPEATS_FREE: Final = 20  # polls in a row whose responses are not delayed
INTERVAL_SHARE: Final = 0.1  # of the time that the thread has polled
INTERVAL_MAX_S: Final = 0.25  # well below the usual read timeouts


def exchange_of(attempt: Attempt) -> Hashable:
    """Return what is equal in two polls. The values of a request do not count, because they often contain the time."""
    asked = tuple(
        repr(value)
        for name, value in attempt.parameters.items()
        if name in ("TableName", "Key") or name.endswith("Expression")
    )
    return attempt.lines, attempt.operation, asked, attempt.response, attempt.resource, attempt.outcome


@attrs.define
class Polls:
    """The requests of one thread since its last write.

    A loop without a sleep would send 1,000 requests for each second of a lease. Slower responses let the lease expire.
    """

    _seen: set[Hashable] = attrs.Factory(set)
    _repeats: int = 0
    _began: float = 0.0
    _responded: float = 0.0

    def delay_of(self, attempt: Attempt, now: float) -> float:
        """Record a response, and return the seconds by which it is delayed.

        The first `REPEATS_FREE` repetitions are not delayed. After those, responses keep an interval that grows with
        the time since the last new exchange (`_began`). `_responded` is the time of the previous response.
        """
        if attempt.wrote:
            self._seen.clear()
            return 0.0
        exchange = exchange_of(attempt)
        if exchange in self._seen:
            self._repeats += 1
        else:
            self._seen.add(exchange)
            self._repeats, self._began = 0, now
        interval_s = min(INTERVAL_SHARE * (now - self._began), INTERVAL_MAX_S)
        self._responded = max(now, self._responded + interval_s) if self._repeats > REPEATS_FREE else now
        return self._responded - now
