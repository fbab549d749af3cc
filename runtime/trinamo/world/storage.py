"""The engine contract: an ordered store of bytes with two families (docs/design/storage.md).

`log` is written through a write-ahead log; `data` is not. What a crash may destroy:

* process crash: `log` keeps every write that returned; `data` falls back to some earlier state, never before
  the last `flush_data` that returned. Each family is a prefix of its own writes; the two are independent.
* machine crash: as above, and `log` may also lose a suffix of the writes that were not `sync`ed.

The engines are in `trinamo.lsm`. Code above it uses `trinamo.lsm.Store`.
"""

import enum
from collections.abc import Callable, Iterator
from typing import Protocol

from trinamo.world.shared_disk import SharedDisk


class Durability(enum.Enum):
    """The kind of crash that an acknowledged write to `log` survives."""

    MEMORY = "memory"  # nothing: the storage ends with the process
    OS = "os"  # a crash of the process: the operating system has the bytes
    FSYNC = "fsync"  # a crash of the machine: the device has the bytes


class Family(enum.Enum):
    """The two column families."""

    LOG = "log"
    DATA = "data"


LOG, DATA = Family.LOG, Family.DATA  # for every read and write: members of an enum are slow to look up


class Batch(Protocol):
    """Changes to one family that become visible together. Made by `Engine.batch`, used once."""

    # Properties, so that an engine can return its binding's own functions, without the cost of a wrapper.
    @property
    def put(self) -> Callable[[bytes, bytes], None]:
        """Call it with a key and its new value."""

    @property
    def delete(self) -> Callable[[bytes], None]:
        """Call it with a key. It need not exist."""

    @property
    def delete_range(self) -> Callable[[bytes, bytes], None]:
        """Call it with start and end: deletes every key in [start, end)."""


class Reader(Protocol):
    """Reads from an engine or from a snapshot of it."""

    def get(self, family: Family, key: bytes) -> bytes | None: ...

    def scan(
        self, family: Family, start: bytes, end: bytes, *, reverse: bool = False
    ) -> Iterator[tuple[bytes, bytes]]:
        """Yield the pairs with start <= key < end in key order, or in reverse. Lazy; all pairs are of one moment."""


class Snapshot(Reader, Protocol):
    """The state of each family at one moment. Close it: while it is open, old versions stay in memory."""

    def close(self) -> None: ...


class Engine(Reader, Protocol):
    """A node's store. Not for use by two threads at once, except `sync`, `flush_data`, `compact` and one `write` to `log`,
    which may run in worker threads beside everything else."""

    def snapshot(self) -> Snapshot: ...

    def batch(self, family: Family) -> Batch: ...

    def write(self, batch: Batch) -> None:
        """Apply `batch` atomically. Raises `StorageError`; after a restart, all of it may be there or nothing."""

    def sync(self) -> None:
        """Make all of `log` written so far survive a machine crash. Blocks; run it in a thread when on disk."""

    def flush_data(self) -> None:
        """Make all of `data` written so far survive a crash. Blocks; run it in a thread when on disk."""

    def compact(self, start: bytes, end: bytes) -> None:
        """Free the space of the deleted rows of `data` in [start, end), and of `log`. It may end in the background.
        Blocks; run it in a thread when on disk."""

    def data_size(self) -> int:
        """Return about how many bytes of `data` are not flushed yet; 0 if flushing has no effect."""

    def stalled(self) -> bool:
        """Return whether a write would now wait for flushes or compactions. Then it belongs in a worker thread."""

    def close(self) -> None:
        """Close the engine, without making writes durable."""


class Storage(Protocol):
    """A node's disk. It stays when the node crashes and starts again (docs/design/storage.md)."""

    @property
    def durability(self) -> Durability: ...

    @property
    def disk(self) -> SharedDisk | None:
        """Where the debts of this node and its neighbors are counted. None in memory."""

    def open(self) -> Engine:
        """Open the engine, or return the one that is open. Raises `StorageError` if it cannot be opened."""

    def reopen(self) -> Engine:
        """Close the engine, which has failed, and open it again. Blocks.

        The new engine may lack unflushed `data`. What it finds in `log` is as durable as the storage promises, even if the
        sync of it had failed. Raises `StorageError`; then the engine is closed, and the next call tries again.
        """

    def replace(self) -> Engine:
        """Replace the engine, which is damaged, by an empty one. A directory is renamed and kept. Blocks. Raises
        `StorageError`."""

    def almost_full(self) -> bool:
        """Return whether the disk has less than the space that is kept, whatever is still owed to it."""

    def has_room_to_reopen(self) -> bool:
        """Return whether the disk has the space that `reopen` needs. It may still be almost full."""

    def is_removed(self) -> bool:
        """Return whether the files of the store were removed after it was opened."""

    async def run[T](self, work: Callable[[], T]) -> T:
        """Run blocking `work` without blocking the event loop, and return its result."""
