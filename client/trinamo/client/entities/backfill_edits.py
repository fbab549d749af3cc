"""What a backfill makes of an entity's item: the changes of its object, its index keys, and its next version. Pure."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

import attrs

from trinamo.client.backfill.edits import (
    Edit,
    Guards,
    LocalEditor,
    Refused,
    attributes_of,
    check_returned,
    compiled,
    listed,
)
from trinamo.client.calls.checked_updates import checked_update
from trinamo.client.codec.errors import CannotLoad, NotAnAttribute
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.entities import updates
from trinamo.client.entities.writes import Writes
from trinamo.model.values.items import Item
from trinamo.model.values.validation import read_attributes


class EntityEditor(LocalEditor):
    """The `Editor` of an entity. Without `changes`, an item is pending if a put would write other index keys."""

    def __init__(
        self, writes: Writes[Any], changes: Any, attributes: Collection[str] | None, key: Collection[str]
    ) -> None:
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
        version = None if layout.version is None else layout.version.attribute
        guards = Guards(key, attributes, version, is_version_declared=True)
        self._guards = attrs.evolve(guards, attributes=self._declared.union(guards.attributes or ()))
        allows_extras = getattr(layout.cls, "model_config", {}).get("extra") == "allow"
        shows_undeclared = callable(changes) and (layout.extra is not None or allows_extras)
        if shows_undeclared and attributes is None and version is None:
            raise Refused(
                f"the function can read attributes that {layout.name} does not declare, so it would miss one that is"
                " added at the same moment: name all that items can have with attributes=[...], or give the entity a version"
            )
        has_own_init = getattr(layout.cls, "__pydantic_custom_init__", False)
        self._lists = shows_undeclared or layout.shape.prepares_items or has_own_init

    def edit(self, item: Item) -> Edit:
        layout = self._layout
        if not layout.claims(item):
            return Edit(None)
        try:
            obj = layout.load(item)
        except CannotLoad as error:
            raise ValueError(
                f"{error}; Table.backfill can change an item that the class cannot read"
            ) from None
        read = set(self._declared)
        changes: Sequence[Any]
        if callable(self._changes):
            before = self._stored(obj)
            changes = listed(self._changes(obj))
            new = self._new(item, changes, read) if changes else None
            if (after := self._stored(obj)) != before:
                if before is None or after is None:
                    raise Refused(
                        "the function changes its argument, which is not stored: return changes instead"
                    )
                result = before if new is None else self._stored(layout.load(new))
                check_returned(before, dict.fromkeys(before) | after, result or before)
        else:
            changes = list(self._index_keys(item)) if self._changes is None else self._changes
            new = self._new(item, changes, read) if changes else None
        return self._guards.edit(item, new, read, has_listed=self._lists)

    def _new(self, item: Item, changes: Sequence[Any], read: set[str]) -> Item:
        """Return the changed item, and add the operands of the changes to `read`.

        Other programs may keep a field only in an index key. If such a key changes, the field is stored, as by a put.
        """
        layout = self._layout
        in_primary_key = {layout.fields[name].attribute for name in layout.key_names} - item.keys()
        fields = layout.with_fields_from_keys(item)
        filled = {name: value for name, value in fields.items() if name not in in_primary_key}
        new = self._applied(filled, changes, read)
        keeps_keys = all(new.get(name) == item[name] for name in layout.templates if name in item)
        return self._applied(item, changes, read) if keeps_keys and len(filled) > len(item) else new

    def _stored(self, obj: Any) -> Item | None:
        """Return what a put would write, or None if it would fail."""
        try:
            return read_attributes(self._layout.item(obj)).tree
        except ValueError, TypeError:
            return None

    def _applied(self, item: Item, changes: Sequence[Any], read: set[str]) -> Item:
        new = item if self._changes is None else self._updated(item, changes, read)
        final = {**new, **self._index_keys(new)}
        return {name: value for name, value in final.items() if value is not None}

    def _updated(self, item: Item, changes: Sequence[Any], read: set[str]) -> Item:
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
        update = compiled(request, self._key)
        read |= attributes_of(update)
        return update.apply(item, {}) or item

    def _index_keys(self, item: Item) -> Mapping[str, AttributeValue | None]:
        """Return the index keys that a put would change."""
        layout = self._layout
        written = read_attributes(layout.item(layout.load(item))).tree
        names = (name for name in layout.templates if name not in self._key)
        return {name: written.get(name) for name in names if item.get(name) != written.get(name)}
