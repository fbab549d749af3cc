"""The request that undoes a test's writes without a trace in streams and in the history, and its response."""

from trinamo.base import frozen
from trinamo.partition.messages.requests import PartitionRequest, are_in_range
from trinamo.wire import Message

OldItem = tuple[bytes, int, bytes | None]
"""A key, and the size and the bytes of its earlier item. None means no item."""


@frozen
class Rewound(Message):
    """Whether the writes are undone. If not, nothing was changed, and only a new table can be as this one was."""

    WIRE = "partition.rewound"
    done: bool


@frozen
class Rewind(PartitionRequest[Rewound]):
    """Give keys the items that they had at the entry `after`, and forget their versions and all stream records since.

    The sender has found these keys at the entry `seen`. It may send them in several requests, in the order of the keys.
    """

    WIRE = "partition.rewind"
    after: int
    seen: int
    items: tuple[OldItem, ...]

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return are_in_range(tuple(item[0] for item in self.items), start, end)
