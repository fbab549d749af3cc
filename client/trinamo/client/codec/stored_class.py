"""What a class means for whole items. Each write of a table, an entity, a batch or a transaction gets its item here. Pure."""

import contextlib
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

import attrs

from trinamo.client.codec.equality import is_equal
from trinamo.client.codec.errors import NotAnAttribute
from trinamo.client.codec.ignored import with_ignored
from trinamo.client.codec.places import Steps, storing
from trinamo.client.codec.plain import AttributeValue, StoredItem
from trinamo.client.codec.read_back import object_to_write
from trinamo.client.codec.records import Record, TypedMap, field_of
from trinamo.client.codec.shape import Shape

Item = dict[str, AttributeValue]


@attrs.frozen(eq=False)
class StoredClass:
    """A class or union, with the conversions of its items. An entity's conversions also write its `reserved` attributes."""

    shape: Shape
    dump: Callable[[Any], Item]
    load: Callable[[Any], Any]
    reserved: Collection[str] = ()

    def put(self, obj: Any) -> tuple[Item, Any]:
        """Return the item for an object, and the object that a read makes of it.

        Raises `NotAnAttribute` if that read would lose a value, and whatever the read itself raises.
        """
        item = storing(self.dump, obj)
        read = self.read_back(item)
        shape = self.shape
        if isinstance(shape, Record) and not isinstance(shape, TypedMap):
            try:
                normal = object_to_write(shape, obj, read, {"M": item})
            except NotAnAttribute as error:
                error.within(shape.name)
                raise
            if normal is not obj:
                item = storing(self.dump, normal)
                read = self.read_back(item)
        return item, read

    def read_back(self, item: StoredItem) -> Any:
        """Return the object for an item that is not written yet."""
        try:
            return self.load(item)
        except Exception as error:
            error.add_note(
                f"Nothing was written, because {self.shape.name} could not read the item. Pass values that the class"
                " accepts, or write a dict without the class."
            )
            raise

    def keeping_ignored(self, item: Item, old: StoredItem, fresh: Collection[Steps]) -> Item:
        """Return an item, with the attributes of the item that it replaces which the class does not decide."""
        own: Mapping[str, Any] = {}
        with contextlib.suppress(Exception):  # the class's own code may raise anything
            own = self.dump(self.load(old))
        skipped = {*self.reserved, *self._migrated(item, old.keys() - own.keys() - item.keys(), old)}
        others = {name: each for name, each in old.items() if name not in skipped}
        kept: Item = with_ignored(self.shape, {"M": item}, {"M": others}, {"M": own}, fresh)["M"]
        return kept

    def check_excluded(self, obj: Any, old: StoredItem) -> None:
        """Raise `NotAnAttribute` if an object has a new value in a field whose stored value a put keeps."""
        if not isinstance(shape := self.shape, Record):
            return
        for name, field in shape.fields.items():
            if field.attribute in old and field.attribute not in shape.own_attributes:
                value = field_of(obj, name)
                if not (is_equal(value, field.if_missing) or is_equal(value, field_of(self.load(old), name))):
                    raise NotAnAttribute(
                        "a put keeps the stored value of an excluded field, but the object has another one."
                        " Change it with Set, and read the item again"
                    ).within(f"{shape.name}.{name}")

    def _migrated(self, item: Item, names: Collection[str], old: StoredItem) -> Iterator[str]:
        """Yield the undeclared attributes that a validator reads into fields. Kept, they would undo a change."""
        if not (names and self.shape.prepares_items and is_equal(obj := self.load(item), self.load(item))):
            return
        for name in names:
            try:
                if self.shape.field(name) is None and not is_equal(obj, self.load({**item, name: old[name]})):
                    yield name
            except Exception:  # noqa: BLE001 - a validator may raise anything
                yield name
