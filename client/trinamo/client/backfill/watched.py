"""The item that a backfill's function gets.

`trinamo backfill --function` also loads this file and `codec/plain.py` into the project's Python, which may be older and
lack Trinamo. So both import only the standard library.
"""

from collections.abc import Callable, Iterator, Mapping, MutableMapping
from typing import Any, Final, NoReturn

_DELETED: Final = object()


class WatchedItem(MutableMapping[str, Any]):
    """An item that records the attributes which are looked up. It is no dict, because C code would bypass that."""

    __slots__ = ("_assigned", "_decode", "_item", "_values", "has_listed", "read")

    def __init__(self, item: Mapping[str, Any], decode: Callable[[Any], Any]) -> None:
        self._item = item
        self._decode = decode
        self._values: dict[str, Any] = {}  # a function may change a list, and then look it up again
        self._assigned: set[str] = set()
        self.read: set[str] = set()
        self.has_listed = False

    def edited(self, encode: Callable[[Any], Any]) -> dict[str, Any]:
        """Return the attributes that may have been changed in place. A deleted one has None."""
        return {
            name: None if value is _DELETED else encode(value)
            for name, value in self._values.items()
            if name in self._assigned or isinstance(value, dict | list | set)
        }

    def __getitem__(self, name: str) -> Any:
        if name and isinstance(name, str):  # DynamoDB has no other names
            self.read.add(name)
        if name not in self._values:
            self._values[name] = self._decode(self._item[name])
        if self._values[name] is _DELETED:
            raise KeyError(name)
        return self._values[name]

    def __setitem__(self, name: str, value: Any) -> None:
        self._assigned.add(name)
        self._values[name] = value

    def __delitem__(self, name: str) -> None:
        if name not in self:
            raise KeyError(name)
        self[name] = _DELETED

    def __setattr__(self, name: str, value: object) -> None:
        if name in self.__slots__:
            super().__setattr__(name, value)
        else:
            self[name] = value

    def __getattr__(self, name: str) -> NoReturn:
        raise AttributeError(f"an item is a mapping, and has no .{name}")

    def __reduce__(self) -> tuple[Any, ...]:
        """A copy is a plain dict, and lists all attributes now. Its later lookups could not be recorded."""
        return dict, (dict(self),)

    def __iter__(self) -> Iterator[str]:
        self.has_listed = True
        return iter(self._names())

    def __len__(self) -> int:
        self.has_listed = True
        return len(self._names())

    def __bool__(self) -> bool:
        return True

    def __repr__(self) -> str:
        """Printing an item does not count as listing it."""
        return repr({name: self[name] for name in self._names()})

    def _names(self) -> list[str]:
        return [name for name, value in {**self._item, **self._values}.items() if value is not _DELETED]
