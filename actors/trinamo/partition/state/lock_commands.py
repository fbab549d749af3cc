"""The commands that lock and unlock items (`locks.py`)."""

from collections.abc import Iterable

from trinamo.base import immutable
from trinamo.lsm.layout import LOCK
from trinamo.partition.state.command import Command, PendingValue
from trinamo.partition.state.locks import Lock
from trinamo.partition.state.state_update import StateUpdate
from trinamo.partition.state.stored import Value


@immutable
class LockItem(Command):
    """Locks an item for a transaction. `lock` is an encoded `Lock`."""

    key: bytes
    lock: bytes

    def apply(self, update: StateUpdate) -> None:
        update.state.locks.add(self.key, Lock.decode(self.lock))
        update.put(LOCK, self.key, self.lock)

    def pending(self) -> Iterable[PendingValue]:
        return ((LOCK, self.key, Value(0, self.lock)),)

    def log_bytes(self) -> int:
        return 64 + len(self.lock)


@immutable
class UnlockItem(Command):
    """Removes the lock of an item."""

    key: bytes

    def apply(self, update: StateUpdate) -> None:
        update.state.locks.remove(self.key)
        update.delete(LOCK, self.key)

    def pending(self) -> Iterable[PendingValue]:
        return ((LOCK, self.key, None),)
