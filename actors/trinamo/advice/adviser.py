"""Shows each exchange to all rules, and collects their findings. Its memory is bounded."""

import math
from collections.abc import Hashable, Iterable
from typing import Any

from trinamo.advice.distribution import HotKeys, IndexUses, unread_indexes
from trinamo.advice.exchanges import Exchange
from trinamo.advice.expiry import Expiry
from trinamo.advice.findings import FINDINGS_MAX, Finding, merged
from trinamo.advice.follow_ups import FollowUps
from trinamo.advice.growth import Growth
from trinamo.advice.races import Races
from trinamo.advice.reads import Reads
from trinamo.advice.repeats import Repeats
from trinamo.usage.prices import Prices


class Adviser:
    """What one test leaves open is not followed up by the next. Only indexes and growth are judged over all of them."""

    def __init__(self, prices: Prices) -> None:
        self._prices = prices
        self._findings: dict[Hashable, Finding] = {}
        self._dropped = 0
        self._requests = 0
        self._indexes = IndexUses()
        self._growth = Growth()
        self._begin("")

    def _begin(self, test: str) -> None:
        self._test = test
        self._follow_ups = FollowUps(self._add)
        self._repeats = Repeats(self._add)
        self._rules = (
            self._follow_ups,
            Races(self._add),
            self._repeats,
            Expiry(self._add),
            self._growth,
            Reads(self._add, self._prices),
            HotKeys(self._add),
            self._indexes,
        )

    def see(self, exchange: Exchange) -> None:
        if exchange.sender.test != self._test:
            for finding in self._follow_ups.overdue(math.inf):
                self._add(finding)
            self._begin(exchange.sender.test)
        if exchange.error is not None:
            self._follow_ups.see_failure(exchange)
            self._repeats.see_failure(exchange)
            return
        self._requests += 1
        for rule in self._rules:
            rule.see(exchange)

    def _add(self, finding: Finding) -> None:
        if finding.is_accepted:
            return
        cause = finding.rule, finding.table, finding.subject, finding.sender.line
        if (known := self._findings.get(cause)) is not None:
            self._findings[cause] = known.seen_again(finding)
        elif len(self._findings) < FINDINGS_MAX:
            self._findings[cause] = finding
        else:
            self._dropped += 1

    def observations(self, now: float = math.inf) -> dict[str, Any]:
        """Return what `conclude` needs, as a JSON tree. Without `now`, no follow-up is expected any more."""
        findings = *self._findings.values(), *self._follow_ups.overdue(now), *self._growth.findings()
        return {
            "requests": self._requests,
            "dropped": self._dropped,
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
    return {
        "requests": sum(each["requests"] for each in parts),
        "dropped": sum(each["dropped"] for each in parts),
        "findings": merged(findings),
    }
