"""Shows each exchange to all rules, and collects their findings. Its memory is bounded.

A request that is too large to examine is counted in the member `large` of the report's JSON.
"""

import math
from collections.abc import Iterable, Iterator
from typing import Any, Final

from trinamo.bugs.advice.distribution import HotKeys, IndexUses, unread_indexes
from trinamo.bugs.advice.exchanges import SeenExchange
from trinamo.bugs.advice.expiry import Expiry
from trinamo.bugs.advice.findings import FINDINGS_MAX, AdviceFinding, OnFinding, SharedCause, merged
from trinamo.bugs.advice.follow_ups import FollowUps
from trinamo.bugs.advice.growth import Growth
from trinamo.bugs.advice.races import Races
from trinamo.bugs.advice.reads import Reads
from trinamo.bugs.advice.repeats import Repeats
from trinamo.usage.prices import Prices

TESTS_MAX: Final = 256  # that run at once: as many as a server has sandboxes


class _Test:
    """The rules with what they remember of one test."""

    def __init__(self, report: OnFinding, prices: Prices) -> None:
        self.follow_ups = FollowUps(report)
        self.repeats = Repeats(report)
        self.races = Races(report)
        self.rules = (
            self.follow_ups,
            self.races,
            self.repeats,
            Expiry(report),
            Growth(report),
            Reads(report, prices),
            HotKeys(report),
        )

    def pending(self, now: float) -> Iterator[AdviceFinding]:
        """Yield the findings that a later request could still take back."""
        yield from self.follow_ups.overdue(now)
        yield from self.races.suspected()


class Adviser:
    """Keeps the tests apart, so that they may run at once. Only indexes are judged over all of them.

    Of more than `tests_max` tests, the one that has been silent longest counts as ended.
    """

    def __init__(self, prices: Prices, tests_max: int = TESTS_MAX) -> None:
        self._prices = prices
        self._tests_max = tests_max
        self._findings: dict[SharedCause, AdviceFinding] = {}
        self._dropped = 0
        self._large = 0
        self._requests = 0
        self._indexes = IndexUses()
        self._tests: dict[tuple[str, str], _Test] = {}  # by sandbox and name, the latest last

    def see(self, exchange: SeenExchange) -> None:
        key = exchange.sender.sandbox, exchange.sender.test
        if (test := self._tests.pop(key, None)) is None:
            test = _Test(self._add, self._prices)
        self._tests[key] = test
        if len(self._tests) > self._tests_max:
            self._end(next(iter(self._tests)))
        if exchange.error is not None:
            test.follow_ups.see_failure(exchange)
            test.repeats.see_failure(exchange)
            return
        self._requests += 1
        for rule in (*test.rules, self._indexes):
            rule.see(exchange)

    def skip_large(self) -> None:
        """Count a request that is too large to examine."""
        self._large += 1

    def end_tests(self, sandbox: str) -> None:
        """Expect no more requests of the tests that have used a sandbox so far."""
        for key in [key for key in self._tests if key[0] == sandbox]:
            self._end(key)

    def _end(self, key: tuple[str, str]) -> None:
        for finding in self._tests.pop(key).pending(math.inf):
            self._add(finding)

    def _add(self, finding: AdviceFinding) -> None:
        if finding.is_accepted:
            return
        cause = finding.cause
        if (known := self._findings.get(cause)) is not None:
            self._findings[cause] = known.seen_again(finding)
        elif len(self._findings) < FINDINGS_MAX:
            self._findings[cause] = finding
        else:
            self._dropped += 1

    def observations(self, now: float = math.inf) -> dict[str, Any]:
        """Return what `conclude` needs, as a JSON tree. Without `now`, no follow-up is expected any more."""
        overdue = (each for test in self._tests.values() for each in test.pending(now))
        findings = *self._findings.values(), *overdue
        return {
            "requests": self._requests,
            "dropped": self._dropped,
            "large": self._large,
            "findings": merged(each.tree() for each in findings if not each.is_accepted),
            "indexes": self._indexes.counts(),
        }


def conclude(observations: Iterable[dict[str, Any]], prices: Prices) -> dict[str, Any]:
    """Return the advice that follows from the observations of one or more advisers."""
    parts = list(observations)
    indexes = unread_indexes((row for each in parts for row in each["indexes"]), prices)
    findings = [
        *(finding for each in parts for finding in each["findings"]),
        *(each.tree() for each in indexes),
    ]
    large = sum(each["large"] for each in parts)
    return {
        "requests": sum(each["requests"] for each in parts),
        "dropped": sum(each["dropped"] for each in parts),
        "findings": merged(findings),
        **({"large": large} if large else {}),
    }
