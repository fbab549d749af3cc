"""Decides which items a read of entities asks for, and to which entity each item belongs. Pure."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any, Literal

import attrs

from trinamo.client.codec.plain import from_attribute, from_item
from trinamo.client.entities.errors import UnknownItem
from trinamo.client.entities.key_ranges import Bound, KeyRange, hull, key_range
from trinamo.client.entities.layout import Layout, StoredItem
from trinamo.client.entities.templates import Template
from trinamo.client.expressions import Condition, Raw, key_comparisons

Unknown = Literal["raise", "skip", "keep"]


@attrs.frozen
class Selection:
    """The entities that a read returns, and what it does with items that are none of the table's `declared` entities.

    `ranges` has the sort keys that a query wants of each entity, and `sort_key` their attribute.
    """

    layouts: Sequence[Layout[Any]]
    declared: Collection[Layout[Any]]
    unknown: Unknown = attrs.field(validator=attrs.validators.in_(("raise", "skip", "keep")))
    ranges: Mapping[Layout[Any], KeyRange] = attrs.field(factory=dict)
    sort_key: str | None = None

    def owner(self, item: StoredItem) -> Layout[Any] | None:
        """Return the entity of this read that an item belongs to."""
        return next((layout for layout in self.layouts if layout.owns(item)), None)

    def wants(self, item: StoredItem) -> bool:
        """Return whether an item is a result. Raises `UnknownItem`."""
        layout = self.owner(item)
        if layout is not None:
            return self.sort_key is None or _is_inside(self.ranges[layout], self.sort_key, layout, item)
        if self.unknown == "skip" or any(each.owns(item) for each in self.declared):
            return False
        if self.unknown == "keep":
            return True
        error = UnknownItem(
            f"the item {self.layouts[0].describe(item)} is not {' or '.join(each.name for each in self.layouts)};"
            ' declare its entity, or read with .unknown("skip") or .unknown("keep")'
        )
        error.item = from_item(item)
        raise error

    def load(self, item: StoredItem) -> Any:
        """Return the result for a wanted item."""
        is_certain = len(self.layouts) == 1 and self.unknown != "keep"
        layout = self.layouts[0] if is_certain else self.owner(item)
        return from_item(item) if layout is None else layout.load(item)

    def wants_change(self, record: Mapping[str, Any]) -> bool:
        """Return whether a stream record is a result. Raises `UnknownItem`."""
        images = [record[name] for name in ("OldImage", "NewImage") if name in record]
        return any(map(self.wants, images or [record["Keys"]]))

    def image(self, item: StoredItem) -> Any:
        """Return the result for an image, or None if the item had the tag of another entity at that time."""
        return self.load(item) if self.wants(item) else None

    def narrowed(
        self, index: str | None, conditions: Sequence[Condition], fields: Mapping[str, Any]
    ) -> tuple["Selection", Raw]:
        """Return the selection and the key condition of a query. Raises `TypeError` or `ValueError`."""
        keys = {layout: keys_of(layout, index) for layout in self.layouts}
        values, bounds = _values_and_bounds(conditions, fields)
        sorting = {name for key in keys.values() for template in key[1:] for name in template.names}
        known = sorting.union(*(key[0].names for key in keys.values()))
        for name in [*values, *(name for name, _, _ in bounds)]:
            if name not in known:
                raise TypeError(
                    f"{name} is not in the key ({', '.join(sorted(known))}); use filter= for other fields"
                )
        for name, _, _ in bounds:
            if name not in sorting:
                raise TypeError(f"{name} is in the partition key, so a query needs one value for it")
        partition = _partition([key[0] for key in keys.values()], values)
        ranges = {layout: _range(key, values, bounds) for layout, key in keys.items()}
        sort_key = next((key[1].attribute for key in keys.values() if len(key) == 2), None)
        # Only a read of the whole partition can find the items that no entity describes.
        is_whole = self.unknown != "skip" and not bounds and not _sort_values(keys.values(), values)
        asked = KeyRange() if is_whole else hull(list(ranges.values()))
        return attrs.evolve(self, ranges=ranges, sort_key=sort_key), asked.condition(partition, sort_key)


def keys_of(layout: Layout[Any], index: str | None) -> tuple[Template, ...]:
    """Return an entity's templates for the table or an index. Raises `ValueError`."""
    if index is None:
        return layout.key
    if index not in layout.indexes:
        raise ValueError(f"{layout.name} has no index {index}; it has {', '.join(layout.indexes) or 'none'}")
    return layout.indexes[index].templates


def _is_inside(keys: KeyRange, sort_key: str, layout: Layout[Any], item: StoredItem) -> bool:
    if from_attribute(item[sort_key]) not in keys:
        return False
    try:
        return not keys.times or keys.admits(layout.load(item))
    except ValueError:  # the read raises it at this item, so that it takes no others with it
        return True


def _values_and_bounds(
    conditions: Sequence[Condition], fields: Mapping[str, Any]
) -> tuple[dict[str, Any], list[Bound]]:
    values, bounds = dict(fields), []
    for name, sign, value in (each for condition in conditions for each in key_comparisons(condition)):
        if sign != "=":
            bounds.append((name, sign, value))
        elif values.setdefault(name, value) != value:
            raise ValueError(f"the query has two values for {name}")
    return values, bounds


def _partition(templates: Sequence[Template], values: Mapping[str, Any]) -> tuple[str, Any]:
    """Return the attribute and value of the partition key. Entities may name its fields differently."""
    complete = [template for template in templates if values.keys() >= set(template.names)]
    if not complete:
        missing = [name for name in templates[0].names if name not in values]
        raise TypeError(f"the query needs {', '.join(missing)} for the partition key {templates[0].text!r}")
    attribute, key = complete[0].attribute, complete[0].render(values)
    for template in templates:
        is_same = template.render(values) == key if template in complete else template.matches(key)
        if template.attribute != attribute or not is_same:
            raise ValueError(
                f"one query cannot read both partitions {complete[0].text!r} and {template.text!r}"
            )
    return attribute, from_attribute(key)


def _range(key: Sequence[Template], values: Mapping[str, Any], bounds: Sequence[Bound]) -> KeyRange:
    if len(key) == 1:
        return KeyRange()
    names = key[1].names
    own_bounds = [bound for bound in bounds if bound[0] in names]
    usable = {}
    is_leading = True
    for name in names:
        is_leading = is_leading and name in values
        # A field of the partition key narrows the sort key only where it comes first, and is not a time bucket.
        is_bucket = any(slot.field.name == name and "%" in slot.style for slot in key[0].slots)
        if name in values and (name not in key[0].names or (is_leading and not is_bucket)):
            usable[name] = values[name]
    return key_range(key[1], usable, own_bounds)


def _sort_values(keys: Collection[Sequence[Template]], values: Mapping[str, Any]) -> set[str]:
    """Return the given fields that are in no partition key."""
    return values.keys() - {name for key in keys for name in key[0].names}
