"""The keys that a replica has written lately. It records them in memory, from the first `ReadChangedKeys` on."""

from collections import OrderedDict
from itertools import takewhile
from typing import Final

from trinamo.partition.messages.changed_keys import ChangedKeys, ReadChangedKeys
from trinamo.partition.state.state_machine import StateMachine
from trinamo.partition.state.state_update import Events

KEYS_MAX: Final = 2_000  # the keys that one reset has written back, and as many of the next test


class KeyLog:
    def __init__(self, state: StateMachine) -> None:
        self._state = state
        self._complete_after: int = state.applied.index
        self._entries: OrderedDict[bytes, int] = OrderedDict()  # the last write of each key, oldest first
        state.subscribe(self._record)

    def _record(self, events: Events) -> None:
        for key in events.new_items:
            self._entries[key] = self._state.applied.index
            self._entries.move_to_end(key)
        while len(self._entries) > KEYS_MAX:
            _, self._complete_after = self._entries.popitem(last=False)

    def answer(self, request: ReadChangedKeys) -> ChangedKeys:
        applied = self._state.applied.index
        after = applied if request.after is None else request.after
        if after < self._complete_after or self._state.locks.transactions:
            return ChangedKeys(applied, (), False)
        keys = takewhile(lambda key: self._entries[key] > after, reversed(self._entries))
        return ChangedKeys(applied, tuple(keys), True)
