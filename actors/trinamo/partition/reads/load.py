"""A sample of the requests to a partition, from which its leader sees how much load it has, and on which keys.

Only a replica whose load is of interest has a sample, and only some of its requests are looked at. The gaps between them are
random, so that no regular pattern of requests is missed. The load is counted in writes: three reads count as one, because a
partition of DynamoDB accepts 1,000 writes or 3,000 reads a second.
"""

from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from trinamo.partition.messages.indexes import ApplyIndexChanges
from trinamo.partition.messages.requests import Get, Read, Write
from trinamo.partition.messages.transactions import ExecuteTransaction, GetVersions, PrepareTransaction
from trinamo.world import Random

READ_WEIGHT: Final = 1 / 3
SAMPLES_MAX: Final = 4_096
"""Then the oldest half is discarded. Only a partition far above its limit has as many."""


class Access(NamedTuple):
    """A read or write of a key, which stands for `writes` of them."""

    key: bytes
    writes: float


class LoadSample:
    """The accesses of some requests since the last call of `take`."""

    def __init__(self, random: Random, interval: int) -> None:
        """One of `interval` requests is looked at, on average."""
        self._random = random
        self._interval = interval
        self._left = 1  # requests until the next one that is looked at
        self._accesses: list[Access] = []

    def __repr__(self) -> str:
        return f"<LoadSample of one in {self._interval}, {len(self._accesses)} accesses>"

    def count(self, request: Any) -> None:
        """Count a request, and perhaps look at it."""
        self._left -= 1
        if not self._left:
            self._left = self._random.randrange(1, 2 * self._interval)
            self._accesses += [Access(key, writes * self._interval) for key, writes in _accesses(request)]
            if len(self._accesses) > SAMPLES_MAX:
                del self._accesses[: SAMPLES_MAX // 2]

    def take(self) -> list[Access]:
        """Return the accesses since the last call, in the order of time."""
        taken, self._accesses = self._accesses, []
        return taken


def _accesses(request: Any) -> Iterable[tuple[bytes, float]]:
    match request:
        case Get() | GetVersions():
            return [(key, READ_WEIGHT) for key in request.keys]
        case Read():
            return [(request.start, READ_WEIGHT)]
        case Write() | ExecuteTransaction() | PrepareTransaction():
            return [(write.key, 1.0) for write in request.writes]
        case ApplyIndexChanges():
            return [(key, 1.0) for key, _, _ in request.changes]
    return ()
