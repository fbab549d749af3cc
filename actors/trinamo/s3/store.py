"""The interface of S3, as the cluster uses it."""

from typing import IO, Final, NamedTuple, Protocol, runtime_checkable

NO_SUCH_BUCKET: Final = "The specified bucket does not exist"


class StoreFailed(Exception):
    """A request failed for good. `code` and `str(error)` are the FailureCode and FailureMessage of the job."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code


def no_such_bucket(why: str) -> StoreFailed:
    return StoreFailed("S3NoSuchBucket", f"{NO_SUCH_BUCKET} ({why})")


class Bucket(NamedTuple):
    """A bucket, the account that must own it, and the encryption of new objects: `KMS`, perhaps with a key, or the default."""

    name: str
    owner: str | None = None
    encryption: str | None = None
    key_id: str | None = None
    is_multipart: bool = False
    """Whether a new object is a multipart upload of one part, which gives it another ETag."""


class Listed(NamedTuple):
    """An object in a listing."""

    key: str
    size: int


@runtime_checkable
class ObjectStore(Protocol):
    """Buckets of objects. All methods raise `StoreFailed`, and none blocks the event loop for long."""

    async def put(self, bucket: Bucket, key: str, content: bytes) -> None:
        """Create or replace an object. Readers see it whole or not at all."""

    async def find(self, bucket: Bucket, prefix: str, count_max: int) -> list[Listed]:
        """Return the objects whose keys begin with a prefix, by key. Of more than `count_max`, any `count_max`."""

    async def open(self, bucket: Bucket, key: str) -> IO[bytes]:
        """Return the content of an object as a local file. The caller closes it."""


class NoStore:
    """The store of a cluster without S3: it has no buckets."""

    WHY: Final = "S3 is not configured: start with --s3 DIR or --s3 URL"

    async def put(self, bucket: Bucket, key: str, content: bytes) -> None:
        raise no_such_bucket(self.WHY)

    async def find(self, bucket: Bucket, prefix: str, count_max: int) -> list[Listed]:
        raise no_such_bucket(self.WHY)

    async def open(self, bucket: Bucket, key: str) -> IO[bytes]:
        raise no_such_bucket(self.WHY)
