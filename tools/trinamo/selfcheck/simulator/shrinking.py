"""Shrinking a failure: fewer faults, clients and requests, and less time, as long as the seed still fails.

This is delta debugging (Zeller & Hildebrandt 2002). Each fault and each client has random numbers of its own, so
leaving one out does not change what the others intend to do. The run may still take another course, and counts if it
fails.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Final

import attrs

from trinamo.selfcheck.simulator.run import Report, RunSettings

Fails = Callable[[RunSettings], Report | None]
"""Runs a seed, and returns its report if it fails."""

RUNS_MAX: Final = 150


@attrs.define
class Shrinker:
    """Looks for a smaller run that fails."""

    fails: Fails
    best: Report
    settings: RunSettings
    runs: int = 0
    runs_max: int = RUNS_MAX

    def shrink(self) -> Iterator[Report]:
        """Yield each smaller run that fails, the smallest last."""
        yield from self._time()
        yield from self._injected()
        yield from self._clients()
        yield from self._operations()

    def _attempt(self, settings: RunSettings) -> bool:
        if settings == self.settings or self.runs >= self.runs_max:
            return False
        self.runs += 1
        report = self.fails(settings)
        if report is None:
            return False
        self.best, self.settings = report, settings
        return True

    def _time(self) -> Iterator[Report]:
        for share in (0.1, 0.25, 0.5, 0.75):
            if self._attempt(attrs.evolve(self.settings, chaos_s=round(self.settings.chaos_s * share, 1))):
                yield self.best
                return

    def _injected(self) -> Iterator[Report]:
        before = self.settings.without

        def without(dropped: Sequence[int]) -> RunSettings:
            return attrs.evolve(self.settings, without=before | frozenset(dropped))

        yield from self._drop(sorted(set(range(len(self.best.injected))) - before), without)

    def _clients(self) -> Iterator[Report]:
        before = self.settings.muted
        clients = sorted(set(range(self.settings.clients)) - before)

        def without(dropped: Sequence[int]) -> RunSettings:
            return attrs.evolve(self.settings, muted=before | frozenset(dropped))

        yield from self._drop(clients, without)

    def _operations(self) -> Iterator[Report]:
        while self._attempt(attrs.evolve(self.settings, operations_max=self.best.metrics.operations // 2)):
            yield self.best

    def _drop[T](self, parts: Sequence[T], without: Callable[[Sequence[T]], RunSettings]) -> Iterator[Report]:
        """Leave out as many parts as possible, large pieces first."""
        dropped: list[T] = []
        size = max(1, len(parts))
        while size >= 1 and parts:
            at = 0
            while at < len(parts):
                piece = parts[at : at + size]
                if self._attempt(without([*dropped, *piece])):
                    dropped += piece
                    parts = [*parts[:at], *parts[at + size :]]
                    yield self.best
                else:
                    at += size
            size //= 2
