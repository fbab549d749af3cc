"""Remembers the objects whose read has left something out, so that a put of such an object loses nothing. Pure.

Objects carry no mark, and a program often puts a copy, as `replace` makes one. But each read makes new strings and numbers,
which only its object and the copies of that object share. So those values stand for the object, for as long as the program
holds them. Python has only one object for a value such as 7. Such a value counts only in the key, and only for one client.

A new object that shares such a value is taken for a copy. Its put then keeps more than it would, and erases nothing.
"""

import contextlib
import enum
import functools
import sys
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from datetime import date, datetime
from decimal import Decimal
from typing import Any, Final
from uuid import UUID  # noqa: TID251 - only the type

import attrs

from trinamo.client.codec.codec import Codec
from trinamo.client.codec.ignored import has_ignored, nested_classes, nested_objects
from trinamo.client.codec.places import Steps, Use
from trinamo.client.codec.plain import AttributeValue, StoredItem, from_attribute
from trinamo.client.codec.records import Field, Record, TypedMap, field_of
from trinamo.client.codec.scalars import Choice
from trinamo.client.codec.targets import locate

_SWEEP_MIN: Final = 1_024
_NAME_SETS_MAX: Final = 256  # a table may use data as names
_SHARED_INTS: Final = range(-5, 257)
_NEW_AT_EACH_READ: Final = (Decimal, float, UUID, datetime, date)


@attrs.frozen
class Origin:
    """The read of an object. `key` has the table's key attributes, if they are known."""

    key: Sequence[str]
    is_whole: bool
    """Whether the object has all attributes of its item."""
    names: Collection[str]
    """The fields in the key, or else the class's first field."""
    moved: Mapping[str, Any]
    """The key attributes that the class writes in another form than the item has, each with that form."""
    unread: Sequence[str] = ()
    """The attributes of the fields that an entity's partial index has left out."""

    def check_key(self, cls: str, written: StoredItem) -> None:
        """Raise `ValueError` for a write that would miss the object's item."""
        if self.moved and all(written.get(name) == each for name, each in self.moved.items()):
            raise ValueError(
                f"this {cls} was read from an item whose key has another form than the class writes for"
                f" {', '.join(self.moved)}, so the write would miss that item. Give the field the stored format,"
                " or move the item without the class"
            )


class Marks:
    """The values of objects by their IDs, each with the origins by table and class."""

    def __init__(self) -> None:
        self.by_id: dict[int, tuple[Any, dict[tuple[str, type], Origin]]] = {}
        self._sweep_at = _SWEEP_MIN

    def add(self, value: Any, owner: tuple[str, type], origin: Origin) -> None:
        self.by_id.setdefault(id(value), (value, {}))[1][owner] = origin
        if len(self.by_id) >= self._sweep_at:
            self._sweep()

    def _sweep(self) -> None:
        """Forget the values that the program has dropped. Strings have no weak references, so their counts must tell."""
        unused = _references((object(), {}))
        for identity, mark in self.by_id.copy().items():
            if _references(mark) <= unused:
                self.by_id.pop(identity, None)
        self._sweep_at = max(_SWEEP_MIN, 2 * len(self.by_id))


def _references(mark: tuple[Any, Any]) -> int:
    return sys.getrefcount(mark[0])


_OWN_VALUES: Final = Marks()  # a program may put an object with another client
_NESTED: Final = Marks()  # the objects inside those objects, and their own values


@attrs.frozen
class Origins:
    """The origins of the objects of one table. `shared` has the client's marks of values such as 7."""

    table: str
    codec: Codec
    shared: Marks

    def watching(
        self, load: Callable[[StoredItem], Any], key: Sequence[str], *, is_partial: bool
    ) -> Callable[[StoredItem], Any]:
        """Return `load`, which also notes its objects. With `is_partial`, the items are parts of the table's items."""
        codec, key = self.codec, tuple(key)
        cls = watch = None

        def watched(item: StoredItem) -> Any:
            nonlocal cls, watch
            obj = load(item)
            if obj.__class__ is not cls:
                cls, watch = obj.__class__, watch_of(codec, obj.__class__, key)
            if watch is not None and (is_partial or not watch.harmless.issuperset(item)):
                self.note(watch, obj, item, is_partial=is_partial)
            return obj

        return watched

    def note(
        self,
        watch: "Watch",
        obj: Any,
        item: StoredItem,
        *,
        is_partial: bool = False,
        unread: Sequence[str] = (),
    ) -> None:
        """Remember an object if its read has left something out."""
        is_whole = not is_partial and watch.is_whole(obj, item)
        moved = watch.moved(obj, item) if watch.changeable else None
        if moved or not is_whole:
            self.add(watch, obj, item, Origin(watch.key, is_whole, watch.key_fields, moved or {}, unread))

    def add(self, watch: "Watch", obj: Any, item: StoredItem, origin: Origin) -> None:
        """Remember an object that was made of an item."""
        owner = (self.table, type(obj))
        for field in watch.record.fields.values():
            value, is_key = field_of(obj, field.name), field.name in origin.names
            if _is_own(value) and not isinstance(field.shape, Choice):
                if is_key or field.attribute in item:  # a default is shared by all objects
                    _OWN_VALUES.add(value, owner, origin)
            elif is_key and isinstance(value, str | bytes | int | enum.Enum):
                self.shared.add(value, owner, origin)
        for _, record, part in () if origin.is_whole else nested_objects(watch.record, obj):
            for value in _identifying(record, part):
                _NESTED.add(value, owner, origin)

    def fresh(self, obj: Any) -> set[Steps]:
        """Return the paths of the nested objects that the program has made since it has read an object."""
        watch = watch_of(self.codec, obj.__class__, ())
        return {
            steps
            for steps, record, part in (nested_objects(watch.record, obj) if watch else ())
            if not any(id(value) in _NESTED.by_id for value in _identifying(record, part))
        }

    def of(self, obj: Any) -> Origin | None:
        """Return the origin of an object, or None if it is new or its read was whole."""
        own, shared = _OWN_VALUES.by_id, self.shared.by_id
        if not (own or shared) or (watch := watch_of(self.codec, obj.__class__, ())) is None:
            return None
        owner = (self.table, type(obj))
        for name in watch.record.fields:
            identity = id(field_of(obj, name))
            if identity in own and (origin := own[identity][1].get(owner)) is not None:
                return origin
            if identity in shared and (origin := shared[identity][1].get(owner)) and name in origin.names:
                return origin
        return None

    def unread(self, obj: Any, key_fields: Collection[str]) -> Sequence[str]:
        """Return `Origin.unread`, if a value of its key shows that an object is a partial one or its copy."""
        for name in key_fields:
            mark = _OWN_VALUES.by_id.get(id(field_of(obj, name)))
            if mark is not None and (origin := mark[1].get((self.table, type(obj)))) is not None:
                return origin.unread
        return ()


