"""Attributes and dictionaries of which each caller has its own values, although all callers share the object.

An example is Flask's `g`. Only one thread runs at a time, so the values are swapped at the start and the end of each turn.

1. A caller begins with the values from before, and sees no change of another caller.
2. Everybody else sees the changes of all callers. So the last values stay for the test.
"""

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

Values = dict[str, Any]


class _Place:
    """One shared dictionary, or some attributes of one object, with the values that each caller has there.

    The real object has the values of whoever runs now. `_initial` has those with which each caller begins, and
    `_shared` keeps everybody else's during a caller's turn.
    """

    def __init__(
        self, read: Callable[[], Values], store: Callable[[str, Any], None], remove: Callable[[str], None]
    ) -> None:
        self._read, self._store, self._remove = read, store, remove
        self._initial = self._shared = read()
        self._of_callers: dict[str, Values] = {}

    def enter(self, caller: str) -> None:
        self._shared = self._read()
        self._apply(self._shared, self._of_callers.get(caller, self._initial))

    def leave(self, caller: str) -> None:
        """Save a caller's values. Then put the shared values back, and apply the caller's changes to them."""
        before = self._of_callers.get(caller, self._initial)
        after = self._of_callers[caller] = self._read()
        self._apply(after, self._shared)
        self._apply(before, after)

    def _apply(self, old: Values, new: Values) -> None:
        """Make the changes that lead from `old` to `new`."""
        for name in (old.keys() - new.keys()) & self._read().keys():
            self._remove(name)
        for name, value in new.items():
            if name not in old or old[name] is not value:
                self._store(name, value)


class PrivateValues:
    """The places that are private in one world. A thread calls `switch_to` whenever a turn begins or ends."""

    def __init__(self) -> None:
        self._callers: Collection[str] = ()
        self._present: str | None = None
        self._places: dict[int, _Place] = {}

    @contextmanager
    def of(self, callers: Collection[str]) -> Iterator[None]:
        """Separate these callers during a block. Outside it, the other methods do nothing."""
        self._callers = callers
        try:
            yield
        finally:
            self._callers, self._places = (), {}

    def add_items(self, mapping: Values) -> None:
        self._add(mapping, _Place(mapping.copy, mapping.__setitem__, mapping.__delitem__))

    def add_attributes(self, owner: object, names: Collection[str]) -> None:
        members = vars(owner)

        def read() -> Values:
            return {name: members[name] for name in names if name in members}

        if isinstance(owner, type):
            self._add(owner, _Place(read, partial(setattr, owner), partial(delattr, owner)))
        else:  # a subclass may have a property of the same name, which must not run
            self._add(owner, _Place(read, members.__setitem__, members.__delitem__))

    def _add(self, owner: object, place: _Place) -> None:
        if self._callers:
            self._places.setdefault(id(owner), place)

    def switch_to(self, name: str | None) -> None:
        """Put the values of a caller in place. Any other name gets the shared values."""
        previous = self._present
        self._present = name if name in self._callers else None
        for place in self._places.values():
            if previous is not None:
                place.leave(previous)
            if self._present is not None:
                place.enter(self._present)
