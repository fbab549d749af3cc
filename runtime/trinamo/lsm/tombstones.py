"""Finds runs of deleted items in RocksDB, and compacts them away (docs/design/storage.md).

A scan steps over each deleted row until a compaction drops it. Queues and sparse GSIs leave such rows exactly where a Query
begins, and RocksDB compacts only after megabytes of other writes.

1. Keys of deletes are sampled, so every replica finds a run before a Query does. Bounds of scans are sampled too, which finds
   the runs from before the node started.
2. A sample counts only if a probe finds a run beside it. Scattered deletes slow no scan, and cause no compaction.
3. Compactions have a budget of bytes, because one rewrites whole files. A larger store waits longer between two.
   They also wait while the disk is almost full. `Store.free_space` compacts then, in smaller steps.
"""

from collections.abc import Callable
from typing import Final

from trinamo.base import KeyspaceId
from trinamo.lsm.layout import U64, Kind, kind_end
from trinamo.lsm.rocks import RocksEngine

LAST_QUERIED_KIND: Final = int(Kind.LSI_5)  # other rows, as of the feed, are deleted all the time
SAMPLE_INTERVAL: Final = 31  # a prime, so that a table and its indexes all get samples
SAMPLES_MAX: Final = 256  # beyond it, every other sample is dropped
RUN_MIN: Final = 32  # tombstones and the versions that they hide
HITS_MIN: Final = 4  # samples beside runs that are worth a compaction
PROBES_PER_ROUND: Final = 16  # they run in the event loop
BYTES_PER_ROUND: Final = 1 << 20
BURST_BYTES: Final = 16 << 20


class TombstoneRuns:
    """The sampled keys of one store, and its budget for compactions."""

    def __init__(self, engine: RocksEngine | None, almost_full: Callable[[], bool]) -> None:
        """`engine` is None for the other engines, which keep no tombstones."""
        self._engine = engine
        self._almost_full = almost_full
        self._until_sample = SAMPLE_INTERVAL
        self._samples: list[bytes] = []
        self._hits: list[bytes] = []
        self._allowed_bytes = BURST_BYTES
        self.has_deletes = True
        """Whether rows of any kind may have been deleted since the last `Store.free_space`, also before this start."""

    def sample(self, key: bytes) -> None:
        """Note the key of a deleted item or index entry, or a bound of a scan of such rows."""
        self._until_sample -= 1
        if self._until_sample:
            return
        self._until_sample = SAMPLE_INTERVAL
        if len(self._samples) >= SAMPLES_MAX:
            del self._samples[::2]
        self._samples.append(key)

    def compact(self) -> None:
        """Do one round: probe the newest samples, and start a compaction if one is due. Raises `StorageError`."""
        engine = self._engine
        if engine is None or engine.is_compacting():
            return
        spent = engine.rewritten_bytes
        self._allowed_bytes = min(self._allowed_bytes + BYTES_PER_ROUND, spent + BURST_BYTES)
        if not self._samples or spent > self._allowed_bytes or self._almost_full():
            return
        for _ in range(min(PROBES_PER_ROUND, len(self._samples))):
            key = self._samples.pop()
            if engine.has_tombstones_beside(key, _end_of_queried_rows(key), RUN_MIN):
                self._hits.append(key)
            if len(self._hits) == HITS_MIN:
                engine.compact_around(self._hits.pop())
                self._samples += self._hits  # they may be in other files
                self._hits.clear()
                return


def _end_of_queried_rows(key: bytes) -> bytes:
    return kind_end(KeyspaceId(U64.unpack_from(key)[0]), Kind(LAST_QUERIED_KIND))
