"""Compares the item that was read with the item that a put of its object would write, for `verify`. Pure."""

from collections.abc import Iterator
from typing import Any, Final

from trinamo.client.codec.plain import AttributeValue, from_attribute, from_item
from trinamo.client.entities.advice import fitting_annotation, fitting_template
from trinamo.client.entities.layout import Layout, StoredItem
from trinamo.client.entities.report import Kind, Mismatch
from trinamo.client.entities.templates import Template

_ADDED_FIX: Final = (
    "none if the other code accepts the attribute; otherwise use NotStored, or OmitNone with None"
)
NULL_FIX: Final = "annotate the nested field with OmitNone, or a put adds NULL"


def near_miss(layout: Layout[Any], item: StoredItem) -> Mismatch | None:
    """Return the mismatch of an item whose fields give its key, but only with other formats."""
    differing = [each for each in layout.key if not each.matches(item[each.attribute])]
    has_tag = all(item.get(attribute) == value for attribute, value in layout.tag.items())
    if not differing or not has_tag:
        return None
    for template in differing:
        stored = item[template.attribute]
        try:
            values = {s.field.name: s.field.load(item[s.field.attribute]) for s in template.slots}
        except KeyError, ValueError:
            return None
        if (text := fitting_template(template, values, stored)) is None:
            return None
    fix = f"use the template {text!r}"
    return Mismatch("skipped", template.attribute, fix, key_of(layout, item), from_attribute(stored))


def compare[T](layout: Layout[T], item: StoredItem, obj: T) -> Iterator[Mismatch]:
    """Yield what a put of an item's unchanged object would change or add."""
    key = key_of(layout, item)
    try:
        written = layout.item(obj)
    except Exception as error:  # noqa: BLE001 - the class's own code; a comparison must not fail a read
        yield unreadable(layout, item, error)
        return
    for attribute in {**item, **written}:
        old, new = item.get(attribute), written.get(attribute)
        if old != new and (found := _difference(layout, obj, attribute, old, new)) is not None:
            yield Mismatch(*found, key, old and from_attribute(old), new and from_attribute(new))
        elif old is None and new is not None:
            yield Mismatch(*_addition(layout, item, attribute), key, None, from_attribute(new))
        if old is not None and new is not None:
            for path, value in dict(_added_parts(old, new, attribute)).items():
                fix = NULL_FIX if "NULL" in value else _ADDED_FIX
                yield Mismatch("added", path, fix, key, None, from_attribute(value))


def _addition(layout: Layout[Any], item: StoredItem, attribute: str) -> tuple[Kind, str, str]:
    """Return the kind, the path and the fix for an attribute that only a put has. A primary key cannot change."""
    for template in layout.templates.values():
        for slot in template.slots:
            is_copy = slot.field.attribute == attribute and slot.field.name not in layout.key_names
            if is_copy and template.attribute in item:
                return (
                    "copied",
                    attribute,
                    f"make all code that changes {template.attribute} set {attribute} too, then put the object",
                )
    return "added", attribute, _ADDED_FIX


def _added_parts(old: AttributeValue, new: AttributeValue, path: str) -> Iterator[tuple[str, AttributeValue]]:
    """Yield the path and the value of each nested attribute that only `new` has."""
    if "M" in old and "M" in new:
        for name, value in new["M"].items():
            if name in old["M"]:
                yield from _added_parts(old["M"][name], value, f"{path}.{name}")
            else:
                yield f"{path}.{name}", value
    elif "L" in old and "L" in new and len(old["L"]) == len(new["L"]):
        for ours, theirs in zip(old["L"], new["L"], strict=True):
            yield from _added_parts(ours, theirs, f"{path}[]")


def unreadable(layout: Layout[Any], item: StoredItem, error: Exception) -> Mismatch:
    """Return the mismatch of an item that the class rejects."""
    for field in layout.fields.values():
        if (stored := item.get(field.attribute)) is not None:
            try:
                field.load(stored)
            except Exception:  # noqa: BLE001 - a nested class may raise anything
                fix = fitting_annotation(field, stored)
                return Mismatch(
                    "unreadable", field.attribute, fix, key_of(layout, item), from_attribute(stored)
                )
    return Mismatch("unreadable", "", f"change the class or the item: {error!r:.400}", key_of(layout, item))


def key_of(layout: Layout[Any], item: StoredItem) -> dict[str, Any]:
    """Return the primary key of an item."""
    return from_item({each.attribute: item[each.attribute] for each in layout.key})


def _difference[T](
    layout: Layout[T], obj: T, attribute: str, old: AttributeValue | None, new: AttributeValue | None
) -> tuple[Kind, str, str] | None:
    """Return the kind, the path and the fix of a difference, or None if it does not matter."""
    field = next((each for each in layout.fields.values() if each.attribute == attribute), None)
    changes = [] if old is None else list(_changes(old, new, attribute))
    if old is not None and not changes:
        return None
    if attribute in layout.templates:
        return "key", attribute, _key_fix(layout.templates[attribute], obj, old, new)
    if old is None:
        if field is None or field is layout.version or new != {"NULL": True}:
            return None
        return "form", attribute, f"annotate {field.name} with OmitNone, or a put adds NULL"
    if field is None and new is None:
        return "dropped", attribute, "declare it as a field, an index key or a tag, or keep it with extra="
    if field is None:
        return "form", attribute, "put the object, to store what the class computes"
    if new is None:
        return "dropped", attribute, f"make the class store this value of {field.name}"
    for path, is_dropped in changes:
        if is_dropped:
            return "dropped", path, "declare it as a field of the nested class"
    return "form", attribute, fitting_annotation(field, old)


def _changes(old: AttributeValue, new: AttributeValue | None, path: str) -> Iterator[tuple[str, bool]]:
    """Yield the path of each stored value that changes, and whether it is dropped."""
    if new is None:
        if "NULL" not in old:
            yield path, True
    elif "M" in old and "M" in new:
        for name, value in old["M"].items():
            yield from _changes(value, new["M"].get(name), f"{path}.{name}")
    elif "L" in old and "L" in new and len(old["L"]) == len(new["L"]):
        for ours, theirs in zip(old["L"], new["L"], strict=True):
            yield from _changes(ours, theirs, f"{path}[]")
    elif old.keys() != new.keys() or from_attribute(old) != from_attribute(new):
        yield path, False


def _key_fix(template: Template, obj: Any, old: AttributeValue | None, new: AttributeValue | None) -> str:
    if old is None:
        return "run backfill() to add the item to the index, or declare the index as Sparse"
    if new is None:
        return "run backfill() to remove the item from the index, or change the index's rule"
    values = {name: getattr(obj, name) for name in template.names}
    if template.is_field:
        return fitting_annotation(template.slots[0].field, old)
    text = fitting_template(template, values, old)
    if text is None or text == template.text:
        return f"correct the template {template.text!r}, or the item if its key is outdated"
    return f"use the template {text!r}"
