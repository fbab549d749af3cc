"""The pending view: the state of a partition with all proposed commands applied."""

from collections import deque
from collections.abc import Callable, Iterable

from trinamo.lsm.layout import LOCK, RANGE, SETTINGS, Kind
from trinamo.partition.state.command import Command
from trinamo.partition.state.state_machine import EPOCH
from trinamo.partition.state.stored import HEADER_SIZE, Value, size_of, unpack_size

Key = tuple[int, bytes]


class PendingView:
    """Returns the values of proposed commands, and those of the applied state for all other keys. Evaluation reads only this.

    Commands are added when a request is evaluated. `propose` assigns the new ones to a log entry, and `applied` removes them.
    """

    def __init__(self, read: Callable[[Kind, bytes], bytes | None]) -> None:
        self._read = read
        self._added: dict[Key, Value | None] = {}
        self._proposed: dict[Key, tuple[int, Value | None]] = {}
        self._keys: deque[tuple[int, Iterable[Key]]] = deque()  # the index of each entry, and its keys

    def __len__(self) -> int:
        """Return the number of keys with a proposed value."""
        return len(self._proposed)

    @property
    def is_empty(self) -> bool:
        """Whether all proposed entries are applied."""
        return not self._keys

    def get(self, kind: Kind, key: bytes) -> Value | None:
        """Return the value that a key will have."""
        at = (kind, key)
        if at in self._added:
            return self._added[at]
        found = self._proposed.get(at)
        if found is not None:
            return found[1]
        stored = self._read(kind, key)
        return None if stored is None else Value(unpack_size(stored)[0], stored[HEADER_SIZE:])

    def has(self, kind: Kind, key: bytes) -> bool:
        """Whether a command that is not applied yet changes a key."""
        return (kind, key) in self._added or (kind, key) in self._proposed

    def size(self, kind: Kind, key: bytes) -> int:
        """Return the size of the value that a key will have, 0 if it will have none."""
        at = (kind, key)
        if at in self._added or at in self._proposed:
            value = self.get(kind, key)
            return 0 if value is None else value.size
        stored = self._read(kind, key)
        return 0 if stored is None else size_of(stored)

    def range_end(self) -> bytes:
        """Return the end that the key range will have, b"" if no proposed command changes it."""
        found = self._proposed.get((RANGE, b""))
        return b"" if found is None or found[1] is None else found[1].data

    def epoch(self) -> int:
        """Return the epoch that the partition will have, 0 if no proposed command changes it."""
        found = self._proposed.get((RANGE, EPOCH))
        return 0 if found is None or found[1] is None else int.from_bytes(found[1].data)

    def settings(self) -> bytes | None:
        """Return the settings that the partition will have, None if no proposed command changes them."""
        found = self._proposed.get((SETTINGS, b""))
        return None if found is None or found[1] is None else found[1].data

    def has_lock_from(self, start: bytes) -> bool:
        """Whether a proposed command locks an item from the key `start` on."""
        proposed = ((at, value) for at, (_, value) in self._proposed.items())
        return any(
            kind == LOCK and key >= start and value is not None
            for (kind, key), value in (*proposed, *self._added.items())
        )

    def add(self, command: Command) -> None:
        """Make the values of a command visible to later reads."""
        for kind, key, value in command.pending():
            self._added[kind, key] = value

    def propose(self, index: int) -> None:
        """Assign the commands added since the last call to the entry `index`."""
        added, self._added = self._added, {}
        self._keys.append((index, added))
        for at, value in added.items():
            self._proposed[at] = index, value

    def discard(self) -> None:
        """Remove the commands added since the last `propose`, because they will not be proposed."""
        self._added = {}

    def applied(self, last: int) -> None:
        """Remove the values of the entries up to `last`, because they are applied: they are in the store."""
        keys, proposed = self._keys, self._proposed
        while keys and keys[0][0] <= last:
            index, changed = keys.popleft()
            for at in changed:
                if proposed[at][0] == index:
                    del proposed[at]

    def clear(self) -> None:
        """Remove all values, because leadership was lost or another term has begun."""
        self._added = {}
        self._proposed.clear()
        self._keys.clear()