def _identifying(record: Record, obj: Any) -> Iterator[Any]:
    """Yield an object, and the values that only its copies share."""
    yield obj
    for field in record.fields.values():
        value = field_of(obj, field.name)
        if _is_own(value) and not isinstance(field.shape, Choice) and value is not field.if_missing:
            yield value


def _is_own(value: Any) -> bool:
    if type(value) in (str, bytes):
        return len(value) > 1
    return value not in _SHARED_INTS if type(value) is int else type(value) in _NEW_AT_EACH_READ


class Watch:
    """Compares the objects of one class with their items.

    `key_fields` names the fields in the key, and `reserved` has the attributes that an entity writes. With `keeps_others`,
    an entity has a field for all other attributes.
    """

    def __init__(
        self,
        record: Record,
        key: Sequence[str],
        key_fields: Collection[str],
        reserved: Collection[str] | None = None,
        *,
        keeps_others: bool = False,
    ) -> None:
        self.record = record
        self.key = key
        self.key_fields = key_fields or list(record.fields)[:1]
        self._is_entity = reserved is not None
        self._known = (
            None
            if keeps_others or record.keeps_undeclared
            else frozenset({*record.own_attributes, *(reserved or ())})
        )
        self._nested = nested_classes(record)
        self._written: dict[frozenset[str], bool] = {}
        self.changeable = [
            (field, *self._writer(field))
            for name in key
            if (field := record.field(name)) and self._may_change(field)
        ]
        inspected = {name for name, _ in self._nested} | {field.attribute for field, _, _ in self.changeable}
        self.harmless = (self._known or frozenset()) - inspected
        """An item with only these attributes needs no note. Most items are such, so a query tests that first."""

    def is_whole(self, obj: Any, item: StoredItem) -> bool:
        """Return whether a put of an object decides each attribute of its item."""
        if self._known is not None and not self._known.issuperset(item) and not self._writes_all(obj, item):
            return False
        for attribute, shape in self._nested:
            if attribute in item and has_ignored(shape, item[attribute]):
                return False
        return True

    def moved(self, obj: Any, item: StoredItem) -> dict[str, Any]:
        """Return `Origin.moved`."""
        moved = {}
        for field, write, plain_class in self.changeable:
            value, stored = getattr(obj, field.name, None), item.get(field.attribute)
            if stored is None or (type(value) is plain_class and value == from_attribute(stored)):
                continue
            with contextlib.suppress(ValueError):  # a write raises it
                if (written := write(value)) != stored and from_attribute(written) != from_attribute(stored):
                    moved[field.attribute] = written
        return moved

    def _writer(self, field: Field) -> tuple[Callable[[Any], AttributeValue], type | None]:
        """Return the function that gives a key's field its stored form, and the class that it stores as it is."""
        if self._is_entity:
            return field.shape.dump, field.shape.plain_class
        target = locate(self.record, (field.attribute,), False).used_for(Use.FIND)
        has_serializer = target.rules is not None and target.rules.serializes
        return target.to_bound, None if has_serializer else field.shape.plain_class

    def _may_change(self, field: Field) -> bool:
        has_code = self.record.rules(field.attribute) is not None or field.name in self.record.code.assigned
        return has_code or field.shape.plain_class not in (str, int, bytes, Decimal)

    def _writes_all(self, obj: Any, item: StoredItem) -> bool:
        """Return whether the class's own code writes the attributes that are no fields, as a computed key."""
        assert self._known is not None
        if not self.record.code.derives:
            return False
        others = frozenset(item.keys() - self._known)
        if others not in self._written and len(self._written) < _NAME_SETS_MAX:
            try:
                self._written[others] = others <= self.record.codec.value(obj)["M"].keys()
            except Exception:  # noqa: BLE001 - a serializer may raise anything
                self._written[others] = False
        return self._written.get(others, False)


@functools.lru_cache(1_024)
def watch_of(codec: Codec, cls: type, key: tuple[str, ...]) -> Watch | None:
    """Return the watch for a table's objects of a class, or None if they have no fields."""
    shape = codec.shape(cls)
    if not isinstance(shape, Record) or isinstance(shape, TypedMap):
        return None
    return Watch(shape, key, [field.name for field in map(shape.field, key) if field])
