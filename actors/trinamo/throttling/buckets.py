"""Token buckets, and the growth of an on-demand rate. Times are those of the wall clock, which may step either way."""

from collections import deque
from typing import Final

GROWTH_DELAY_S: Final = (
    30 * 60.0
)  # DynamoDB: more than twice the previous peak within 30 minutes may be throttled
GROWTH_STEP_S: Final = 60.0  # the peaks of a minute count as one, which bounds their number


class TokenBucket:
    """Gains `rate` units a second, and keeps those of `burst_s` seconds. It begins with those of `saved_s` seconds.

    The cost of a request is known only afterwards. So it is admitted while the balance is positive, and may leave a debt.
    """

    def __init__(self, rate: float, burst_s: float, saved_s: float, now: float) -> None:
        self.rate = rate
        self._burst_s = burst_s
        self._balance = rate * min(saved_s, burst_s)
        self._at = now

    def __repr__(self) -> str:
        return f"<TokenBucket {self._balance:g} units, {self.rate:g} a second>"

    def admits(self, now: float) -> bool:
        """Whether the balance is positive."""
        self.take(0, now)
        return self._balance > 0

    def take(self, units: float, now: float) -> None:
        """Take units, whatever the balance. Negative ones are given back."""
        full = self.rate * self._burst_s
        refilled = min(self._balance + self.rate * max(now - self._at, 0), full)
        self._balance, self._at = min(refilled - units, full), now

    def set_rate(self, rate: float, now: float) -> None:
        """Change the rate from now on. What was saved or is owed stays."""
        self.take(0, now)
        self.rate = rate


class Peaks:
    """The most units of any second. Twice as many are allowed `GROWTH_DELAY_S` later."""

    def __init__(self) -> None:
        self._allowed = 0
        self._coming: deque[tuple[float, int]] = deque()  # when which rate is allowed; both ascend
        self._second = 0.0  # when the present one began
        self._used = 0.0

    def count(self, units: float, rate: float, now: float) -> None:
        """Count units that were consumed under a limit of `rate`. One large request does not raise the peak above that."""
        if not 0 <= now - self._second < 1:
            self._second, self._used = now, 0.0
        self._used += units
        doubled, coming = int(2 * min(self._used, rate)), self._coming
        if doubled > (coming[-1][1] if coming else rate):
            due = now + GROWTH_DELAY_S
            if coming and due < coming[-1][0] + GROWTH_STEP_S:
                due = coming.pop()[0]
            coming.append((due, doubled))

    def allowed(self, now: float) -> int:
        """Return twice the peak of the time before the delay."""
        while self._coming and self._coming[0][0] <= now:
            self._allowed = max(self._allowed, self._coming.popleft()[1])
        return self._allowed
