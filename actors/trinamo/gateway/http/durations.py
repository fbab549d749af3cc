"""Histograms of the durations of requests, by operation and result, for `GET /_trinamo/metrics`.

1. Every request pays for them, so that they are plain lists of numbers, which become metrics only when somebody asks.
2. They are bounded: a client may send any operation name, and unknown ones are counted together.
"""

from bisect import bisect_left
from collections.abc import Iterable
from typing import Final

from trinamo.model.requests.operations import AUTO_SCALING_TARGETS, SERVICES

BOUNDS_S: Final = (0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0)
"""The upper bounds of the buckets. Another bucket has the requests that took longer."""

SUM: Final = -1
"""The position of the total duration in a histogram, after the counts of its buckets."""

Histogram = list[float]
Histograms = dict[str, dict[str, Histogram]]
"""By operation, and then by result: "OK" or the code of an error."""

UNKNOWN: Final = "unknown"
"""Stands for all operations that do not exist."""


class Durations:
    """Counts the requests of a process."""

    def __init__(self) -> None:
        self.histograms: Histograms = {}

    def __repr__(self) -> str:
        return f"<Durations operations={len(self.histograms)}>"

    def add(self, operation: str, result: str, seconds: float) -> None:
        """Count a request that has ended."""
        try:
            histogram = self.histograms[operation][result]
        except KeyError:
            histogram = _find(
                self.histograms,
                operation if operation in SERVICES or operation in AUTO_SCALING_TARGETS else UNKNOWN,
                result,
            )
        histogram[bisect_left(BOUNDS_S, seconds)] += 1
        histogram[SUM] += seconds


def add_up(processes: Iterable[Histograms]) -> Histograms:
    """Return the histograms of several processes together."""
    total: Histograms = {}
    for histograms in processes:
        for operation, results in histograms.items():
            for result, histogram in results.items():
                sums = _find(total, operation, result)
                sums[:] = map(sum, zip(sums, histogram, strict=True))
    return total


def _find(histograms: Histograms, operation: str, result: str) -> Histogram:
    """Return a histogram, an empty one if there is none yet."""
    return histograms.setdefault(operation, {}).setdefault(result, [0] * (len(BOUNDS_S) + 2))
