"""What a partition of a global table keeps besides its items and their stamps, and the commands that write both.

    REPLICATION    "resync/" Region      CBOR of `Resync`
    REPLICATION    "received/" Region    CBOR of `Received`
    REPLICATION    "lost"                the number of lost writes 8
    REPLICATION    "lost/" number 8      CBOR of `LostWrite`, for the last `LOST_KEPT`
    REPLICATION    "undelivered/" Region a removed member | 0 | the last key of its writes that were counted as lost
    REPLICATION    "expiry floor"        time 8: the stamps of new expiries are later

These rows stay in the partition that wrote them when it is split.
"""

from collections.abc import Iterable
from typing import Final

import cbor2

from trinamo.base import frozen, immutable
from trinamo.lsm.layout import STAMP, Kind
from trinamo.partition.state.command import Command, PendingValue
from trinamo.partition.state.state_update import StateUpdate
from trinamo.partition.state.stored import Value
from trinamo.wire import Message, from_wire, to_wire

RESYNC: Final = b"resync/"
RECEIVED: Final = b"received/"
LOST_COUNT: Final = b"lost"
LOST: Final = b"lost/"
UNDELIVERED: Final = b"undelivered/"
EXPIRY_FLOOR: Final = b"expiry floor"
LOST_KEPT: Final = 100
LOST_ITEM_MAX: Final = 8192  # bytes, so that the lost writes of a partition take less than 2 MB


@frozen
class Resync(Message):
    """A pass over the stamps of a partition for one peer. `rest` is the key at which it continues, None when it is complete.

    Another `reason` needs another pass. `detached_at` is the last entry that the peer's cursor has skipped.
    """

    WIRE = "replication.resync"
    reason: str
    rest: bytes | None = b""
    detached_at: int = 0
    needs: int = 0
    """The pass has left the writes of entries up to this one to the feed."""


def encode_row(message: Message) -> bytes:
    encoded: bytes = cbor2.dumps(to_wire(message))
    return encoded


def decode_row[M: Message](kind: type[M], data: bytes) -> M:
    message = from_wire(cbor2.loads(data))
    assert isinstance(message, kind)
    return message


@immutable
class StampItem(Command):
    """Stores the stamp of an item. The next command changes that item, and its record in the feed gets the stamp."""

    key: bytes
    stamp: bytes

    def apply(self, update: StateUpdate) -> None:
        update.stamp_item(self.key, self.stamp)

    def pending(self) -> Iterable[PendingValue]:
        return ((STAMP, self.key, Value(0, self.stamp)),)


@frozen
class RemoveStamps(Command):
    """Removes the stamps of some keys."""

    keys: list[bytes]

    def apply(self, update: StateUpdate) -> None:
        for key in self.keys:
            update.delete(STAMP, key)

    def pending(self) -> Iterable[PendingValue]:
        return [(STAMP, key, None) for key in self.keys]

    def log_bytes(self) -> int:
        return sum(len(key) + 4 for key in self.keys)


@frozen
class SetReplicationRow(Command):
    """Stores one of the rows above, or removes it."""

    key: bytes
    data: bytes | None

    def apply(self, update: StateUpdate) -> None:
        if self.data is None:
            update.delete(Kind.REPLICATION, self.key)
        else:
            update.put(Kind.REPLICATION, self.key, self.data)

    def pending(self) -> Iterable[PendingValue]:
        return ((Kind.REPLICATION, self.key, None if self.data is None else Value(0, self.data)),)

    def log_bytes(self) -> int:
        return 64 + len(self.data or b"")
