"""The request for the keys that have changed in a partition, by which a sandbox is reset."""

from trinamo.base import immutable
from trinamo.partition.messages.requests import PartitionRequest
from trinamo.wire import Message


@immutable
class ChangedKeys(Message):
    """`keys` covers the entries up to `applied`. It `is_complete` if no key is missing, and no transaction is prepared."""

    WIRE = "partition.changed_keys"
    applied: int
    keys: tuple[bytes, ...]
    is_complete: bool


@immutable
class ReadChangedKeys(PartitionRequest[ChangedKeys]):
    """Read the keys of the items that log entries after `after` have written. None stands for the last applied entry."""

    WIRE = "partition.read_changed_keys"
    after: int | None
