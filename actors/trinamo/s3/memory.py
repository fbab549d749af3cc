"""Buckets in memory, for tests and the simulator. It uses no thread and no time."""

import io
from typing import IO

import trio

from trinamo.s3.store import Bucket, Listed, StoreFailed, no_such_bucket


class MemoryStore:
    """Implements `ObjectStore`. `buckets` has the content of each key of each bucket, and may be read and changed."""

    def __init__(self, *buckets: str) -> None:
        self.buckets: dict[str, dict[str, bytes]] = {name: {} for name in buckets}

    def __repr__(self) -> str:
        return f"<MemoryStore {[*self.buckets]}>"

    async def put(self, bucket: Bucket, key: str, content: bytes) -> None:
        (await self._objects(bucket))[key] = content

    async def find(self, bucket: Bucket, prefix: str, count_max: int) -> list[Listed]:
        objects = await self._objects(bucket)
        return [Listed(key, len(objects[key])) for key in sorted(objects) if key.startswith(prefix)][
            :count_max
        ]

    async def open(self, bucket: Bucket, key: str) -> IO[bytes]:
        content = (await self._objects(bucket)).get(key)
        if content is None:
            raise StoreFailed("S3NoSuchKey", f"The specified key does not exist: {key}")
        return io.BytesIO(content)

    async def _objects(self, bucket: Bucket) -> dict[str, bytes]:
        await trio.lowlevel.checkpoint()
        if bucket.name not in self.buckets:
            raise no_such_bucket(f"the in-memory store has no bucket {bucket.name}")
        return self.buckets[bucket.name]
