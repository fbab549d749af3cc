"""The buckets that the exports and imports of a simulated test use."""

from collections.abc import Awaitable, Callable
from typing import IO, TypeVar

from trinamo.s3.memory import MemoryStore
from trinamo.s3.store import Bucket, Listed, ObjectStore, StoreFailed
from trinamo.sim.names import BUCKET
from trinamo.testing.clusters.moto_s3 import MotoStore
from trinamo.testing.patches.moto import active_moto

T = TypeVar("T")


class RunBuckets:
    """Implements `ObjectStore`. It has moto's buckets, and the simulator's own bucket unless moto has one of that name."""

    def __init__(self) -> None:
        self._moto, self._own = MotoStore(), MemoryStore(BUCKET)

    async def put(self, bucket: Bucket, key: str, content: bytes) -> None:
        await self._use(bucket, lambda store: store.put(bucket, key, content))

    async def find(self, bucket: Bucket, prefix: str, count_max: int) -> list[Listed]:
        return await self._use(bucket, lambda store: store.find(bucket, prefix, count_max))

    async def open(self, bucket: Bucket, key: str) -> IO[bytes]:
        return await self._use(bucket, lambda store: store.open(bucket, key))

    async def _use(self, bucket: Bucket, request: Callable[[ObjectStore], Awaitable[T]]) -> T:
        """Try moto first if it is active. Only the name `BUCKET` then falls back on the simulator's own store."""
        if active_moto() is not None:
            try:
                return await request(self._moto)
            except StoreFailed as error:
                if error.code != "S3NoSuchBucket" or bucket.name != BUCKET:
                    raise
        return await request(self._own)
