"""Asks a function for the changes of an item, and applies them with the server's own evaluator. Pure."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple, NoReturn, Protocol

from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.codec.plain import from_attribute
from trinamo.client.expressions import UpdateAction
from trinamo.expressions import ExpressionError, Update, compile_update
from trinamo.model.values.items import Item
from trinamo.model.values.validation import read_attributes

IN_PLACE: Final = (
    'the function changes its argument, which is not stored: return changes instead, such as Set("qty", 1)'
)


class Refused(ValueError):
    """The changes are wrong as such, and not only for one item."""


class Wish(NamedTuple):
    """The changes for an item, which depend on the attributes in `read`. With `has_listed`, also on which ones it has."""

    changes: Sequence[Any]
    read: Collection[str]
    has_listed: bool
    has_version: bool = False


class Editor(Protocol):
    """Says what becomes of an item. Raises `Refused`, or another error if it cannot change this item."""

    def ask(self, item: Item) -> Wish: ...

    def apply(self, item: Item, changes: Sequence[Any]) -> Item: ...


class TableEditor:
    """The `Editor` for a function of plain items, or for the same changes for each item."""

    def __init__(self, requests: ItemRequests, changes: Any, key: Collection[str]) -> None:
        self._requests = requests
        self._key = key
        self._function: Callable[[Mapping[str, Any]], Any] | None = changes if callable(changes) else None
        self._fixed = None if self._function else self._update(listed(changes))

    def ask(self, item: Item) -> Wish:
        if self._function is None:
            assert self._fixed is not None
            return Wish([self._fixed], _attributes(self._fixed), False)
        watched = _WatchedItem(item)
        changes = listed(self._function(watched))
        if not changes and watched.is_changed():
            raise Refused(IN_PLACE)
        updates = [self._update(changes)] if changes else []
        return Wish(updates, watched.read.union(*map(_attributes, updates)), watched.has_listed)

    def apply(self, item: Item, changes: Sequence[Update]) -> Item:
        return changes[0].apply(item, {}) or item

    def _update(self, changes: Sequence[UpdateAction]) -> Update:
        return compiled(self._requests.render(None, changes=changes)[0], self._key)


def listed(changes: Any) -> list[UpdateAction]:
    """Return what a function has returned as a list of changes. Raises `Refused`."""
    if changes is None:
        return []
    is_several = isinstance(changes, Iterable) and not isinstance(changes, str | Mapping)
    found = list(changes) if is_several else [changes]
    for each in found:
        if not isinstance(each, UpdateAction | str):
            raise Refused(
                f'a backfill needs changes such as Set("qty", 1), a list of them, or None, not {type(each).__name__}'
            )
    return found


def compiled(request: Mapping[str, Any], key: Collection[str]) -> Update:
    """Return the update of a request. Raises `Refused`."""
    if not request.get("UpdateExpression"):
        raise Refused("a backfill needs at least one change")
    values = read_attributes(request.get("ExpressionAttributeValues", {}))
    if values.error is not None:
        raise ValueError(values.error.text)
    try:
        update = compile_update(
            request["UpdateExpression"], request.get("ExpressionAttributeNames"), values.tree
        )
        update.plan.check_values(values.tree)
    except ExpressionError as error:
        raise Refused(f"the changes are invalid: {error}") from None
    for name, *_ in update.targets:
        if name in key:
            raise Refused(
                f"{name} is part of the primary key, which cannot change: set another attribute, and give it an index"
            )
    return update


def _attributes(update: Update) -> set[str]:
    return {str(path[0]) for path in update.plan.paths}


class _WatchedItem(Mapping[str, Any]):
    """An item that records the attributes which are looked up. It is no dict, because C code would bypass that."""

    __slots__ = ("_item", "_values", "has_listed", "read")

    def __init__(self, item: Item) -> None:
        self._item = item
        self._values: dict[str, Any] = {}  # a function may change a list, and then look it up again
        self.read: set[str] = set()
        self.has_listed = False

    def __getitem__(self, name: str) -> Any:
        if name:  # DynamoDB has no empty name
            self.read.add(name)
        if name not in self._values:
            self._values[name] = from_attribute(self._item[name])
        return self._values[name]

    def is_changed(self) -> bool:
        return any(value != from_attribute(self._item[name]) for name, value in self._values.items())

    def _refuse(self, *_arguments: object, **_named: object) -> NoReturn:
        raise Refused(IN_PLACE)

    __setitem__ = __delitem__ = __ior__ = clear = pop = popitem = setdefault = update = _refuse

    def __setattr__(self, name: str, value: object) -> None:
        if name not in self.__slots__:
            self._refuse()
        super().__setattr__(name, value)

    def __getattr__(self, name: str) -> NoReturn:
        raise AttributeError(f"an item is a read-only mapping, and has no .{name}")

    def __reduce__(self) -> tuple[Any, ...]:
        """A copy is a plain dict, and reads all attributes now. Its later lookups could not be recorded."""
        return dict, (dict(self),)

    def __iter__(self) -> Iterator[str]:
        self.has_listed = True
        return iter(self._item)

    def __len__(self) -> int:
        self.has_listed = True
        return len(self._item)

    def __bool__(self) -> bool:
        return True

    def __repr__(self) -> str:
        return repr(dict(self))
