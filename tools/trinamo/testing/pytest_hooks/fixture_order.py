"""Explains to a failed test how the order of fixtures has changed its data.

A baseline is a snapshot. So it includes the data of the baselines before it, and lacks what is written after it. The plugin
corrects neither, because passing suites may rely on both.
"""

from collections.abc import Collection, Iterator
from contextlib import contextmanager


class FixtureOrder:
    def __init__(self) -> None:
        # The fixtures with a baseline, in the order of their setup. Each has the ended fixtures whose data it includes.
        self._kept: dict[object, tuple[str, list[str]]] = {}
        self._discarded: dict[str, str] = {}

    @contextmanager
    def kept(self, fixture: str) -> Iterator[None]:
        """Record that a fixture has a baseline in this context."""
        key = object()
        self._kept[key] = fixture, []
        try:
            yield
        finally:
            keys = list(self._kept)
            for later in keys[keys.index(key) + 1 :]:
                self._kept[later][1].append(fixture)
            del self._kept[key]

    @contextmanager
    def discarded(self, fixture: str, test: str) -> Iterator[None]:
        """Record that a fixture was set up for a test without a reset, after the latest snapshot."""
        self._discarded[fixture] = test
        try:
            yield
        finally:
            self._discarded.pop(fixture, None)

    def notes(self, fixtures: Collection[str]) -> Iterator[str]:
        """Yield the lines for a test that has these fixtures, and began with a reset."""
        for name, included in self._kept.values():
            for ended in included:
                yield f"the data of the fixture {ended} remains, because {name} was set up after it: set up {name} first"
        for name, test in self._discarded.items():
            if name in fixtures:
                yield f"a reset discarded any writes of the fixture {name}: add the fixture dynamodb_url to {test}"
