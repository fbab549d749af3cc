"""The request that deletes expired items, and its answer."""

from trinamo.base import immutable
from trinamo.partition.messages.requests import PartitionRequest
from trinamo.wire import Message


@immutable
class DeleteExpiredResult(Message):
    """The items are deleted, except those in `kept`, which have not expired or may not be deleted yet."""

    WIRE = "partition.expired"
    kept: tuple[bytes, ...]
    lagging_index: str | None = None
    """The id of a global index that lags so much that no item may be deleted."""
    deleted: int = 0


@immutable
class DeleteExpired(PartitionRequest[DeleteExpiredResult]):
    """Delete those of the items in `keys` that have expired (`trinamo.partition.evaluation.expiry`).

    Keys that another partition has taken over are ignored.
    """

    WIRE = "partition.expire"
    keys: tuple[bytes, ...]
    until_us: int = 0
    """Also delete the items that will expire up to this time, as a sandbox's test may ask."""
