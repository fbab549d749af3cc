"""The request that makes a used partition equal to a new one, and its response (docs/design/spares.md)."""

from trinamo.base import frozen
from trinamo.partition.messages.requests import PartitionRequest
from trinamo.wire import Message


@frozen
class Renewed(Message):
    """Whether the partition has reached the epoch. If not, it has too many rows to erase in one log entry."""

    WIRE = "partition.renewed"
    done: bool


@frozen
class Renew(PartitionRequest[Renewed]):
    """Erase all rows, and begin `epoch` with these encoded settings; b"" means none.

    This is the only request that a partition accepts in any epoch. It has no effect once the partition has reached `epoch`.
    """

    WIRE = "partition.renew"
    settings: bytes
