"""The limit of a partition, and what shows that a split would end its throttling.

DynamoDB gives a table as many partitions as its throughput needs, where Trinamo begins with one. So the limit applies to
*key ranges*: the partitions, cut wherever that many equal ones would begin.

A range remembers its last accesses. If it is hot, `SplitByThrottling` requests a split at the key that divides these
accesses. Both parts begin with full buckets.
"""

from bisect import bisect_right
from collections import deque
from collections.abc import Iterable, Sequence
from typing import Final

from trinamo.cluster import PartitionRecord
from trinamo.model.requests.limits import PARTITION_READ_UNITS, PARTITION_WRITE_UNITS
from trinamo.partition.reads.load import READ_WEIGHT, Access
from trinamo.ring.tokens import Bounds, split_evenly
from trinamo.throttling.buckets import TokenBucket
from trinamo.throttling.messages import Charge

BURST_S: Final = 2.0  # not documented; enough for a short spike, too little to hide a hot key
ACCESSES_MAX: Final = 128
HOT_REFUSALS: Final = 10
HOT_S: Final = 10.0
"""A range is hot if it has throttled `HOT_REFUSALS` requests within this time. DynamoDB takes minutes."""


class KeyRangeLimit:
    """The buckets of one key range, and its last accesses, admitted or not."""

    def __init__(self, bounds: Bounds, write_units: int, now: float) -> None:
        self.bounds = bounds
        read_units = write_units * PARTITION_READ_UNITS / PARTITION_WRITE_UNITS
        self.buckets = tuple(TokenBucket(rate, BURST_S, BURST_S, now) for rate in (read_units, write_units))
        """For reads and for writes, so `Charge.write` is the position."""
        self.accesses: deque[Access] = deque(maxlen=ACCESSES_MAX)
        self._refusals = 0
        self._refusing_since = 0.0

    def __repr__(self) -> str:
        return f"<KeyRangeLimit from {self.bounds[0].hex()}, {self._refusals} refusals>"

    def admits(self, write: bool, now: float) -> bool:
        """Whether the range has capacity left. If not, that counts as heat."""
        if self.buckets[write].admits(now):
            return True
        if self._refusals < HOT_REFUSALS and not 0 <= now - self._refusing_since < HOT_S:
            self._refusals, self._refusing_since = 0, now
        self._refusals += 1
        return False

    def sample(self, charge: Charge) -> None:
        """Remember an access, for the choice of the key at which the range is split."""
        if charge.units > 0:
            self.accesses.append(Access(charge.key, charge.units * (1 if charge.write else READ_WEIGHT)))

    def is_hot(self, now: float) -> bool:
        """Whether it is time to split the range."""
        return self._refusals >= HOT_REFUSALS and now >= self._refusing_since + HOT_S

    def forget_heat(self) -> None:
        """Begin to count refusals anew, because no split would help."""
        self._refusals = 0


class KeyRanges:
    """The key ranges of a table or global index. Each accepts `write_units` a second, and three times as many reads."""

    def __init__(self, write_units: int) -> None:
        self.used: dict[bytes, KeyRangeLimit] = {}
        """Those that had a request, by their first key."""
        self._write_units = write_units
        self._starts = [b""]
        self._ends = {b"": b""}

    def divide(self, partitions: Iterable[PartitionRecord], rates: Sequence[int]) -> None:
        """Cut the ranges for these partitions, and these read and write units a second. Changed ranges begin anew."""
        read, write = rates
        count = max(1, -(-read // PARTITION_READ_UNITS), -(-write // PARTITION_WRITE_UNITS))
        starts = {start for start, _ in split_evenly(count)} | {each.start for each in partitions}
        self._starts = sorted(starts)
        self._ends = dict(zip(self._starts, [*self._starts[1:], b""], strict=True))
        self.used = {
            start: each for start, each in self.used.items() if each.bounds[1] == self._ends.get(start)
        }

    def of(self, key: bytes, now: float) -> KeyRangeLimit:
        """Return the range that has a key."""
        start = self._starts[bisect_right(self._starts, key) - 1]
        if start not in self.used:
            self.used[start] = KeyRangeLimit((start, self._ends[start]), self._write_units, now)
        return self.used[start]
