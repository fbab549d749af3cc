"""The sums of a meter or of a recording: totals, load over time, and keys. Each has a bound."""

from collections.abc import Callable, Collection
from typing import Any, Final

import orjson

from trinamo.model.tables.specs import TableAddress
from trinamo.usage.charges import LOAD, STREAM_READS, VECTOR_SEARCH_BYTES, Resource
from trinamo.usage.hot_keys import HotKeys
from trinamo.usage.snapshot import LoggedRequest, Snapshot, Spans, Sums, widen

SUMS_MAX: Final = 50_000  # of each kind; a table has some dozen totals
MINUTES_KEPT: Final = 1_440
SECONDS_KEPT: Final = 300
KEYS_SHOWN: Final = 100
OTHERS: Final = Resource(TableAddress("", "", "(others)"))
"""Has the totals of the tables that come after `SUMS_MAX` is reached."""

Selects = Callable[[Resource], bool]


class Timeline:
    """Sums by minute or second. The oldest are dropped, beyond `kept` of them or `SUMS_MAX` sums."""

    def __init__(self, kept: int) -> None:
        self._kept = kept
        self._times: dict[int, Sums] = {}
        self._size = 0

    def add(self, time: int, key: tuple[Any, ...], amount: float) -> None:
        """Add to the sum of a key, which begins with a resource and ends with a column."""
        sums = self._times.setdefault(time, {})
        if key in sums:
            sums[key] += amount
            return
        sums[key] = amount
        self._size += 1
        while len(self._times) > self._kept or self._size > SUMS_MAX:
            self._size -= len(self._times.pop(next(iter(self._times))))

    def remove(self, selects: Selects) -> None:
        self._times = {time: _without(sums, selects) for time, sums in self._times.items()}
        self._size = sum(map(len, self._times.values()))

    def move(self, new_time: Callable[[int], int]) -> None:
        """Give all sums another time."""
        times, self._times, self._size = self._times, {}, 0
        for time in sorted(times, key=new_time):
            for key, amount in times[time].items():
                self.add(new_time(time), key, amount)

    def since(self, first: float, selects: Selects) -> Sums:
        """Return the sums from a time on, with the time before the column."""
        return {
            (*key[:-1], time, key[-1]): amount
            for time, sums in self._times.items()
            if time >= first
            for key, amount in sums.items()
            if selects(key[0])
        }


class Tally:
    """What was counted since a start."""

    def __init__(self) -> None:
        self.counts: Sums = {}
        self.minutes = Timeline(MINUTES_KEPT)
        self.seconds = Timeline(SECONDS_KEPT)
        self.heat = Timeline(SECONDS_KEPT)
        self.keys = HotKeys()
        self.log: list[tuple[Resource, LoggedRequest]] = []
        self._spans: Spans = {}

    def add(self, second: int, counts: Sums) -> None:
        """Add the counts of one second."""
        for key, amount in counts.items():
            resource, operation, measure, _ = key
            if key not in self.counts and len(self.counts) >= SUMS_MAX:
                resource, key = OTHERS, (OTHERS, operation, measure, "")
            self.counts[key] = self.counts.get(key, 0.0) + amount
            column = LOAD.get(measure)
            if column is not None:
                load = resource.provisioned, column
                self.minutes.add(second // 60, load, amount)
                self.seconds.add(second, load, amount)
            if column is not None or measure in (STREAM_READS, VECTOR_SEARCH_BYTES):
                widen(self._spans, (resource.table, measure == STREAM_READS), second, second)

    def remove(self, selects: Selects) -> None:
        """Forget the resources of some accounts or Regions."""
        self.counts = _without(self.counts, selects)
        for each in (self.minutes, self.seconds, self.heat, self.keys):
            each.remove(selects)
        self._spans = {key: span for key, span in self._spans.items() if not selects(Resource(key[0]))}

    def move(self, new_second: Callable[[int], int]) -> None:
        """Give the load other times. A minute goes with its last second."""
        self.minutes.move(lambda minute: new_second(minute * 60 + 59) // 60)
        self.seconds.move(new_second)
        self.heat.move(new_second)
        self._spans = {
            key: (min(map(new_second, span)), max(map(new_second, span))) for key, span in self._spans.items()
        }

    def snapshot(self, parts: Collection[str], selects: Selects, since: float) -> Snapshot:
        """Return some parts, for some resources. `since` limits those that are kept by time."""
        counts = {key: amount for key, amount in self.counts.items() if selects(key[0])}
        keys = self.keys.top(KEYS_SHOWN, selects) if "keys" in parts else []
        return Snapshot(
            counts if "counts" in parts else {},
            self.minutes.since(since // 60, selects) if "minutes" in parts else {},
            self.seconds.since(since // 1, selects) if "seconds" in parts else {},
            self.heat.since(since // 1, selects) if "heat" in parts else {},
            {
                (resource, orjson.dumps(key).decode(), column): amount
                for resource, key, units in keys
                for column, amount in enumerate(units)
                if amount
            },
            {key: span for key, span in self._spans.items() if selects(Resource(key[0]))},
            [request for resource, request in self.log if selects(resource)],
        )


def _without(sums: Sums, selects: Selects) -> Sums:
    return {key: amount for key, amount in sums.items() if not selects(key[0])}
