"""What a backfill makes of an entity's item: the changes of its object, its index keys, and its next version. Pure."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from trinamo.client.backfill.edits import IN_PLACE, Refused, Wish, compiled, listed
from trinamo.client.calls.checked_updates import checked_update
from trinamo.client.codec.errors import CannotLoad, NotAnAttribute
from trinamo.client.codec.plain import AttributeValue, from_attribute
from trinamo.client.entities import updates
from trinamo.client.entities.writes import Writes
from trinamo.model.values.items import Item
from trinamo.model.values.validation import read_attributes


class EntityEditor:
    """The `Editor` of an entity. Without `changes`, an item is pending if a put would write other index keys."""

    def __init__(self, writes: Writes[Any], changes: Any, key: Collection[str]) -> None:
        self._writes = writes
        self._layout = layout = writes.layout
        self._changes = changes if changes is None or callable(changes) else listed(changes)
        self._key = key
        if set(key) != set(layout.key_attributes):
            raise Refused(
                f"the key of {layout.name} is ({', '.join(layout.key_attributes)}), but the table's is ({', '.join(key)})"
            )
        fields = layout.fields.values()
        self._declared = {
            *layout.reserved,
            *(field.attribute for field in fields),
            *(str(path[0]) for field in fields for path in field.earlier),
        }

    def ask(self, item: Item) -> Wish:
        if not self._layout.claims(item):
            return Wish((), (), False)
        changes: Sequence[Any]
        if self._changes is None:
            changes = list(self._index_keys(item))
        elif callable(self._changes):
            obj = self._layout.load(item)
            before = self._stored(obj)
            changes = listed(self._changes(obj))
            if not changes and self._stored(obj) != before:
                raise Refused(IN_PLACE)
        else:
            changes = self._changes
        # The class's own code may read any attribute.
        return Wish(changes, self._declared, has_listed=True, has_version=self._layout.version is not None)

    def apply(self, item: Item, changes: Sequence[Any]) -> Item:
        """Other programs may keep a field only in an index key. If such a key changes, the field is stored, as by a put."""
        layout = self._layout
        in_primary_key = {layout.fields[name].attribute for name in layout.key_names} - item.keys()
        fields = layout.with_fields_from_keys(item)
        filled = {name: value for name, value in fields.items() if name not in in_primary_key}
        new = self._applied(filled, changes)
        keeps_keys = all(new.get(name) == item[name] for name in layout.templates if name in item)
        return self._applied(item, changes) if keeps_keys and len(filled) > len(item) else new

    def _stored(self, obj: Any) -> Item | None:
        """Return what a put would write, or None if it would fail."""
        try:
            return read_attributes(self._layout.item(obj)).tree
        except ValueError, TypeError:
            return None

    def _applied(self, item: Item, changes: Sequence[Any]) -> Item:
        new = item if self._changes is None else self._updated(item, changes)
        final = {**new, **self._index_keys(new)}
        if (version := self._layout.version) is not None:
            number = from_attribute(item.get(version.attribute, {"NULL": True})) or 0
            final[version.attribute] = {"N": str(number + 1)}
        return {name: value for name, value in final.items() if value is not None}

    def _updated(self, item: Item, changes: Sequence[Any]) -> Item:
        """Return the item as `Entity.update` would leave it, if it knew all fields."""
        layout = self._layout
        obj = layout.load(item)
        known = {name: getattr(obj, name) for name in layout.fields}
        try:
            completed = updates.complete(layout, known, changes, upsert=False)
        except CannotLoad, NotAnAttribute:
            raise
        except ValueError as error:
            raise Refused(str(error)) from None
        request, actions = self._writes.requests.render(self._writes.subject, changes=completed)
        request["Key"] = {name: item[name] for name in self._key}
        if (pending := checked_update(request, actions, layout.updated_class)) is not None:
            request = pending.request_for(item)
        return compiled(request, self._key).apply(item, {}) or item

    def _index_keys(self, item: Item) -> Mapping[str, AttributeValue | None]:
        """Return the index keys that a put would change."""
        layout = self._layout
        written = read_attributes(layout.item(layout.load(item))).tree
        names = (name for name in layout.templates if name not in self._key)
        return {name: written.get(name) for name in names if item.get(name) != written.get(name)}
