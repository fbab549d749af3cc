"""Metrics of a workload: how many requests it sent, their outcomes, and their latencies.

Metrics of several runs can be added. Latencies are counted in classes that grow by a fixed factor, so a quantile of a
sum is as exact as one of its parts: within `GROWTH`.
"""

import math
from collections import Counter
from collections.abc import Mapping
from typing import Final

import attrs

GROWTH: Final = 1.1
LEAST_S: Final = 1e-6  # the fastest class


@attrs.frozen
class Latencies:
    """The distribution of latencies."""

    classes: Mapping[int, int] = attrs.field(factory=dict)
    """The number of requests that took about `LEAST_S * GROWTH ** class` seconds, by class."""

    def __add__(self, other: Latencies) -> Latencies:
        return Latencies(_sum(self.classes, other.classes))

    @property
    def count(self) -> int:
        return sum(self.classes.values())

    def quantile(self, share: float) -> float:
        """Return the seconds within which this share of the requests was answered."""
        assert 0 < share <= 1, f"no share is {share}"
        rank, passed = math.ceil(share * self.count), 0
        for number, count in sorted(self.classes.items()):
            passed += count
            if passed >= rank:
                return LEAST_S * GROWTH**number
        return 0.0

    def __str__(self) -> str:
        shown = [f"{name} {self.quantile(share) * 1000:.3g}" for name, share in _SHOWN]
        return f"{self.count} in ms: " + ", ".join(shown)


_SHOWN: Final = (("p50", 0.5), ("p99", 0.99), ("max", 1.0))


def latency_class(seconds: float) -> int:
    """Return the class in which a latency is counted."""
    return max(0, math.ceil(math.log(max(seconds, LEAST_S) / LEAST_S, GROWTH)))


@attrs.frozen
class Metrics:
    """The outcomes of a workload's requests."""

    sent: int = 0
    done: int = 0
    unmet: int = 0
    """Requests whose condition failed, which is an answer as well."""
    unknown: int = 0
    refusals: Mapping[str, int] = attrs.field(factory=dict)
    """The number of requests that were certainly not carried out, by error code."""
    latencies: Mapping[str, Latencies] = attrs.field(factory=dict)
    """Of answered requests, by operation."""

    @property
    def refused(self) -> int:
        return sum(self.refusals.values())

    @property
    def operations(self) -> int:
        """The number of requests that may have been carried out."""
        return self.sent - self.refused

    def __add__(self, other: Metrics) -> Metrics:
        names = sorted({*self.latencies, *other.latencies})
        return Metrics(
            sent=self.sent + other.sent,
            done=self.done + other.done,
            unmet=self.unmet + other.unmet,
            unknown=self.unknown + other.unknown,
            refusals=_sum(self.refusals, other.refusals),
            latencies={
                name: self.latencies.get(name, Latencies()) + other.latencies.get(name, Latencies())
                for name in names
            },
        )


def _sum[T: (int, str)](one: Mapping[T, int], other: Mapping[T, int]) -> dict[T, int]:
    return dict(sorted((Counter(one) + Counter(other)).items()))
